package node

import (
	"testing"
	"time"

	"cartd/cart"
	"cartd/internal/ops/status"
)

func TestHungDiskIsReported(t *testing.T) {
	for _, test := range []struct {
		kind    string
		waiting time.Duration
		hung    bool
	}{
		{"sqlite", 12 * time.Second, true},
		{"sqlite", 3 * time.Second, false},
		{"postgres", 12 * time.Second, false}, // its commits time out by themselves
	} {
		doc := &status.Document{Time: time.Now(), Store: &status.Store{Kind: test.kind, Reachable: true}}
		stats := cart.Stats{Unsaved: 1, OldestUnsaved: test.waiting}
		fillCarts(doc, stats, true)
		fillCommits(doc, stats)

		findings := status.Judge(doc)
		blamesDisk := len(findings) > 0 && findings[0].Level == status.Failing && findings[0].About == "disk"
		if blamesDisk != test.hung || doc.Store.StalledSince.IsZero() == test.hung {
			t.Errorf("%+v: got the findings %v, and a stall since %v", test, findings, doc.Store.StalledSince)
		}
	}
}

package metrics

import (
	"strings"
	"testing"
	"time"

	"cartd/internal/ops/status"
)

// document returns a status with the given peers. A peer is written as its address and a start id, such as a1. The
// suffix ~ marks a draining member, and the prefix - a peer that has left after announcing its stop on its link.
func document(at time.Time, peers string) *status.Document {
	doc := &status.Document{Time: at, Node: &status.Member{GossipAddress: "s", StartID: "s1", State: "active"}}
	for peer := range strings.FieldsSeq(peers) {
		id := strings.Trim(peer, "-~")
		switch m := (status.Member{GossipAddress: id[:1], StartID: id, State: "active"}); {
		case strings.HasPrefix(peer, "-"):
			doc.Links = append(doc.Links, status.Link{StartID: id, Draining: true})
		case strings.HasSuffix(peer, "~"):
			m.State = "draining"
			fallthrough
		default:
			doc.Members = append(doc.Members, m)
		}
	}
	return doc
}

func TestLosses(t *testing.T) {
	for _, test := range []struct {
		name  string
		steps string // the peers at each observation, 10 minutes apart
		want  string // the number of lost nodes after each
	}{
		{"crash", "a1 b1, a1, a1", "011"},
		{"scaling in", "a1 b1 c1, a1 b1 c1~, a1 b1, a1 -b1, a1", "00000"},
		{"crash while scaling in", "a1 b1 c1, a1 -c1", "01"},
		{"crash soon after a clean restart", "a1 b1, a1 b2 -b1, a1 -b1", "001"},
		{"quick restart", "a1 b1, a1 b1 b2, a1 b2", "000"},
		{"two quick crashes", "a1 b1, a1 b1 b2, a1", "001"},
		{"this node's predecessor", "a1 s0, a1", "00"},
		{"replacement", "a1 b1, a1, a1 c1", "010"},
		{"replacement after scaling in", "a1 b1 c1, a1 b1 -c1, a1, a1 d1", "0010"},
		{"return after scaling in", "a1 b1 c1, a1 c1, a1 -c1, a1 b2", "0110"},
		{"rolling restart after a crash", "a1 b1, a1, -a1, c1", "0111"},
		{"partition", "a1 b1, , a1 b1 c1", "020"},
		{"an hour passes", "a1,,,,,,,,", "011111110"},
	} {
		var losses Losses
		got, now := "", time.Now()
		for peers := range strings.SplitSeq(test.steps, ",") {
			now = now.Add(10 * time.Minute)
			got += string(rune('0' + losses.Observe(document(now, peers))))
		}
		if got != test.want {
			t.Errorf("%s: got %s lost nodes, want %s", test.name, got, test.want)
		}
	}
}

func TestLossesIgnoreOutdatedDocuments(t *testing.T) {
	var losses Losses
	now := time.Now()
	losses.Observe(document(now, "a1"))
	if got := losses.Observe(document(now.Add(-time.Millisecond), "")); got != 0 {
		t.Errorf("got %d lost nodes from a document older than the last one, want 0", got)
	}
}

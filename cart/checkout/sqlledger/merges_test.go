package sqlledger_test

import (
	"testing"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/checkout/ledgertest"
	"cartd/cart/privacy"
)

func (s shop) merges(customer string) []privacy.Merge {
	s.Helper()
	merges, err := s.l.Merges(s.Context(), customer)
	s.Check(err)
	return merges
}

func TestMergesAndTheirErasureSurviveJoins(t *testing.T) {
	onBoth(t, func(t *testing.T, one, other func(*testing.T) shop) {
		live, backup := one(t), other(t)
		now := time.Now().UTC().Truncate(time.Millisecond)
		for _, at := range []time.Time{now.Add(-time.Hour), now} {
			live.Check(live.l.RecordMerge(t.Context(), "old", "new", at))
			backup.join(live)
		}
		id := live.merges("old")[0].ID
		backup.Equal("merges", backup.merges("new"), []privacy.Merge{{ID: id, From: "old", Into: "new", At: now}})

		live.Erase("old", id)
		live.join(backup)
		backup.join(live)
		live.Equal("merges after the erasure", len(live.merges("new"))+len(backup.merges("new")), 0)
	})
}

func TestPurgeKeepsMergesThatLeadToACheckout(t *testing.T) {
	onBoth(t, func(t *testing.T, open, _ func(*testing.T) shop) {
		s, now := open(t), time.Now()
		for from, into := range map[string]string{"buyer": "middle", "middle": "new", "visitor": "new"} {
			s.Check(s.l.RecordMerge(t.Context(), from, into, now.Add(-2*checkout.Retention)))
		}
		s.Buy(ledgertest.Fresh("buyer"))
		s.purgeAll(now)
		s.Equal("merges that lead to the checkout", len(s.merges("middle")), 2)
		s.Equal("merges that lead nowhere", len(s.merges("visitor")), 0)
		s.purgeAll(now.Add(2 * checkout.Retention))
		s.Equal("merges after the checkout", len(s.merges("middle")), 0)
	})
}

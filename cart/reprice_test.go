package cart

import (
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
)

// A repricing has the date of the cart's last change, which may be weeks ago.
func TestRepricingIsNotReportedAsRegionLag(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := start(t, sharedOptions(newFakeStore(), newFakeReplicator()))
		x := newPeerCart(t, time.Now().Add(-24*time.Hour), 1)
		deliver(t, s, x.id, whole(x.states[1]))
		by := author{t, 78, time.Now()}.editor()
		by.Catalogue = new(rules.Catalogue)
		if err := by.Catalogue.Put("A", rules.Details{UnitPrice: &rules.Money{Amount: 100, Currency: "EUR"}}); err != nil {
			t.Fatal(err)
		}
		if held, _ := s.Arrive("us", true, x.id, payload(by.Reprice(x.states[1]))); !held {
			t.Fatal("the repricing was rejected")
		}
		if lag := s.Stats().Abroad["us"]; lag.Recent != 0 {
			t.Errorf("the lag is %v, want 0", lag.Recent)
		}
	})
}

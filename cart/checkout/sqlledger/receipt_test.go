package sqlledger

import (
	"testing"
	"time"

	"cartd/cart/checkout"
)

func TestNewerReceipt(t *testing.T) {
	sale := func(age time.Duration) string {
		return receiptOf(checkout.Head{ID: checkout.ID{1}, State: checkout.Completed, CompletedAt: time.Now().Add(-age)})
	}
	old, recent, future := sale(time.Hour), sale(time.Minute), sale(-time.Hour)
	for _, pair := range [][2]string{{old, recent}, {recent, old}, {recent, ""}, {"", recent}, {future, recent}, {"x/y/z", recent}} {
		if got := newerReceipt(pair[0], pair[1]); got != recent {
			t.Errorf("newerReceipt(%q) = %q, want %q", pair, got, recent)
		}
	}
}

func FuzzParseReceipt(f *testing.F) {
	f.Add(receiptOf(checkout.Head{ID: checkout.ID{1}, Attempts: checkout.Attempts{Started: 2, StartedAt: time.Unix(1, 0)}}))
	f.Fuzz(func(_ *testing.T, receipt string) { parseReceipt(receipt) })
}

package sqlledger

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"cartd/cart/checkout"
)

func TestRetainedIsBounded(t *testing.T) {
	var logged strings.Builder
	r := Retain(time.Minute, slog.New(slog.NewTextHandler(&logged, nil)))
	sale := checkout.Row{Head: checkout.Head{State: checkout.Completed, CompletedAt: time.Now()}, Goods: make([]byte, 1<<20-decisionBytes)}
	for i := range byte(200) {
		sale.ID[0] = i / 2 // each sale is added twice
		r.addCheckout(sale)
	}
	r.Release(time.Now())
	if n := r.stats().Retained; n != 64 || r.decisions[0].ID[0] != 36 || strings.Count(logged.String(), "buffer full") != 1 {
		t.Errorf("got %d retained sales, want the last 64 and one warning; log: %s", n, &logged)
	}
	r.Release(time.Now().Add(2 * time.Minute))
	if r.bytes != 0 || len(r.bySubject) != 0 {
		t.Errorf("got %d bytes in %d sales after the lag, want none", r.bytes, len(r.bySubject))
	}
}

func TestRetainedKeepsOnlyTheLatestStateOfAPayment(t *testing.T) {
	r := Retain(time.Minute, slog.New(slog.DiscardHandler))
	row := checkout.Row{Head: checkout.Head{State: checkout.Open, ExpiresAt: time.Now(), CompletedAt: time.Now()}, Goods: make([]byte, 1<<20)}
	states := []checkout.Attempts{{Started: 1}, {Started: 1, Revision: 1}, {Started: 1, Failed: 1, Revision: 1}, {Started: 2, Failed: 1}}
	for _, i := range []int{0, 1, 3, 2, 0} { // reads and writes return in any order
		row.Attempts = states[i]
		r.addCheckout(row)
	}
	if kept := copyOfLocked(r.decisions); len(kept) != 1 || kept[0].row.Attempts != states[3] || r.stats().Retained != 1 || r.bytes >= 2<<20 {
		t.Errorf("got %d decisions in %d bytes, want only the last attempt", len(kept), r.bytes)
	}
	r.Release(time.Now().Add(2 * time.Minute))
	if r.bytes != 0 || r.stats().Retained != 0 {
		t.Errorf("got %d bytes after the lag, want none", r.bytes)
	}
}

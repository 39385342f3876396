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
	if r.Release(time.Now().Add(2 * time.Minute)); r.bytes != 0 || len(r.bySubject) != 0 {
		t.Errorf("got %d bytes in %d sales after the lag, want none", r.bytes, len(r.bySubject))
	}
}

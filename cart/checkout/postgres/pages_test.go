package postgres

import (
	"slices"
	"testing"
	"time"

	"cartd/cart/checkout/sqlledger"
)

func TestPagesSuitTheLink(t *testing.T) {
	const backlog, target = 5000, time.Second
	for _, link := range []struct {
		name           string
		trip, perOrder time.Duration
		maxPages       int
	}{
		{"near and fast", time.Millisecond, 20 * time.Microsecond, backlog/int(maxPage) + 2},
		{"far and fast", 280 * time.Millisecond, 100 * time.Microsecond, backlog/int(maxPage) + 4},
		{"thin", 160 * time.Millisecond, 200 * time.Millisecond, backlog / 4},
	} {
		size, pages := firstPage, 0
		for left := backlog; left > 0; pages++ {
			n := min(left, int(size))
			elapsed := link.trip + time.Duration(n)*link.perOrder
			if elapsed > 2*target {
				t.Fatalf("%s: a page of %d takes %v", link.name, n, elapsed)
			}
			size = size.after(n, elapsed, target)
			left -= n
		}

		if pages > link.maxPages {
			t.Errorf("%s: %d pages, want at most %d", link.name, pages, link.maxPages)
		}
		if got := size.after(1, link.trip+link.perOrder, target); got != size {
			t.Errorf("%s: a single sale changed the size from %d to %d", link.name, size, got)
		}
	}

	if got := firstPage.after(1, time.Hour, target); got != 1 {
		t.Errorf("the size after a stall is %d, want 1", got)
	}
}

func TestSaleListedTwiceIsReadOnce(t *testing.T) {
	row := func(id byte, at int64) []any { return []any{[]byte{id}, false, time.UnixMicro(at)} }
	listed := [][]any{row(1, 10), row(2, 20), row(2, 20), row(1, 30)}
	want := []change{{sqlledger.Subject{ID: [16]byte{2}}, 20}, {sqlledger.Subject{ID: [16]byte{1}}, 30}}
	w := &watched{retained: new(sqlledger.Retained)}

	for read := range len(want) + 1 {
		for _, c := range want[:read] {
			w.fetched[c] = true
		}
		for range 2 { // the list is repeated after a failure
			if got := w.unread(listed); !slices.Equal(got, want[read:]) {
				t.Errorf("after %d reads: got %v, want %v", read, got, want[read:])
			}
		}
	}
}

package postgres

import (
	"testing"
	"time"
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

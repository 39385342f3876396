package postgres

import (
	"time"

	"cartd/cart/internal/stored"
	"cartd/cart/rules"
)

// maxHourly is how many carts a store indexes by the hour alone, per hour.
//
// An update that changes no indexed column costs the server about half as much. A rewritten row is therefore indexed
// under the hour of its last write instead of the exact time. List has to sort all such rows of an hour, so their
// number is bounded.
const maxHourly = 1 << 14

// hourlyCarts is the set of carts that are indexed by the hour alone during the current hour.
type hourlyCarts struct {
	hour int64
	ids  map[rules.ID]struct{}
}

// tryAdd adds a cart to the set unless the set is full, and reports whether the cart is in it. The set is cleared every
// hour.
func (h *hourlyCarts) tryAdd(id rules.ID, now time.Time) bool {
	if hour := startOfHour(now.UnixMilli()); h.ids == nil || hour != h.hour {
		*h = hourlyCarts{hour, make(map[rules.ID]struct{})}
	}
	if len(h.ids) < maxHourly {
		h.ids[id] = struct{}{}
	}
	_, ok := h.ids[id]
	return ok
}

func startOfHour(ms int64) int64 { return ms - ms%stored.MillisecondsPerHour }

package postgres

import (
	"time"

	"cartd/cart"
	"cartd/cart/internal/stored"
)

// An update that changes no indexed column costs the server about half. So a row that is written again is filed under the hour of
// its last write, in place of the exact time. A page of the list has to sort all such rows of an hour: hence there is a bound.

// maxHourly is how many carts a store files so in an hour.
const maxHourly = 1 << 14

// hourlyCarts are those of the present hour.
type hourlyCarts struct {
	hour int64
	ids  map[cart.ID]struct{}
}

// admit reports whether a cart is one of them, or has now become one.
func (h *hourlyCarts) tryAdd(id cart.ID, now time.Time) bool {
	if hour := startOfHour(now.UnixMilli()); h.ids == nil || hour != h.hour {
		*h = hourlyCarts{hour, make(map[cart.ID]struct{})}
	}
	if len(h.ids) < maxHourly {
		h.ids[id] = struct{}{}
	}
	_, ok := h.ids[id]
	return ok
}

func startOfHour(ms int64) int64 { return ms - ms%stored.MillisecondsPerHour }

package pull

import (
	"slices"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
)

const (
	// settleTime is how long a change that arrived as a delta may take to be saved here.
	settleTime = busyInterval
	// maxDelay limits how long further changes to a cart postpone its check, and thus how far the bookmark lags.
	maxDelay = time.Minute
	// maxWindow is the number of carts at which all are checked at once, to bound memory.
	maxWindow = 1 << 17
)

// window holds the log entries that have been read but not checked. A check right after a change would fetch states
// that have arrived as deltas and are about to be saved, so it waits until the cart has been quiet for settleTime.
type window struct {
	head  store.LogPosition // the log has been read up to here
	pages int
	carts map[rules.ID]entry
}

type entry struct {
	version uint64
	readAt  time.Duration
	first   *pageStart // of the cart's oldest unchecked entry
}

type pageStart struct {
	number   int
	position store.LogPosition
	readAt   time.Duration
}

// add appends the page that follows w.head.
func (w *window) add(page store.LogPage, now time.Duration) {
	start := &pageStart{w.pages, w.head, now}
	w.head = page.Next
	w.pages++
	if w.carts == nil {
		w.carts = make(map[rules.ID]entry)
	}
	for _, v := range page.Changes {
		e := entry{v.Version, now, start}
		if earlier, ok := w.carts[v.ID]; ok {
			e.first = earlier.first
		}
		w.carts[v.ID] = e
	}
}

func (w *window) full() bool { return len(w.carts) >= maxWindow }

// due returns the carts to check now, or all carts, in id order.
func (w *window) due(now time.Duration, all bool) (due []store.StoredVersion) {
	for id, e := range w.carts {
		waitedEnough := now-e.readAt >= settleTime || now-e.first.readAt >= maxDelay
		if all || waitedEnough {
			due = append(due, store.StoredVersion{ID: id, Version: e.version})
		}
	}
	slices.SortFunc(due, func(a, b store.StoredVersion) int { return compareIDs(a.ID, b.ID) })
	return due
}

func (w *window) remove(checked []store.StoredVersion) {
	for _, v := range checked {
		delete(w.carts, v.ID)
	}
	if len(w.carts) == 0 {
		w.carts = nil // a map does not shrink
	}
}

// checked returns the position up to which all entries have been checked. It does not pass an entry merely because the
// cart has a newer one, since a failover in the remote region could lose that.
func (w *window) checked() store.LogPosition {
	oldest := &pageStart{number: w.pages, position: w.head}
	for _, e := range w.carts {
		if e.first.number < oldest.number {
			oldest = e.first
		}
	}
	return oldest.position
}

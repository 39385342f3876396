package customer

import (
	"time"

	"cartd/cart/internal/sched"
	"cartd/cart/rules"
	"cartd/cart/store"
)

const (
	reviewEvery    = 24 * time.Hour
	reviewPageSize = 100
	reviewPause    = 100 * time.Millisecond // between pages
	// maxReviewBacklog is the length of the repair queue above which a review pauses.
	maxReviewBacklog = 10_000
)

// Review checks all stored merged carts for late writes: at startup, whenever this node gains slots, and daily. This is
// needed because the repair queue is kept only in memory. Review returns when the task group stops, and requires
// [Options.Lister].
func (m *Manager) Review() {
	for !m.o.Tasks.Stopping() {
		gained, placed := m.o.Carts.SlotsGained()
		if placed {
			m.reviewAll(gained)
		}
		m.o.Tasks.SleepUnless(gained, reviewEvery)
	}
}

// reviewAll reviews the merged carts until it has seen all or outdated is closed. It starts with the newest, whose
// repair a crash is most likely to have interrupted.
func (m *Manager) reviewAll(outdated <-chan struct{}) {
	q := store.Query{Kind: rules.MergedCart, NewestFirst: true, Limit: reviewPageSize}
	for delay := reviewPause; m.o.Tasks.Sleep(delay) && !sched.Closed(outdated); {
		if delay = repairStagger; m.repairs.len() > maxReviewBacklog {
			continue
		}
		next, err := m.reviewPage(q)
		if err != nil { // the store logs its own errors
			continue
		}
		if q.After, delay = next, reviewPause; next == nil {
			return
		}
	}
}

func (m *Manager) reviewPage(q store.Query) (next *store.Position, err error) {
	ctx, cancel := m.scheduler().WithTimeout(m.o.Tasks.Context(), time.Minute)
	defer cancel()
	page, next, err := m.o.Lister.List(ctx, q)
	for _, guest := range page {
		if !m.o.Carts.WatchMerged(guest.ID, guest.State) {
			continue
		}
		// Nearly all carts need no repair. Reading them from the store keeps them from evicting carts that are in use.
		into, _ := rules.MergedInto(guest.State)
		if target, err := m.o.Store.Load(ctx, into); err != nil || !rules.Holds(target, guest.State) || m.o.Carts.HasFragments(guest.ID) {
			m.Changed(guest.ID)
		}
	}
	return next, err
}

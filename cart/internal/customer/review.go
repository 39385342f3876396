package customer

import (
	"context"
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
	// oldNodesAfter is how long the wire version must stay low to count as a sign of an earlier release. It is also low
	// while this node joins its cluster.
	oldNodesAfter = 10 * time.Second
)

// Review does the work that the repair queue loses in a crash, or never learns of. It processes the store's review
// queue, and runs full reviews while that does not suffice. It returns when the task group stops.
func (m *Manager) Review() {
	m.o.Tasks.Go(m.runQueue)
	m.o.Tasks.Go(m.discardErasures)
	m.o.Tasks.Go(m.watchOldNodes)
	m.reviewFully()
}

// QueuesSuffice reports whether all nodes add to the review queues.
func (m *Manager) QueuesSuffice() bool { return !m.oldNodes.Load() }

// watchOldNodes maintains m.oldNodes until the task group stops.
func (m *Manager) watchOldNodes() {
	var doubted time.Duration
	for m.o.Tasks.Sleep(queueTick) {
		doubted += queueTick
		if m.o.Upgraded() {
			doubted = 0
		}
		old := doubted >= oldNodesAfter
		wasOld := m.oldNodes.Swap(old)
		if old && !wasOld {
			m.oldNodesFound.Notify()
		}
	}
}

// reviewFully checks all stored merged carts for late writes, and all customer carts for erasure markers: at startup,
// whenever this node gains slots, and daily. It pauses while the queues suffice.
func (m *Manager) reviewFully() {
	for !m.o.Tasks.Stopping() {
		found := m.oldNodesFound.Next() // before the check, so that no notification is missed
		if m.QueuesSuffice() {
			m.o.Tasks.SleepUnless(found, reviewEvery)
			continue
		}
		gained, placed := m.o.Carts.SlotsGained()
		if placed {
			m.reviewAll(rules.MergedCart, gained)
			if m.o.Key != nil {
				m.reviewAll(rules.CustomerCart, gained)
			}
		}
		m.o.Tasks.SleepUnless(gained, reviewEvery)
	}
}

// reviewAll reviews one kind of cart until it has seen all or outdated is closed. It starts with the newest, whose
// repair a crash is most likely to have interrupted.
func (m *Manager) reviewAll(kind rules.Kind, outdated <-chan struct{}) {
	q := store.Query{Kind: kind, NewestFirst: true, Limit: reviewPageSize}
	for delay := reviewPause; m.o.Tasks.Sleep(delay); {
		if sched.Closed(outdated) {
			return
		}
		delay = repairStagger
		if m.repairs.len() > maxReviewBacklog {
			continue
		}
		next, err := m.reviewPage(q)
		if err != nil { // the store logs its own errors
			continue
		}
		q.After, delay = next, reviewPause
		if next == nil {
			return
		}
	}
}

func (m *Manager) reviewPage(q store.Query) (next *store.Position, err error) {
	ctx, cancel := m.scheduler().WithTimeout(m.o.Tasks.Context(), time.Minute)
	defer cancel()
	page, next, err := m.o.Store.List(ctx, q)
	for _, c := range page {
		if q.Kind == rules.CustomerCart {
			m.reviewCustomerCart(ctx, c)
		}
		if _, merged := m.o.Clock.Moment().Closed(c.State); merged {
			m.reviewMergedCart(ctx, c)
		}
	}
	return next, err
}

func (m *Manager) reviewMergedCart(ctx context.Context, guest store.Listed) {
	if !m.o.Carts.WatchMerged(guest.ID, guest.State) {
		return
	}
	// Nearly all carts need no repair. Reading them from the store keeps them from evicting carts that are in use.
	into, _ := rules.MergedInto(guest.State)
	target, err := m.o.Store.Load(ctx, into)
	carriedOver := err == nil && rules.Holds(target, guest.State) && !m.o.Carts.HasFragments(guest.ID)
	if !carriedOver {
		m.Changed(guest.ID)
	}
}

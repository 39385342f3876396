package customer

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"cartd/cart/internal/sched"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// Every node that sees a merged cart change checks whether the customer cart includes the change. The first owner does
// so after repairDelay. The others follow one by one, and usually find nothing left to do.
const (
	repairDelay      = 100 * time.Millisecond // lets changes to the customer cart arrive first
	repairStagger    = time.Second            // between successive owners, and after a failure
	maxRepairBackoff = time.Minute            // while the customer cart has not reached this region
)

// repairQueue holds the carts that are waiting for background work.
type repairQueue struct {
	mu      sync.Mutex // callers may hold any of the service's locks
	added   []repair   // not yet taken by the worker
	queued  map[repairKey]bool
	running bool // there is a worker
}

// repairKind says what a cart is queued for. A customer cart can need all kinds.
type repairKind uint8

const (
	lateWrites repairKind = iota // a merged cart may have writes that its customer cart lacks
	stray                        // a customer cart may have an erasure marker
	compaction                   // a customer cart is due to drop old history
)

type repair struct {
	cart  rules.ID
	kind  repairKind
	since int64         // when it was queued, in elapsed nanoseconds
	delay time.Duration // for the first owner

	customer, currency string // only for a stray
}

type repairKey struct {
	cart rules.ID
	kind repairKind
}

func (r repair) key() repairKey { return repairKey{r.cart, r.kind} }

// Observe schedules a check for late writes if state marks the cart as merged, and a compaction if one is due. It does
// not block, and the caller may hold any lock.
func (m *Manager) Observe(id rules.ID, state *crdt.State) {
	if _, merged := rules.MergedInto(state); merged {
		m.Changed(id)
		return
	}
	compactable := m.o.ForgettingGuests != nil && rules.HasLongHistory(state)
	if compactable && m.o.Clock.Moment().CompactionDue(state) {
		m.enqueue(repair{cart: id, kind: compaction, delay: repairDelay})
	}
}

// Changed is like Observe, for a cart that is known to be merged.
func (m *Manager) Changed(guest rules.ID) { m.enqueue(repair{cart: guest, delay: repairDelay}) }

// enqueue queues a cart unless it is queued already, and starts the worker if necessary.
func (m *Manager) enqueue(r repair) {
	q := &m.repairs
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.queued[r.key()] || m.o.Tasks.Stopping() {
		return
	}
	if !q.running {
		q.running, q.queued = true, make(map[repairKey]bool)
		m.o.Tasks.Go(m.runRepairs)
	}
	r.since = m.o.Clock.Elapsed()
	q.added, q.queued[r.key()] = append(q.added, r), true
}

// take appends the newly queued carts to waiting. If the result is empty, the worker must return.
func (q *repairQueue) take(waiting []repair) []repair {
	q.mu.Lock()
	defer q.mu.Unlock()
	waiting, q.added = append(waiting, q.added...), nil
	q.running = len(waiting) > 0
	return waiting
}

// release allows a repair to be queued again.
func (q *repairQueue) release(key repairKey) {
	q.mu.Lock()
	defer q.mu.Unlock()
	delete(q.queued, key)
}

// runRepairs repairs queued carts as they become due, until the queue is empty.
func (m *Manager) runRepairs() {
	for waiting := m.repairs.take(nil); len(waiting) > 0; waiting = m.repairs.take(waiting) {
		if !m.o.Tasks.Sleep(repairDelay) {
			return
		}
		var due []repair
		now, storeDown := m.o.Clock.Elapsed(), m.o.Carts.StoreDown()
		waiting = slices.DeleteFunc(waiting, func(r repair) bool {
			if r.kind == stray && storeDown { // the check would fail slowly, and delay the other repairs
				return false
			}
			overdue := time.Duration(now-r.since) - r.delay
			if overdue < 0 || overdue < time.Duration(m.o.Carts.Rank(r.cart))*repairStagger {
				return false
			}
			due = append(due, r)
			return true
		})
		sched.ForEach(m.scheduler(), sched.FanOut, len(due), func(i int) { m.attempt(due[i]) })
	}
}

// attempt performs a repair, and queues it again if it fails.
func (m *Manager) attempt(r repair) {
	var err error
	switch r.kind {
	case lateWrites:
		err = m.repair(r.cart)
	case stray:
		err = m.eraseStray(r)
	case compaction:
		m.compact(r) // the cart's next change queues it again if necessary
	}
	switch {
	case err == nil:
		return
	case r.kind == stray, errors.Is(err, rules.ErrNotFound):
		r.delay = min(2*r.delay, maxRepairBackoff)
	default:
		r.delay = repairStagger
	}
	m.enqueue(r)
}

// repair calls carryOver with the current state of a merged cart.
func (m *Manager) repair(id rules.ID) error {
	ctx, cancel := m.scheduler().WithTimeout(m.o.Tasks.Context(), m.o.Timeout)
	defer cancel()
	// The cart is released after the load, which would queue it again, and before its next change, which must.
	guest, err := m.o.Carts.LoadMerged(ctx, id, func() { m.repairs.release(repairKey{cart: id}) })
	if guest == nil {
		return err
	}
	return m.carryOver(ctx, id, guest, store.Default)
}

// CarryOver is like carryOver, for the state that a write has returned. It does nothing unless that cart is merged.
func (m *Manager) CarryOver(ctx context.Context, id rules.ID, state *crdt.State, want store.Durability) error {
	if _, merged := m.targetOf(state); !merged {
		return nil
	}
	return m.carryOver(ctx, id, m.o.Clock.Moment().Show(state), want)
}

// carryOver joins the late writes of a merged cart into its customer cart. If that cart is erased, it erases the merged
// cart instead. It returns [rules.ErrNotFound] if the customer cart has not reached this region.
func (m *Manager) carryOver(ctx context.Context, id rules.ID, guest *crdt.State, want store.Durability) error {
	reopened, err := m.breakCycle(ctx, id, guest, want)
	if reopened || err != nil {
		return err
	}
	into, _ := rules.MergedInto(guest)
	switch target, err := m.o.Carts.Peek(ctx, "", into); {
	case err != nil:
		return err
	case target == nil:
		return rules.ErrNotFound
	case target.Erased:
		_, err := m.eraseGuest(ctx, id, store.Listed{ID: into, State: target}, want)
		return err
	case rules.Holds(target, guest) && want == store.Default: // otherwise Amend waits until the cart is saved
		return nil
	}
	_, _, err = m.o.Carts.Amend(ctx, into, want, func(by rules.Editor, target *crdt.State) (*crdt.Delta, error) {
		return by.Rejoin(target, id, guest), nil
	})
	return err
}

// targetOf returns the cart that must receive the late writes of a cart, and false if there is none.
func (m *Manager) targetOf(state *crdt.State) (rules.ID, bool) {
	now := m.o.Clock.Moment()
	into, closed := now.Closed(state)
	return into, closed && !now.Purged(state)
}

// isSettled reports whether a merged cart needs no work, given its target, which may be nil. A target that is merged
// itself may be part of a cycle.
func isSettled(merged, target *crdt.State) bool {
	if target == nil || target.Erased {
		return false
	}
	_, chained := rules.MergedInto(target)
	mayBeInCycle := chained && rules.KindOf(merged) == rules.CustomerCart
	return rules.Holds(target, merged) && !mayBeInCycle
}

package cart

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

// A node that has not heard of a merge still takes writes to the guest's cart. So every node that sees a merged cart change looks
// whether the customer's has all of it: the first owner at once, the others in turn, and mostly to find that it has.

const (
	rejoinDelay   = 100 * time.Millisecond // for what was sent to the customer's cart to arrive
	rejoinTurn    = time.Second            // between one owner and the next, and after a failure
	rejoinBackoff = time.Minute            // at most, while the customer's cart is not in this region
)

// rejoins are the merged carts that are to be looked at.
type rejoins struct {
	mu      sync.Mutex
	queue   []rejoin
	queued  map[rules.ID]bool
	running bool
}

type rejoin struct {
	guest rules.ID
	since int64         // in elapsed nanoseconds
	wait  time.Duration // from then, for the first owner
}

// noticeMerged has a cart looked at if it is a merged one. Any lock may be held.
func (s *Service) noticeMerged(id rules.ID, state *crdt.State) {
	if _, merged := rules.MergedInto(state); merged {
		s.rejoinAfter(id, rejoinDelay)
	}
}

func (s *Service) rejoinAfter(guest rules.ID, wait time.Duration) {
	q := &s.rejoins
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.queued[guest] || s.tasks.Stopping() {
		return
	}
	if !q.running {
		q.running, q.queued = true, make(map[rules.ID]bool)
		s.tasks.Go(s.rejoining)
	}
	q.queue, q.queued[guest] = append(q.queue, rejoin{guest, s.clock.Elapsed(), wait}), true
}

// take appends the queue to what is waiting. If that is nothing, its caller has ended.
func (q *rejoins) take(waiting []rejoin) []rejoin {
	q.mu.Lock()
	defer q.mu.Unlock()
	waiting, q.queue = append(waiting, q.queue...), nil
	q.running = len(waiting) > 0
	return waiting
}

// release has the next change of a cart queue it again.
func (q *rejoins) release(guest rules.ID) {
	q.mu.Lock()
	defer q.mu.Unlock()
	delete(q.queued, guest)
}

func (q *rejoins) len() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.queued)
}

// rejoining works until the queue is empty.
func (s *Service) rejoining() {
	for waiting := s.rejoins.take(nil); len(waiting) > 0 && s.tasks.Sleep(rejoinDelay); waiting = s.rejoins.take(waiting) {
		var due []rejoin
		now := s.clock.Elapsed()
		waiting = slices.DeleteFunc(waiting, func(j rejoin) bool {
			late := time.Duration(now-j.since) - j.wait
			if late < 0 || s.replicator != nil && late < time.Duration(s.replicator.Rank(j.guest))*rejoinTurn {
				return false
			}
			due = append(due, j)
			return true
		})
		sched.ForEach(s.scheduler, sched.FanOut, len(due), func(i int) {
			if err := s.rejoin(due[i].guest); errors.Is(err, rules.ErrNotFound) {
				s.rejoinAfter(due[i].guest, min(2*due[i].wait, rejoinBackoff))
			} else if err != nil {
				s.rejoinAfter(due[i].guest, rejoinTurn)
			}
		})
	}
}

// rejoin brings a customer's cart what it lacks of a merged one, or erases that where hers is erased. It returns ErrNotFound
// where there is none of hers.
func (s *Service) rejoin(id rules.ID) error {
	ctx, cancel := s.scheduler.WithTimeout(s.tasks.Context(), 2*loadWait)
	defer cancel()
	guest, err := s.takeMerged(ctx, id)
	if guest == nil {
		return err
	}
	into, _ := rules.MergedInto(guest)
	switch hers, err := s.peek(ctx, into); {
	case err != nil:
		return err
	case hers == nil:
		return rules.ErrNotFound
	case hers.Erased:
		_, err := s.eraseGuest(ctx, id, store.Default)
		return err
	case rules.Holds(hers, guest):
		return nil
	}
	_, _, err = s.amend(ctx, into, store.Default, func(by rules.Editor, hers *crdt.State) (*crdt.Delta, error) {
		return by.Rejoin(hers, id, guest), nil
	})
	return err
}

// takeMerged takes a cart out of the queue, and returns its durable state if that is merged.
func (s *Service) takeMerged(ctx context.Context, id rules.ID) (*crdt.State, error) {
	r, err := s.acquire(ctx, id, true)
	s.rejoins.release(id) // after the load, which would queue it again, and before the next change
	if errors.Is(err, rules.ErrNotFound) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	defer r.mu.Unlock()
	if r.durable == nil || rules.KindOf(r.durable) != rules.MergedCart || s.clock.Moment().Purged(r.durable) {
		return nil, nil
	}
	s.shard(id).noteMerged(id, r.durable)
	return r.durable, nil
}

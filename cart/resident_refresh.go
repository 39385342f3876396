package cart

import (
	"context"
	"errors"

	"cartd/cart/internal/sched"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// syncing is what a resident cart knows of what store and peers have beyond it.
type syncing struct {
	refreshedAt int64 // when it last was what they have, in ticks from 1; 0 where nobody asked the peers
	freshness   freshness
	pinned      bool // the index says that the store has another version, maybe less than it had
	unjoined    bool // the store has parts that could not be joined with anything yet
}

// freshness tells whether the store has said what it has of a cart.
type freshness uint8

const (
	current    freshness = iota
	unread               // it did not: that may be more
	refreshing           // it and the peers are being asked
)

func (r *resident) isCurrent() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.freshness == current
}

// behind reports whether the store has what the residence lacks. r.mu is locked.
func (r *resident) behindLocked() bool { return !extentOf(r.latest).includes(r.stored) }

// refresh has a resident cart joined with what the store and the peers have of it. r.mu is locked.
func (l *loader) refreshLocked(r *resident) { l.refreshWithLocked(r, nil) }

// refreshBy is refresh where the store has been asked already, unless l is nil.
func (l *loader) refreshWithLocked(r *resident, pending *lookup) {
	s := l.service
	if !s.mode.clustered() || r.freshness == refreshing || s.tasks.Stopping() {
		return
	}
	r.freshness = refreshing // and so it stays resident
	was := r.stored
	if pending != nil {
		was = extent{} // nothing was known to be stored then
	}
	s.tasks.Go(func() {
		if pending == nil {
			if pending = l.lookUp(s.tasks.Context(), r.id, true); !sched.Closed(pending.done) {
				l.refreshFromPeers(r)
			}
		}
		stored, err := l.awaitLookup(pending)
		states, _ := l.fetchFromPeers(r.id, false)
		r.mu.Lock()
		defer r.mu.Unlock()
		r.freshness = freshnessAfter(err)
		switch {
		case err == nil:
			r.setStoredLocked(extentOf(stored), was)
			// In a file of this node's own is also what is not safe of the cart in memory.
			s.joinStateLocked(r, stored, s.mode.commitIsSafe() || len(r.pending) == 0 && s.storeTrusted(r.id))
		case r.freshness == current: // there is nothing, or nothing that can be read
			r.setStoredLocked(extent{}, was)
		}
		if freshnessAfter(err) == current || len(states) > 0 {
			r.refreshedAt = s.janitor.tick.Load() + 1
		}
		for _, state := range states {
			s.joinStateLocked(r, state, true)
		}
		r.settleLocked(s.clock.Elapsed())
	})
}

// refreshFromPeers joins a cart that is being refreshed with what the peers have of it, for those who would wait for a slow store.
func (l *loader) refreshFromPeers(r *resident) {
	states, _ := l.fetchFromPeers(r.id, false)
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, state := range states {
		l.service.joinStateLocked(r, state, true)
		r.refreshedAt = l.service.janitor.tick.Load() + 1
	}
	r.broadcastLocked()
}

// joinState joins a whole state from elsewhere into a resident cart. r.mu is locked.
func (s *Service) joinStateLocked(r *resident, state *crdt.State, safe bool) {
	if err := s.joinLocked(r, &crdt.Delta{State: *state}, safe, 0); err != nil {
		s.log.Error("a cart cannot be joined with what is stored of it", "cart", r.id.String(), "error", err)
	}
}

// freshnessAfter tells whether it is known what the store has, after a load that failed or did not.
func freshnessAfter(err error) freshness {
	if err == nil || errors.Is(err, rules.ErrNotFound) || errors.Is(err, store.ErrDamaged) || errors.Is(err, store.ErrNewer) {
		return current
	}
	return unread
}

// learn takes what the store has of the cart, as it said when it was known to have had something: perhaps less,
// where a store that nodes share was taken back to an earlier state. Then the rest is saved again. r.mu is locked.
func (r *resident) setStoredLocked(stored, was extent) {
	saving := r.taken != nil || !was.includes(r.stored) // or has saved since: the store may have been asked before
	if r.service.mode.sharesStore() && !saving {
		r.stored = stored
	} else {
		r.stored = r.stored.join(stored)
	}
}

// update has a visitor joined with what the store and the peers have of it, unless that was done within a tick. Where
// neither can be asked, a cart that is kept is shown as it is, for its owners may be away as well. r.mu is locked on the
// way in and out, but not while it waits.
func (l *loader) updateNonOwnedLocked(ctx context.Context, r *resident) error {
	s := l.service
	minTick := s.janitor.tick.Load()
	if r.refreshedAt < minTick {
		over, stop := s.scheduler.After(loadWait)
		defer stop()
		l.refreshLocked(r)
		r.awaitLocked(ctx, over, func() bool { return r.freshness != refreshing || r.refreshedAt >= minTick })
	}
	sh := s.shard(r.id)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	switch {
	case r.refreshedAt >= minTick:
		if sh.own.has(r.id) { // now it is told of all that comes
			delete(sh.nonOwned, r.id)
		}
	case !sh.keptLocked().has(r.id):
		return &rules.Error{Reason: rules.Unavailable, Detail: "the cart is other nodes', and what it is now cannot be read", Err: ctx.Err()}
	}
	return nil
}

// outdate has a visitor updated by the next request, however lately it was. That is for requests about several carts, which no
// one owner can answer.
func (l *loader) invalidate(id rules.ID) {
	if r, nonOwned := l.service.shard(id).find(id); nonOwned {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.refreshedAt = -1
	}
}

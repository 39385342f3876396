package cart

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"

	"cartd/cart/internal/sched"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// syncing tracks whether the store or the peers may have changes that a resident cart lacks.
type syncing struct {
	refreshedAt int64  // the janitor tick of the last refresh, plus 1; at most 0 if the peers have not been consulted
	stamp       uint64 // of the last read of the store, on a standalone node that shares it; see package lease
	freshness   freshness
	pinned      bool // a scan found another version in the store, and the indexer has not handled it yet
	unjoined    bool // the store has parts of the cart that it could not join yet
}

// freshness says whether a resident cart includes its stored state.
type freshness uint8

const (
	current    freshness = iota
	unread               // the store could not be read, and may have more
	refreshing           // the store and the peers are being read
)

func (r *resident) isCurrent() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.freshness == current
}

func (r *resident) isRefreshing() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.freshness == refreshing
}

// behindLocked reports whether the store is known to have events that r lacks.
func (r *resident) behindLocked() bool { return !extentOf(r.latest).includes(r.stored) }

// refreshLocked starts joining the stored state and the peers' states into r, in the background. It does nothing on a
// standalone node whose store is its own.
func (l *loader) refreshLocked(r *resident) { l.refreshWithLocked(r, nil) }

// refreshWithLocked is like refreshLocked, but uses the store lookup that is already pending, if that is not nil.
func (l *loader) refreshWithLocked(r *resident, pending *lookup) {
	s := l.service
	switch {
	case r.freshness == refreshing || s.tasks.Stopping():
		return
	case s.sharing.lease != nil:
		s.sharing.refreshLocked(r)
		return
	case !s.mode.clustered():
		return
	}
	r.freshness = refreshing // this also prevents eviction
	was := r.stored
	if pending != nil {
		was = extent{} // nothing was known to be saved when that lookup started
	}
	s.tasks.Go(func() {
		if pending == nil {
			pending = l.lookUp(s.tasks.Context(), r.id, true)
			if !sched.Closed(pending.done) {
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
			// A local store also contains the cart's pending changes, so its state is not necessarily safe.
			s.joinStateLocked(r, stored, s.mode.commitIsSafe() || len(r.pending) == 0 && s.storeTrusted(r.id))
		case r.freshness == current: // the stored cart is missing or unreadable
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

// refreshFromPeers joins the peers' states into a cart that is being refreshed, so that requests need not wait for a
// slow store.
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

// joinStateLocked joins a whole state from the store or a peer into r, and logs a failure.
func (s *Service) joinStateLocked(r *resident, state *crdt.State, safe bool) {
	if err := s.joinLocked(r, &crdt.Delta{State: *state}, safe, 0); err != nil {
		s.log.Error("cannot join a stored or fetched state into its cart; keeping the state in memory as it was before the join", "cart", r.id.String(), "error", err)
	}
}

// freshnessAfter returns the freshness of a cart after Store.Load returned err. A missing, damaged or newer cart is a
// definite result.
func freshnessAfter(err error) freshness {
	if err == nil || errors.Is(err, rules.ErrNotFound) || errors.Is(err, store.ErrDamaged) || errors.Is(err, store.ErrNewer) {
		return current
	}
	return unread
}

// setStoredLocked records the extent that a read of the store returned. was is r.stored from before the read. If a
// shared store has less than that, it was rolled back, and the cart becomes dirty so that it is saved again.
func (r *resident) setStoredLocked(stored, was extent) {
	saving := r.taken != nil || !was.includes(r.stored) // a concurrent commit may have ended after the read
	if r.service.mode.sharesStore() && !saving {
		r.stored = stored
	} else {
		r.stored = r.stored.join(stored)
	}
}

// updateNonOwnedLocked refreshes a non-owned copy, unless that was done within the last tick. If neither the store nor
// the peers respond, a cart in a kept slot is served as it is, because its owners may be down too. For other carts it
// returns an error. It releases r.mu while it waits.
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
		if sh.own.has(r.id) { // from now on this node receives all its changes
			delete(sh.nonOwned, r.id)
		}
	case !sh.keptLocked().has(r.id):
		return &rules.Error{Reason: rules.Unavailable, Detail: "cannot read the cart from its owners; retry", Err: ctx.Err()}
	}
	return nil
}

// invalidate makes the next request refresh a non-owned copy, however recent it is. Requests that span several carts
// need this, because they cannot be forwarded to a single owner.
func (l *loader) invalidate(id rules.ID) {
	if r, nonOwned := l.service.shard(id).find(id); nonOwned {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.refreshedAt = -1
	}
}

const (
	searchTicks       = 10 // janitor ticks between two searches for incomplete carts
	maxFailedSearches = 2  // then a cart counts as damaged; during the first search its base may still be in flight
)

// incomplete tracks the stored carts that have deltas but not their base. Changes are saved in any order, so in a
// cluster this is normal for a moment, and for longer after a crash. Such a cart is damaged only if no node has the
// rest.
type incomplete struct {
	searching sync.Mutex

	mu       sync.Mutex
	searches map[rules.ID]int // failed searches in which all nodes responded
}

func (c *incomplete) add(id rules.ID, searches int) (total int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.searches == nil {
		c.searches = make(map[rules.ID]int)
	}
	c.searches[id] += searches
	return c.searches[id]
}

func (c *incomplete) remove(id rules.ID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.searches, id)
}

func (c *incomplete) all() []rules.ID {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.SortedFunc(maps.Keys(c.searches), compareIDs)
}

func (c *incomplete) damaged() (n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, searches := range c.searches {
		if searches >= maxFailedSearches {
			n++
		}
	}
	return n
}

var errNoNodeHasBase = errors.New("no other node has the missing changes")

// searchIncomplete asks all other nodes for each incomplete cart, and logs a cart as damaged if none has it. It does
// nothing while another search is running.
func (l *loader) searchIncomplete() {
	s := l.service
	if !l.incomplete.searching.TryLock() {
		return
	}
	defer l.incomplete.searching.Unlock()
	for i, id := range l.incomplete.all() {
		if i%refreshBatch == refreshBatch-1 && !s.tasks.Sleep(refreshPause) {
			return
		}
		r, err := l.acquire(s.tasks.Context(), id, true)
		switch {
		case err == nil:
			r.mu.Unlock()
			l.incomplete.remove(id)
		case errors.Is(err, rules.ErrNotFound):
			l.incomplete.remove(id)
		case errors.Is(err, errNoNodeHasBase) && s.heardFromAll() && l.incomplete.add(id, 1) == maxFailedSearches:
			s.log.Error("a stored cart is damaged: its first changes are missing and no other node has them; restore it from a backup", "cart", id.String(), "error", err)
		}
	}
}

// heardFromAll reports whether this node is in sync with every node and region that could have changes it lacks.
func (s *Service) heardFromAll() bool {
	regions := s.replicatorCaps.reach
	return s.quorumReachable() && s.replicator.Synced() && !s.storeCaps.emptied() && (regions == nil || regions.ReachesAll())
}

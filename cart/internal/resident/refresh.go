package resident

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"

	"cartd/cart/internal/source"
	"cartd/cart/rules"
	"cartd/crdt"
	"cartd/internal/base/lookup"
)

// syncing tracks whether the store or the peers may have changes that a resident cart lacks.
type syncing struct {
	refreshedAt int64  // the tick of the last refresh, plus 1; at most 0 if the peers have not been consulted
	stamp       uint64 // of the last read of the store, on a standalone node that shares it; see package lease
	freshness   freshness
	storeOnly   bool // the refresh in progress asks no peer
	searching   bool // other copies are being asked for changes that a client has seen
	pinned      bool // a scan found another version in the store, and Reconcile has not handled it yet
	unjoined    bool // the store has parts of the cart that it could not join yet
}

// freshness says whether a resident cart includes its stored state.
type freshness uint8

const (
	current    freshness = iota
	unread               // the store could not be read, and may have more
	refreshing           // the store is being read, and perhaps the peers
)

// behindLocked reports whether the store is known to have events that r lacks.
func (r *Cart) behindLocked() bool { return !extentOf(r.latest).includes(r.stored) }

// refreshLocked starts joining the stored state and the peers' states into r, in the background. It does nothing on a
// standalone node whose store is its own.
func (t *Table) refreshLocked(r *Cart) { t.refreshWithLocked(r, source.StoreAndPeers, nil) }

// refreshFromStoreLocked is like refreshLocked, for background work that looks for saved changes. With a shared store it asks no
// peer, because their unsaved changes arrive as deltas or by repair, and whole carts would congest lagging links.
func (t *Table) refreshFromStoreLocked(r *Cart) {
	scope := source.StoreAndPeers
	if t.Mode.SharesStore() {
		scope = source.StoreOnly
	}
	t.refreshWithLocked(r, scope, nil)
}

// refreshWithLocked is like refreshLocked, but asks no peer if scope is [source.StoreOnly]. It uses the store lookup that is already
// pending, if that is not nil.
func (t *Table) refreshWithLocked(r *Cart, scope source.Scope, pending *source.Lookup) {
	switch {
	case t.Tasks.Stopping():
		return
	case r.freshness == refreshing:
		if r.storeOnly && scope != source.StoreOnly {
			t.extendRefreshLocked(r)
		}
		return
	case t.lease != nil:
		t.startRereadLocked(r)
		return
	case !t.Mode.Clustered():
		return
	}
	r.freshness = refreshing // this also prevents eviction
	r.storeOnly = scope == source.StoreOnly
	was := r.stored
	if pending != nil {
		was = extent{} // nothing was known to be saved when that lookup started
	}
	t.Tasks.Go(func() {
		if pending == nil {
			pending = t.Store.LookUp(t.Tasks.Context(), r.id, scope)
			if !pending.Done() {
				t.refreshFromPeers(r)
			}
		}
		stored, err := pending.Result()

		r.mu.Lock()
		defer r.mu.Unlock()
		askPeers := !r.storeOnly
		var states []*crdt.State
		if askPeers {
			r.mu.Unlock()
			states = t.peerStatesAfter(r.id, err)
			r.mu.Lock()
		}

		r.freshness = freshnessAfter(err)
		switch {
		case err == nil:
			r.setStoredLocked(extentOf(stored), was)
			// A local store also contains the cart's pending changes, so its state is not necessarily safe.
			verified := len(r.pending) == 0 && t.storeTrusted(r.id)
			t.joinStateLocked(r, stored, verified || t.Mode.CommitIsSafe())
		case r.freshness == current: // the stored cart is missing or unreadable
			r.setStoredLocked(extent{}, was)
		}
		answered := freshnessAfter(err) == current || len(states) > 0
		if askPeers && answered {
			r.refreshedAt = t.ticks.Load() + 1
		}
		for _, state := range states {
			t.joinStateLocked(r, state, knownSafe)
		}
		r.settleLocked(t.Clock.Elapsed())
	})
}

// extendRefreshLocked adds the peers to a refresh that reads only the store. Like any refresh, it asks them early if
// that read is slow.
func (t *Table) extendRefreshLocked(r *Cart) {
	r.storeOnly = false
	r.waiting++ // prevents eviction, if the refresh ends first
	t.Tasks.Go(func() {
		if t.Tasks.Sleep(source.SlowAfter) && t.IsRefreshing(r.id) {
			t.refreshFromPeers(r)
		}

		r.mu.Lock()
		defer r.mu.Unlock()
		r.waiting--
	})
}

// peerStatesAfter returns the states that a refresh joins after the store has returned err. During an outage, refreshes are
// repeated for every cart in use, so they leave the other regions alone.
func (t *Table) peerStatesAfter(id rules.ID, err error) []*crdt.State {
	if t.Mode.SharesStore() && freshnessAfter(err) == unread {
		return t.Peers.InRegion(id, lookup.AllPeers).States
	}
	states, _ := t.Peers.States(id, t.reachAfter(err))
	return states
}

// refreshFromPeers joins the peers' states into a cart that is being refreshed, so that requests need not wait for a
// slow store.
func (t *Table) refreshFromPeers(r *Cart) {
	states := t.peerStatesAfter(r.id, errSlow)
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, state := range states {
		t.joinStateLocked(r, state, knownSafe)
		r.refreshedAt = t.ticks.Load() + 1
	}
	r.broadcastLocked()
}

// joinStateLocked joins a whole state from the store or a peer into r, and logs a failure.
func (t *Table) joinStateLocked(r *Cart, state *crdt.State, safe bool) {
	if err := t.joinLocked(r, &crdt.Delta{State: *state}, safe, noPeer); err != nil {
		t.Log.Error("cannot join a stored or fetched state into its cart; keeping the state in memory as it was before the join", "cart", r.id.String(), "error", err)
	}
}

// freshnessAfter returns the freshness of a cart after Store.Load returned err.
func freshnessAfter(err error) freshness {
	if source.IsReadFailure(err) {
		return unread
	}
	return current
}

// setStoredLocked records the extent that a read of the store returned. was is r.stored from before the read. If a
// shared store has less than that, it was rolled back, and the cart becomes dirty so that it is saved again.
func (r *Cart) setStoredLocked(stored, was extent) {
	saving := r.taken != nil || !was.includes(r.stored) // a concurrent commit may have ended after the read
	if r.table.Mode.SharesStore() && !saving {
		r.stored = stored
	} else {
		r.stored = r.stored.join(stored)
	}
}

// updateNonOwnedLocked refreshes a non-owned copy, unless that was done within the last tick. If no copy
// responds, a cart in an active slot is served as it is, because its owners may be down too. For other carts it
// returns an error. It releases r.mu while it waits.
func (t *Table) updateNonOwnedLocked(ctx context.Context, r *Cart, scope source.Scope) error {
	if r.durable != nil && r.durable.Erased { // a tombstone never changes
		return nil
	}
	minTick := t.ticks.Load()
	if r.refreshedAt < minTick {
		over, stop := t.Scheduler.After(source.LoadWait)
		defer stop()
		t.refreshLocked(r)
		r.awaitLocked(ctx, over, func() bool { return r.freshness != refreshing || r.refreshedAt >= minTick })
		if r.refreshedAt < minTick && r.freshness == unread && t.Mode.SharesStore() {
			t.refreshWithoutStoreLocked(ctx, over, r, scope)
		}
	}
	sh := t.shard(r.id)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	switch {
	case r.refreshedAt >= minTick:
		if sh.own.has(r.id) { // from now on this node receives all its changes
			delete(sh.nonOwned, r.id)
		}
	case !sh.activeLocked().has(r.id):
		return &rules.Error{Reason: rules.Unavailable, Detail: "cannot read the cart from its owners; retry", Err: ctx.Err()}
	}
	return nil
}

// refreshWithoutStoreLocked refreshes a non-owned copy that neither the store nor the peers' memory has provided. It releases r.mu
// while it waits. If ctx is done or over is closed first, the search continues in the background.
func (t *Table) refreshWithoutStoreLocked(ctx context.Context, over <-chan struct{}, r *Cart, scope source.Scope) {
	if t.Tasks.Stopping() {
		return
	}
	done := false
	r.waiting++ // prevents eviction
	t.Tasks.Go(func() {
		result := t.searchWithoutStore(t.Tasks.Context(), r.id, scope)
		r.mu.Lock()
		defer r.mu.Unlock()
		r.waiting--
		t.joinFragmentsLocked(r)
		if result.found {
			r.refreshedAt = t.ticks.Load() + 1
		}
		done = true
		r.broadcastLocked()
	})
	r.awaitLocked(ctx, over, func() bool { return done })
}

// Invalidate makes the next request refresh a non-owned copy, however recent it is. Requests that span several carts
// need this, because they cannot be forwarded to a single owner.
func (t *Table) Invalidate(id rules.ID) {
	if r, nonOwned := t.shard(id).find(id); nonOwned {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.refreshedAt = -1
	}
}

const (
	// SearchTicks is the interval between two searches for incomplete carts.
	SearchTicks = 10
	// MaxFailedSearches makes a cart count as damaged. During the first search its base may still be in flight.
	MaxFailedSearches = 2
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
	return slices.SortedFunc(maps.Keys(c.searches), source.CompareIDs)
}

func (c *incomplete) damaged() (n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, searches := range c.searches {
		if searches >= MaxFailedSearches {
			n++
		}
	}
	return n
}

var errNoNodeHasBase = errors.New("no other node has the missing changes")

// searchIncomplete asks all other nodes for each incomplete cart, and logs a cart as damaged if none has it. It does
// nothing while another search is running.
func (t *Table) searchIncomplete() {
	if !t.incomplete.searching.TryLock() {
		return
	}
	defer t.incomplete.searching.Unlock()
	for i, id := range t.incomplete.all() {
		if i%source.RefreshBatch == source.RefreshBatch-1 && !t.Tasks.Sleep(source.RefreshPause) {
			return
		}
		r, err := t.Acquire(t.Tasks.Context(), id, source.StoreAndPeers)
		switch {
		case err == nil:
			r.mu.Unlock()
			t.incomplete.remove(id)
		case errors.Is(err, rules.ErrNotFound):
			t.incomplete.remove(id)
		case errors.Is(err, errNoNodeHasBase) && t.HeardFromAll():
			failed := t.incomplete.add(id, 1)
			if failed == MaxFailedSearches {
				t.Log.Error("a stored cart is damaged: its first changes are missing and no other node has them; restore it from a backup",
					"cart", id.String(), "error", err)
			}
		}
	}
}

package cart

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"cartd/cart/internal/lease"
	"cartd/cart/rules"
	"cartd/cart/store"
)

// sharing keeps a standalone node correct while other standalone nodes use its store. Package lease decides when the
// carts in memory can be trusted; sharing reads them again when they cannot.
type sharing struct {
	service *Service
	lease   *lease.Keeper  // nil unless this is a standalone node on a shared [store.LeaseStore]
	watcher *lease.Watcher // nil unless this is a node of a cluster on such a store
}

// releaseTimeout limits how long a stopping node tries to give up its lease.
const releaseTimeout = 500 * time.Millisecond

// start begins to send heartbeats or, in a cluster, to watch for them.
func (h *sharing) start() {
	s := h.service
	if !s.mode.sharesStore() || s.storeCaps.leases == nil {
		return
	}
	if s.mode.clustered() {
		h.watcher = lease.NewWatcher(s.storeCaps.leases, s.tasks, s.log)
		s.tasks.Go(h.watcher.Run)
		return
	}
	h.lease = lease.New(lease.Options{
		Store: s.storeCaps.leases, Tasks: s.tasks, Elapsed: s.clock.Elapsed, Logger: s.log,
		HasCarts: func(ctx context.Context) (bool, error) {
			some, err := s.store.Versions(ctx, rules.ID{}, rules.LastID, 1)
			return len(some) > 0, err
		},
		OnAlone: s.ownership.gained.Notify, // starts a review, because the others may have left late writes behind
	})
	s.tasks.Go(h.lease.Run)
	s.tasks.Go(h.pollFollowed)
}

// mixed reports whether a standalone node and a region both use the store.
func (h *sharing) mixed() bool {
	return h.lease != nil && h.lease.BesideRegion() || h.watcher != nil && h.watcher.Standalone()
}

// release gives up the lease. The Service's tasks must have stopped.
func (h *sharing) release(ctx context.Context) {
	if h.lease != nil {
		ctx, cancel := h.service.scheduler.WithTimeout(ctx, releaseTimeout)
		defer cancel()
		h.lease.Release(ctx)
	}
}

// stamp returns the stamp for a read of the store that is about to start.
func (h *sharing) stamp() uint64 {
	if h.lease == nil {
		return 0
	}
	return h.lease.Stamp()
}

// required returns the lowest stamp with which a cart is current for a request that has arrived by now.
func (h *sharing) required() uint64 {
	if h.lease == nil {
		return 0
	}
	return h.lease.Required()
}

// AwaitAdmission waits until a standalone node may acknowledge writes to a shared store. That takes up to a second if
// another node is running, and three if its predecessor was killed. It returns early if the store is unavailable.
// Calling it is optional, because writes wait too.
func (s *Service) AwaitAdmission(ctx context.Context) {
	if s.sharing.lease != nil {
		s.sharing.lease.AwaitAdmission(ctx)
	}
}

// SharedWithin reports whether another standalone node may have used this node's store within the last d.
func (s *Service) SharedWithin(d time.Duration) bool {
	return s.sharing.lease != nil && s.sharing.lease.SharedWithin(d)
}

// catchUpLocked makes sure that r's durable state includes everything that the store had at the stamp required. If the
// store cannot be read, a node that knows of no other carries on with its copy. It releases r.mu while it waits.
func (h *sharing) catchUpLocked(ctx context.Context, r *resident, required uint64) error {
	if r.stamp >= required {
		return nil
	}
	err := h.rereadLocked(ctx, r)
	if err == nil || h.lease.Unchallenged(r.stamp) {
		return nil
	}
	return &rules.Error{Reason: rules.Unavailable, Detail: "cannot load the cart from the store; retry", Err: err}
}

var errBehindWrite = errors.New("cart: another node's changes follow a write that is not saved yet")

// rereadLocked joins the stored state into r, and waits until readers can see it. If the store has lost some of r's
// changes, r is saved again. It releases r.mu while it waits.
func (h *sharing) rereadLocked(ctx context.Context, r *resident) error {
	s := h.service
	stamp, term := h.lease.Stamp(), h.lease.Term()
	trusted := term != 0 && r.stamp >= h.lease.Required()
	was := r.stored
	r.waiting++ // prevents eviction
	r.mu.Unlock()
	found := s.loader.lookUp(s.tasks.Context(), r.id, false)
	r.mu.Lock()
	r.waiting--
	if freshnessAfter(found.err) != current {
		return found.err
	}
	var stored extent
	switch {
	case found.err == nil:
		stored = extentOf(found.state)
	case errors.Is(found.err, store.ErrNewer), s.clock.Moment().Purged(r.latest): // neither is a loss
		r.stamp = max(r.stamp, stamp)
		return nil
	}
	r.setStoredLocked(stored, was)
	if !extentOf(r.latest).includes(stored) {
		if trusted && h.lease.Term() == term {
			h.lease.Suspect()
		}
		s.joinStateLocked(r, found.state, true)
	}
	if r.dirtyLocked() && r.taken == nil {
		s.saveLocked(r, required)
	}
	r.settleLocked(s.clock.Elapsed())
	// The stored changes may be queued behind this node's own pending ones.
	visible := func() bool { return found.err != nil || r.durable != nil && extentOf(r.durable).includes(stored) }
	r.awaitLocked(ctx, s.committer.Stalled(), func() bool { return visible() || r.rejected })
	if !visible() {
		return errBehindWrite
	}
	r.stamp = max(r.stamp, stamp)
	return nil
}

// refreshLocked starts reading r from the store in the background. The janitor repeats that after a failure.
func (h *sharing) refreshLocked(r *resident) {
	s := h.service
	r.freshness = refreshing
	s.tasks.Go(func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		err := h.rereadLocked(s.tasks.Context(), r)
		r.freshness = freshnessAfter(err)
	})
}

// confirmLocked reports whether r's saved changes may be acknowledged, which requires that no other node hides them
// under its lease. It releases r.mu while it waits.
//
// Without the lease it also reads the cart again. Another node may have merged it during the write, and only the node
// that commits second can see both and carry the late write over.
func (h *sharing) confirmLocked(ctx context.Context, r *resident) bool {
	if h.lease == nil {
		return true
	}
	if r.stamp >= h.lease.Required() && h.lease.Admitted() {
		return true
	}
	r.waiting++
	r.mu.Unlock()
	admitted := h.lease.AwaitAdmission(ctx)
	r.mu.Lock()
	r.waiting--
	return admitted && h.catchUpLocked(ctx, r, h.lease.Required()) == nil
}

// pollFollowed wakes the followers of carts that other nodes have changed, until the Service is closed. Under the lease
// it polls only once, for the changes from before the term.
func (h *sharing) pollFollowed() {
	var polled uint32
	for h.service.tasks.Sleep(lease.Interval) {
		if term := h.lease.Term(); (term == 0 || term != polled) && h.wakeFollowers() == nil {
			polled = term
		}
	}
}

// pollBatch is the number of carts whose versions are read at once.
const pollBatch = 1024

func (h *sharing) wakeFollowers() error {
	s := h.service
	var ids []rules.ID
	for i := range s.shards {
		sh := &s.shards[i]
		sh.mu.Lock()
		ids = slices.AppendSeq(ids, maps.Keys(sh.followed))
		sh.mu.Unlock()
	}
	for batch := range slices.Chunk(ids, pollBatch) {
		versions, err := s.storeCaps.leases.VersionsOf(s.tasks.Context(), batch)
		if err != nil {
			return err
		}
		for _, v := range versions {
			if sh := s.shard(v.ID); sh.notePolled(v) && !sh.shows(v) {
				sh.notify(v.ID)
			}
		}
	}
	return nil
}

// notePolled records the stored version of a followed cart, and reports whether it differs from the last one.
func (sh *shard) notePolled(v store.StoredVersion) (changed bool) {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	n := sh.followed[v.ID]
	if n == nil || n.polled == v.Version {
		return false
	}
	n.polled = v.Version
	return true
}

// shows reports whether a cart is resident with the given version, so that its followers have been notified of it.
func (sh *shard) shows(v store.StoredVersion) bool {
	r := sh.peek(v.ID)
	if r == nil {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.durable != nil && store.VersionHash(r.id, r.durable) == v.Version
}

package resident

import (
	"context"
	"errors"
	"fmt"

	"go.opentelemetry.io/otel/trace"

	"cartd/cart/internal/sched"
	"cartd/cart/internal/source"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/base/lookup"
)

// Acquire returns a cart, awake and locked, and loads it first if necessary. With any scope but [source.StoreOnly], it also
// refreshes a non-owned copy. A standalone node without the lease always reads the store.
func (t *Table) Acquire(ctx context.Context, id rules.ID, scope source.Scope) (*Cart, error) {
	sh := t.shard(id)
	required := t.requiredStamp()
	for {
		r, nonOwned := sh.find(id)
		if r == nil {
			var err error
			r, err = t.load(ctx, sh, id, scope, nil)
			if err != nil {
				return nil, err
			}
			_, nonOwned = sh.find(id)
		}
		r.mu.Lock()
		if r.phase == evicted {
			r.mu.Unlock()
			continue
		}
		r.used = t.ticks.Load()
		err := t.catchUpLocked(ctx, r, required)
		if nonOwned && scope != source.StoreOnly {
			err = t.updateNonOwnedLocked(ctx, r, scope)
		}
		if err != nil {
			r.mu.Unlock()
			return nil, err
		}
		return r, nil
	}
}

// Wake wakes a cart if it is idle, and reports whether it is resident.
func (t *Table) Wake(id rules.ID) bool { return t.shard(id).get(id) != nil }

// load is a load in progress. All requests for the cart share it.
type load struct {
	scope    source.Scope
	stamp    uint64        // from before it read the store
	done     chan struct{} // closed once resident and err are set
	resident *Cart
	err      error
}

// load starts or joins the load of a cart, and waits at most source.LoadWait for it. The load runs in the background, so it
// continues if the request that started it ends. If the cart does not exist and first is not nil, first creates it.
func (t *Table) load(ctx context.Context, sh *shard, id rules.ID, scope source.Scope, first *firstChange) (*Cart, error) {
	if !t.Mode.Clustered() {
		scope = source.StoreOnly
	}
	over, stop := t.Scheduler.After(source.LoadWait)
	defer stop()
	required := t.requiredStamp()
	for {
		sh.mu.Lock()
		if r := sh.wakeLocked(id); r != nil {
			sh.mu.Unlock()
			return r, nil
		}
		pending := sh.loads[id]
		if pending == nil {
			pending = &load{scope: scope, stamp: t.stamp(), done: make(chan struct{})}
			sh.loads[id] = pending
			t.Tasks.Go(func() {
				traced := trace.ContextWithSpan(t.Tasks.Context(), trace.SpanFromContext(ctx))
				pending.resident, pending.err = t.fetch(traced, sh, id, scope, pending.stamp)
				if first != nil && MayCreate(pending.err) {
					pending.resident, pending.err = t.insertNew(sh, id, first, pending)
				}
				sh.mu.Lock()
				sh.finishLoadLocked(id)
				sh.mu.Unlock()
				close(pending.done)
			})
		}
		sh.mu.Unlock()
		t.Scheduler.Wait(pending.done, over, ctx.Done())
		switch {
		case !sched.Closed(pending.done) && first != nil:
			return nil, ErrNotDurable
		case !sched.Closed(pending.done):
			return nil, &rules.Error{Reason: rules.Unavailable, Detail: "timed out loading the cart; retry", Err: ctx.Err()}
		case pending.err != nil && pending.scope < scope:
			continue // that load did not ask all the copies that this one may
		case pending.err != nil && pending.stamp < required:
			continue // another node may have created the cart since that load began
		case first != nil && MayCreate(pending.err):
			continue // that load belonged to another request
		}
		return pending.resident, pending.err
	}
}

// fetch reads a cart from the store and makes it resident. If scope allows it and the store's copy may be missing or
// out of date, it joins the copies of other nodes as well.
func (t *Table) fetch(ctx context.Context, sh *shard, id rules.ID, scope source.Scope, stamp uint64) (*Cart, error) {
	askPeers := scope != source.StoreOnly
	f := t.readStore(ctx, sh, id, scope)
	r := t.newCart(id, NewReplicaID(), stamp)
	owned := sh.owns(id)
	trusted := t.storeTrusted(id)
	if f.err != nil && !f.inFragments {
		whole, _ := sh.assemble(id)
		f.inFragments = whole != nil
	}
	if askPeers {
		t.consultCopies(ctx, &f, id, scope, owned)
	}
	f.build(r, trusted)
	hasState := f.err == nil || r.durable != nil || f.inFragments
	if !hasState {
		return nil, t.loadError(ctx, id, &f, scope)
	}
	if askPeers {
		r.refreshedAt = t.ticks.Load() + 1
	}
	if err := t.insert(sh, r); err != nil {
		return nil, err
	}
	if errors.Is(f.err, errSlow) {
		t.refreshWithLocked(r, source.StoreAndPeers, f.lookup)
	}
	r.mu.Unlock()
	return r, nil
}

// newCart returns an empty cart that is not resident yet. stamp is that of the load which looked for it in the store.
func (t *Table) newCart(id rules.ID, replica crdt.ReplicaID, stamp uint64) *Cart {
	r := &Cart{id: id, replica: replica, table: t}
	r.latest = new(crdt.State)
	r.stamp = stamp
	return r
}

// found collects the results of a load.
type found struct {
	lookup       *source.Lookup
	slow         bool          // the store took longer than source.SlowAfter
	stored       *crdt.State   // nil unless err is nil
	err          error         // from the store, or errSlow or errPartial
	partial      *crdt.State   // the stored state, if it lacks the cart's first event
	inFragments  bool          // the store has no usable state, but this node's fragments include a whole one
	peers        []*crdt.State // durable states from other nodes
	allResponded bool          // no node that was asked failed to give a definite response
	searched     bool          // other copies were asked in place of the store
	absent       bool          // one of them gave a definite answer
}

var errSlow = errors.New("cart: the store has not responded yet")

// readStore reads the stored state of a cart. If the store is slow and scope allows it, it asks other copies meanwhile. If
// they answer first, the result has errSlow.
func (t *Table) readStore(ctx context.Context, sh *shard, id rules.ID, scope source.Scope) found {
	f := found{lookup: t.Store.LookUp(ctx, id, scope), allResponded: true}
	f.slow = !f.lookup.Done()
	if f.slow && t.askWhileSlow(ctx, &f, id, scope) && !f.lookup.Done() {
		f.err = errSlow
		return f
	}
	f.stored, f.err = f.lookup.Result()
	if freshnessAfter(f.err) == current { // without the stored state, retained changes may be out of date
		sh.lendRetained(id)
	}
	if f.err == nil && isPartial(f.stored) {
		// A peer saved later changes before any node saved the first one.
		f.partial, f.stored = f.stored, nil
		f.err = errPartial
	}
	return f
}

// askWhileSlow asks for a cart while the store has not responded, and reports whether it has an answer. It goes beyond the
// peers' memory only if the store has been failing, or is too slow for the several loads of a customer's request.
func (t *Table) askWhileSlow(ctx context.Context, f *found, id rules.ID, scope source.Scope) (answered bool) {
	bypass := t.Store.Failing()
	if !bypass && scope == source.ForCustomer {
		bypass = t.Store.StandbyIsFaster(ctx, id)
	}
	if bypass {
		t.replaceStore(ctx, f, id, scope)
		return f.inFragments || f.absent
	}
	f.peers = t.Peers.InRegion(id, lookup.AllPeers).States
	whole, _ := t.shard(id).assemble(id)
	return len(f.peers) > 0 || whole != nil
}

// replaceStore asks the other copies for a cart that the shared store cannot provide. It does nothing if memory is exhausted,
// because what it finds stays in memory until the store is back.
func (t *Table) replaceStore(ctx context.Context, f *found, id rules.ID, scope source.Scope) {
	if f.searched || !t.trim() {
		return
	}
	result := t.searchWithoutStore(ctx, id, scope)
	f.searched = true
	f.inFragments = f.inFragments || result.found
	f.absent = result.absent
}

// consultCopies asks other copies for a cart, unless the store's result is conclusive.
func (t *Table) consultCopies(ctx context.Context, f *found, id rules.ID, scope source.Scope, owned bool) {
	absent := errors.Is(f.err, rules.ErrNotFound)
	storeIsCurrent := f.err == nil && owned && t.Peers.Synced() && !t.shard(id).hasGap(id, f.stored)
	alreadyAsked := errors.Is(f.err, errSlow)
	newInFragments := absent && f.inFragments
	if storeIsCurrent || alreadyAsked || newInFragments {
		return
	}
	storeFailed := f.partial == nil && freshnessAfter(f.err) == unread
	if storeFailed && t.Mode.SharesStore() {
		t.replaceStore(ctx, f, id, scope)
		return
	}

	reach := t.reachAfter(f.err)
	mayBeNewCustomer := absent && scope == source.ForCustomer && reach == source.Holders && !t.mayHaveLost(id)
	if mayBeNewCustomer && t.isCatchingUp() {
		f.peers, f.allResponded = t.askWhileCatchingUp(id)
	} else {
		f.peers, f.allResponded = t.Peers.States(id, reach)
	}
	if len(f.peers) > 0 || f.inFragments {
		return
	}
	partLost := f.partial != nil || errors.Is(f.err, store.ErrIncomplete)
	wholeLost := absent && t.mayHaveLost(id)
	switch {
	case partLost || wholeLost:
		f.peers, f.allResponded = t.Peers.States(id, source.AllRegions)
	case absent:
		elsewhere := t.searchForMissing(id, scope)
		f.inFragments = elsewhere.found
		f.allResponded = f.allResponded && !elsewhere.unsure
	}
}

// reachAfter returns the peers to ask for a cart after the store has returned err. If the store is in any doubt, a node that
// has released the cart's slot may have the only readable copy.
func (t *Table) reachAfter(err error) source.Reach {
	definite := err == nil || errors.Is(err, rules.ErrNotFound)
	mayHaveLostCommits := t.Store.Emptied() || t.Rollbacks.Recovering() || t.Rollbacks.JustRewound()
	if !definite || mayHaveLostCommits || t.Store.Down.Load() {
		return source.ThisRegion
	}
	return source.Holders
}

// build sets the states of the new, unpublished cart r. If the store is not trusted, its state becomes visible only
// as far as peers confirm it.
func (f *found) build(r *Cart, trusted bool) {
	r.unjoined = f.partial != nil || errors.Is(f.err, store.ErrDamaged)
	if f.partial == nil {
		r.freshness = freshnessAfter(f.err)
	}
	if f.err == nil {
		r.latest, r.stored = f.stored, extentOf(f.stored)
		if trusted {
			r.durable = f.stored
		}
	}
	for _, state := range f.peers {
		r.latest = crdt.Join(r.latest, state)
		if r.durable != nil {
			state = crdt.Join(r.durable, state)
		}
		r.durable = state
	}
	hasFirstEvent := r.durable != nil || f.inFragments
	if f.partial != nil && hasFirstEvent {
		r.latest, r.stored = crdt.Join(r.latest, f.partial), extentOf(f.partial)
	}
	if r.durable == nil {
		return
	}
	if trusted || extentOf(r.durable).covers(r.latest) {
		r.durable = r.latest
	}
}

// mayHaveLost reports whether this region may once have had a cart that the store does not find.
func (t *Table) mayHaveLost(id rules.ID) bool {
	sh := t.shard(id)
	return sh.hasFragments(id) || sh.isIndexed(id) || t.Store.Emptied() || t.Rollbacks.JustRewound()
}

// errAbsentElsewhere is errNoTrace from another copy, while the store cannot be read.
var errAbsentElsewhere = fmt.Errorf("%w", errNoTrace)

// loadError returns the caller's error for a cart that could not be loaded.
func (t *Table) loadError(ctx context.Context, id rules.ID, f *found, scope source.Scope) error {
	asked := scope != source.StoreOnly // other copies were consulted
	err, allResponded := f.err, f.allResponded
	storeFailed := f.partial == nil && freshnessAfter(err) == unread
	switch absent := errors.Is(err, rules.ErrNotFound); {
	case storeFailed && f.absent:
		return &rules.Error{Reason: rules.Unavailable, Detail: cannotLoad, Err: fmt.Errorf("%w; %w", err, errAbsentElsewhere)}
	case allResponded && t.isPurgedPart(id, f):
		return rules.ErrNotFound
	case absent && !allResponded:
		unavailable := &rules.Error{Reason: rules.Unavailable, Detail: "nodes that may have the cart gave no definite response; retry"}
		storeWouldHaveIt := t.Mode.SharesStore() || t.shard(id).owns(id)
		if storeWouldHaveIt && !t.mayHaveLost(id) {
			unavailable.Err = errNoTrace
		}
		return unavailable
	case absent && t.shard(id).hasFragments(id), errors.Is(err, errPartial):
		return &rules.Error{Reason: rules.Unavailable, Detail: "only part of the cart is available at this node; retry", Err: errPartial}
	case absent && !asked && t.Mode.Clustered(): // the caller is anti-entropy, which will restore a lost cart
		return rules.ErrNotFound
	case absent && scope == source.ForCustomer && f.slow && !t.mayHaveLost(id):
		// A first login misses three times in a row, and a slow store has no time to confirm each miss. See MayCreate.
		return rules.ErrNotFound
	case absent:
		return t.Store.RuleOut(ctx, id)
	case errors.Is(err, store.ErrIncomplete) && t.Mode.Clustered():
		t.incomplete.add(id, 0)
		if asked && allResponded {
			err = fmt.Errorf("%w, and %w", err, errNoNodeHasBase)
		}
		return &rules.Error{Reason: rules.Unavailable, Detail: "only part of the cart is available at this node; retry", Err: err}
	case errors.Is(err, store.ErrNewer):
		return errNewerCart
	case errors.Is(err, store.ErrDamaged):
		return &rules.Error{Reason: rules.Unavailable, Detail: "the stored cart is damaged and must be restored from a backup", Err: err}
	}
	return &rules.Error{Reason: rules.Unavailable, Detail: cannotLoad, Err: err}
}

// isPurgedPart reports whether the store has only a part of a cart, and that part is due for the purge. An old spill file leaves such
// a part of a cart that was purged in the meantime. It is no damage, and must not keep a customer from starting the next cart.
func (t *Table) isPurgedPart(id rules.ID, f *found) bool {
	if t.Store.Emptied() || t.shard(id).hasFragments(id) { // the cart may have later changes
		return false
	}

	part := f.partial
	if incomplete, ok := errors.AsType[store.IncompleteError](f.err); ok {
		part = &crdt.State{Lifetime: incomplete.Lifetime}
	}
	return part != nil && t.Clock.Moment().Purged(part)
}

const cannotLoad = "cannot load the cart from the store; retry"

// insert makes r resident and joins its fragments into it. It fails if the memory budget is exhausted. On success it
// returns with r.mu held, so that r cannot be evicted before the caller uses it.
func (t *Table) insert(sh *shard, r *Cart) error {
	if !t.trim() {
		return &rules.Error{Reason: rules.ServiceOverCapacity, Detail: "unsaved carts have exhausted this node's memory budget; retry later"}
	}
	r.mu.Lock()
	r.used = t.ticks.Load()
	t.memory.residents.Add(1)
	sh.mu.Lock()
	sh.attachLocked(r, !sh.own.has(r.id))
	indexed, version := sh.versionLocked(r.id), store.VersionHash(r.id, r.latest)
	stale := indexed != 0 && indexed != version && sh.fragments[r.id] == nil
	sh.setVersionLocked(r.id, version)
	sh.followed[r.id].notifyLocked() // this state may be newer than the one that followers last saw
	sh.mu.Unlock()
	if stale { // a scan has seen another version in the store
		t.refreshLocked(r)
	}
	t.memory.resizeLocked(r)
	unverified := r.durable != r.latest && extentOf(r.latest).nonEmpty()
	if unverified && !t.Mode.CommitIsSafe() {
		r.concealLocked()
	}
	if r.durable != nil && r.dirtyLocked() { // a peer had changes that the store lacks
		t.recordChangeLocked(r, nil, &crdt.Delta{State: *r.latest})
	}
	t.joinFragmentsLocked(r)
	t.observer.Observe(r.id, r.latest)
	return nil
}

// errNewerCart is the error for a cart that a later release stored in a format that this one cannot decode. The node
// still holds and saves changes to it, but shows it to no client, because part of it would be missing.
var errNewerCart = &rules.Error{Reason: rules.Unavailable, Detail: "the cart was stored by a newer release; retry at an upgraded node", Err: store.ErrNewer}

// CheckFormat returns an error if the store has a version of the cart that only a later release can decode. A tombstone is
// complete regardless.
func (r *Cart) CheckFormat() error {
	if !r.latest.Erased && r.table.Store.Newer(r.id) {
		return errNewerCart
	}
	return nil
}

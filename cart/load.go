package cart

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"go.opentelemetry.io/otel/trace"

	"cartd/cart/internal/sched"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// loader brings carts into memory from the store and from peers, and refreshes resident carts that may be out of date.
type loader struct {
	service    *Service
	incomplete incomplete
	awaiting   atomic.Int64 // requests that are waiting for an unknown cart
}

// acquireFor returns a resident cart, locked, for a client with the given credentials and context. It does not
// authorize the client, but checks the credentials of a failed lookup anyway, so that its timing matches a denial.
func (l *loader) acquireFor(ctx context.Context, id rules.ID, a Access, c *rules.Context) (*resident, error) {
	r, err := l.awaitCart(ctx, id, a, c)
	if err == nil && r.isNewerLocked() {
		r.mu.Unlock()
		r, err = nil, errNewerCart
	}
	if err != nil {
		l.service.grants(a, new(crdt.State), l.service.clock.Moment().Time)
	}
	return r, err
}

// maxAwaiting limits how many requests may wait for an unknown cart at once, because any client can cause that wait.
// Further requests fail immediately.
const maxAwaiting = 128

// awaitCart is like acquire, but in a cluster it waits up to contextWait for an unknown cart if the client has a token
// or context for it. The cart may be in flight from another region. A customer's request also waits for a cart that
// another node is just creating.
func (l *loader) awaitCart(ctx context.Context, id rules.ID, a Access, c *rules.Context) (*resident, error) {
	s := l.service
	if s.mode.clustered() && s.hasExpired(c) {
		c = nil
	}
	expected := !c.Empty() || a.Token != nil
	if !expected && a.Customer == "" && !a.inspects || !s.mode.clustered() {
		return l.acquire(ctx, id, true)
	}
	if s.shard(id).get(id) != nil {
		if r, err := l.acquire(ctx, id, true); !errors.Is(err, rules.ErrNotFound) {
			return r, err
		}
	}
	over, stop := s.scheduler.After(contextWait)
	defer stop()
	f := s.newFollower(id)
	defer f.Close()
	for {
		r, err := l.acquire(ctx, id, true)
		switch {
		case !expected && (errors.Is(err, rules.ErrNotFound) || a.Customer != "" && mayCreate(err)):
			return nil, rules.ErrNotFound
		case errors.Is(err, rules.ErrNotFound) && c.Empty():
		case errors.Is(err, rules.ErrNotFound):
			err = errContextUnavailable // the context proves that it exists, possibly on nodes that this one has never met
		case !errors.Is(err, &rules.Error{Reason: rules.Unavailable}), errors.Is(err, store.ErrNewer):
			return r, err
		}
		crowded := l.awaiting.Add(1) > maxAwaiting
		if !crowded {
			s.scheduler.Wait(f.next, over, ctx.Done())
		}
		l.awaiting.Add(-1)
		if crowded || sched.Closed(over) || ctx.Err() != nil {
			return nil, err
		}
		f.subscribe()
	}
}

// acquire returns a resident cart, awake and locked, and loads it first if necessary. With askPeers, it consults peers
// if the store lacks the cart, fails or may be out of date, and it refreshes a non-owned copy. A standalone node without the
// lease always reads the store.
func (l *loader) acquire(ctx context.Context, id rules.ID, askPeers bool) (*resident, error) {
	s := l.service
	sh, required := s.shard(id), s.sharing.required()
	for {
		r, nonOwned := sh.find(id)
		if r == nil {
			var err error
			r, err = l.load(ctx, sh, id, askPeers && s.mode.clustered(), nil)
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
		r.used = s.janitor.tick.Load()
		err := s.sharing.catchUpLocked(ctx, r, required)
		if askPeers && nonOwned {
			err = l.updateNonOwnedLocked(ctx, r)
		}
		if err != nil {
			r.mu.Unlock()
			return nil, err
		}
		return r, nil
	}
}

// load is a load in progress. All requests for the cart share it.
type load struct {
	asksPeers bool          // it consults peers as well as the store
	stamp     uint64        // from before it read the store
	done      chan struct{} // closed once resident and err are set
	resident  *resident
	err       error
}

// load starts or joins the load of a cart, and waits at most loadWait for it. The load runs in the background, so it
// continues if the request that started it ends. If the cart does not exist and first is not nil, first creates it.
func (l *loader) load(ctx context.Context, sh *shard, id rules.ID, askPeers bool, first *firstChange) (*resident, error) {
	s := l.service
	over, stop := s.scheduler.After(loadWait)
	defer stop()
	required := s.sharing.required()
	for {
		sh.mu.Lock()
		if r := sh.wakeLocked(id); r != nil {
			sh.mu.Unlock()
			return r, nil
		}
		pending := sh.loads[id]
		if pending == nil {
			pending = &load{asksPeers: askPeers, stamp: s.sharing.stamp(), done: make(chan struct{})}
			sh.loads[id] = pending
			s.tasks.Go(func() {
				pending.resident, pending.err = l.fetch(trace.ContextWithSpan(s.tasks.Context(), trace.SpanFromContext(ctx)), sh, id, askPeers, pending.stamp)
				if first != nil && mayCreate(pending.err) {
					pending.resident, pending.err = l.insertNew(sh, id, first, pending.stamp)
				}
				sh.mu.Lock()
				sh.finishLoadLocked(id)
				sh.mu.Unlock()
				close(pending.done)
			})
		}
		sh.mu.Unlock()
		s.scheduler.Wait(pending.done, over, ctx.Done())
		switch {
		case !sched.Closed(pending.done) && first != nil:
			return nil, errNotDurable
		case !sched.Closed(pending.done):
			return nil, &rules.Error{Reason: rules.Unavailable, Detail: "timed out loading the cart; retry", Err: ctx.Err()}
		case pending.err != nil && askPeers && !pending.asksPeers:
			continue // that load did not consult the peers
		case pending.err != nil && pending.stamp < required:
			continue // another node may have created the cart since that load began
		case first != nil && mayCreate(pending.err):
			continue // that load belonged to another request
		}
		return pending.resident, pending.err
	}
}

// fetch reads a cart from the store and makes it resident. If askPeers is set and the store's copy may be missing or
// out of date, it joins the copies of other nodes as well.
func (l *loader) fetch(ctx context.Context, sh *shard, id rules.ID, askPeers bool, stamp uint64) (*resident, error) {
	s := l.service
	f := l.readStore(ctx, sh, id, askPeers)
	r := &resident{id: id, replica: newReplicaID(), service: s, sequence: sequence{latest: new(crdt.State)}}
	r.stamp = stamp
	owned := sh.owns(id)
	trusted := s.storeTrusted(id)
	if f.err != nil {
		whole, _ := sh.assemble(id)
		f.inFragments = whole != nil
	}
	if askPeers {
		l.consultPeers(&f, sh, id, owned)
	}
	f.build(r, trusted)
	if f.err != nil && r.durable == nil && !f.inFragments {
		return nil, l.loadError(ctx, id, f.err, askPeers, f.allResponded)
	}
	if askPeers {
		r.refreshedAt = s.janitor.tick.Load() + 1
	}
	if err := l.insert(sh, r); err != nil {
		return nil, err
	}
	if errors.Is(f.err, errSlow) {
		l.refreshWithLocked(r, f.lookup)
	}
	r.mu.Unlock()
	return r, nil
}

// found collects the results of a load.
type found struct {
	lookup       *lookup
	stored       *crdt.State   // nil unless err is nil
	err          error         // from the store, or errSlow or errPartial
	partial      *crdt.State   // the stored state, if it lacks the cart's first event
	inFragments  bool          // the store has no usable state, but this node's fragments add up to the whole cart
	peers        []*crdt.State // durable states from other nodes
	allResponded bool          // no node that was asked failed to give a definite response
}

// readStore reads the stored state of a cart. If the store is slow and askPeers is set, it may return the peers' states
// instead.
func (l *loader) readStore(ctx context.Context, sh *shard, id rules.ID, askPeers bool) found {
	f := found{lookup: l.lookUp(ctx, id, askPeers), allResponded: true}
	f.stored, f.peers, f.err = l.firstResult(f.lookup, id)
	if freshnessAfter(f.err) == current { // without the stored state, retained changes may be out of date
		sh.lendRetained(id)
	}
	if f.err == nil && !f.stored.Erased && f.stored.Lifetime.Created == 0 {
		// A peer saved later changes before any node saved the first one.
		f.partial, f.stored, f.err = f.stored, nil, errPartial
	}
	return f
}

// consultPeers asks other nodes for a cart, unless the store's result is conclusive. It turns to remote regions only if
// this region appears to have lost all or part of the cart.
func (l *loader) consultPeers(f *found, sh *shard, id rules.ID, owned bool) {
	absent := errors.Is(f.err, rules.ErrNotFound)
	switch {
	case f.err == nil && owned && l.service.replicator.Synced() && !sh.hasGap(id, f.stored):
		return
	case errors.Is(f.err, errSlow), absent && f.inFragments:
		return
	}
	f.peers, f.allResponded = l.fetchFromPeers(id, false)
	if len(f.peers) > 0 || f.inFragments {
		return
	}
	if f.partial != nil || errors.Is(f.err, store.ErrIncomplete) || absent && l.mayHaveLost(id) {
		f.peers, f.allResponded = l.fetchFromPeers(id, true)
	}
}

// build sets the states of the new, unpublished resident r. If the store is not trusted, its state becomes visible only
// as far as peers confirm it.
func (f *found) build(r *resident, trusted bool) {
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
	if f.partial != nil && (r.durable != nil || f.inFragments) {
		r.latest, r.stored = crdt.Join(r.latest, f.partial), extentOf(f.partial)
	}
	if r.durable != nil && (trusted || extentOf(r.durable).covers(r.latest)) {
		r.durable = r.latest
	}
}

// mayHaveLost reports whether this region may once have had a cart that the store does not find.
func (l *loader) mayHaveLost(id rules.ID) bool {
	sh := l.service.shard(id)
	return sh.hasFragments(id) || sh.isIndexed(id) || l.service.storeCaps.emptied() || l.service.indexer.justRewound()
}

// loadError returns the caller's error for a cart that could not be loaded. err is the store's error, asked reports
// whether peers were consulted, and allResponded whether all of them gave a definite response.
func (l *loader) loadError(ctx context.Context, id rules.ID, err error, asked, allResponded bool) error {
	s := l.service
	switch absent := errors.Is(err, rules.ErrNotFound); {
	case absent && !allResponded:
		unavailable := &rules.Error{Reason: rules.Unavailable, Detail: "nodes that may have the cart gave no definite response; retry"}
		if (s.mode.sharesStore() || s.shard(id).owns(id)) && !l.mayHaveLost(id) {
			unavailable.Err = errNoTrace
		}
		return unavailable
	case absent && s.shard(id).hasFragments(id), errors.Is(err, errPartial):
		return &rules.Error{Reason: rules.Unavailable, Detail: "only part of the cart is available at this node; retry", Err: errPartial}
	case absent && !asked && s.mode.clustered(): // the caller is anti-entropy, which will restore a lost cart
		return rules.ErrNotFound
	case absent:
		return l.ruleOut(ctx, id)
	case errors.Is(err, store.ErrIncomplete) && s.mode.clustered():
		l.incomplete.add(id, 0)
		if asked && allResponded {
			err = fmt.Errorf("%w, and %w", err, errNoNodeHasBase)
		}
		return &rules.Error{Reason: rules.Unavailable, Detail: "only part of the cart is available at this node; retry", Err: err}
	case errors.Is(err, store.ErrNewer):
		return errNewerCart
	case errors.Is(err, store.ErrDamaged):
		return &rules.Error{Reason: rules.Unavailable, Detail: "the stored cart is damaged and must be restored from a backup", Err: err}
	}
	return &rules.Error{Reason: rules.Unavailable, Detail: "cannot load the cart from the store; retry", Err: err}
}

// insert makes r resident and joins its fragments into it. It fails if the memory budget is exhausted. On success it
// returns with r.mu held, so that r cannot be evicted before the caller uses it.
func (l *loader) insert(sh *shard, r *resident) error {
	s := l.service
	if !s.memory.trim() {
		return &rules.Error{Reason: rules.ServiceOverCapacity, Detail: "unsaved carts have exhausted this node's memory budget; retry later"}
	}
	r.mu.Lock()
	r.used = s.janitor.tick.Load()
	s.memory.residents.Add(1)
	sh.mu.Lock()
	sh.attachLocked(r, !sh.own.has(r.id))
	indexed, version := sh.versionLocked(r.id), store.VersionHash(r.id, r.latest)
	stale := indexed != 0 && indexed != version && sh.fragments[r.id] == nil
	sh.setVersionLocked(r.id, version)
	sh.followed[r.id].notifyLocked() // this state may be newer than the one that followers last saw
	sh.mu.Unlock()
	if stale { // a scan has seen another version in the store
		l.refreshLocked(r)
	}
	s.memory.resizeLocked(r)
	if !s.mode.commitIsSafe() && r.durable != r.latest && extentOf(r.latest).nonEmpty() {
		r.concealLocked()
	}
	if r.durable != nil && r.dirtyLocked() { // a peer had changes that the store lacks
		s.recordChangeLocked(r, nil, &crdt.Delta{State: *r.latest})
	}
	s.joinFragmentsLocked(r)
	s.customers.Observe(r.id, r.latest)
	return nil
}

// slowAfter is how long a load waits for a shared database before it also asks the peers.
const slowAfter = 100 * time.Millisecond

var errSlow = errors.New("cart: the store has not responded yet")

// lookup is a call to Store.Load that may still be in progress.
type lookup struct {
	done  chan struct{} // closed once state and err are set
	state *crdt.State
	err   error
}

// lookUp reads a cart from the store. If peers is set and the store is shared, it returns after slowAfter even if the
// read is still in progress.
func (l *loader) lookUp(ctx context.Context, id rules.ID, peers bool) *lookup {
	s := l.service
	pending := &lookup{done: make(chan struct{})}
	load := func() {
		ctx, cancel := s.scheduler.WithTimeout(ctx, loadTimeout)
		defer cancel()
		pending.state, pending.err = s.store.Load(ctx, id)
		close(pending.done)
	}
	if !peers || !s.mode.sharesStore() {
		load()
		return pending
	}
	s.tasks.Go(load)
	slow, stop := s.scheduler.After(slowAfter)
	defer stop()
	s.scheduler.Wait(pending.done, slow, nil)
	return pending
}

// awaitLookup waits for the result of a lookup.
func (l *loader) awaitLookup(pending *lookup) (*crdt.State, error) {
	l.service.scheduler.Wait(pending.done, nil, nil)
	return pending.state, pending.err
}

// firstResult returns the result of a lookup. If that is still in progress, it asks the peers meanwhile. If their
// states or this node's fragments provide the cart first, it returns the peers' states and errSlow.
func (l *loader) firstResult(pending *lookup, id rules.ID) (stored *crdt.State, peers []*crdt.State, err error) {
	if !sched.Closed(pending.done) {
		peers, _ = l.fetchFromPeers(id, false)
		if whole, _ := l.service.shard(id).assemble(id); (len(peers) > 0 || whole != nil) && !sched.Closed(pending.done) {
			return nil, peers, errSlow
		}
	}
	stored, err = l.awaitLookup(pending)
	return stored, peers, err
}

// ruleOut returns ErrNotFound for a cart that no node has, unless the store may have lost it by being emptied. That
// case gets a retryable error, because a client discards a cart for good after a not-found.
func (l *loader) ruleOut(ctx context.Context, id rules.ID) error {
	emptiness := l.service.storeCaps.emptiness
	if emptiness == nil {
		return rules.ErrNotFound
	}
	ctx, cancel := l.service.scheduler.WithTimeout(ctx, loadTimeout)
	defer cancel()
	switch err := emptiness.RuleOut(ctx, id); {
	case err == nil:
		return rules.ErrNotFound
	case errors.Is(err, store.ErrEmptied):
		return &rules.Error{Reason: rules.Unavailable, Detail: "the database was emptied, and the cart may return when it is restored; retry later", Err: err}
	default:
		return &rules.Error{Reason: rules.Unavailable, Detail: "cannot load the cart from the store; retry", Err: err}
	}
}

// fetchFromPeers returns the peers' durable states of a cart, and whether every peer gave a definite response. If
// remote is set, it asks remote regions too.
func (l *loader) fetchFromPeers(id rules.ID, remote bool) (states []*crdt.State, complete bool) {
	s := l.service
	var reply struct {
		payloads [][]byte
		complete bool
	}
	done := make(chan struct{})
	s.replicator.Fetch(id, remote, func(payloads [][]byte, complete bool) {
		reply.payloads, reply.complete = payloads, complete
		close(done)
	})
	s.scheduler.Wait(done, s.tasks.Context().Done(), nil)
	if !sched.Closed(done) {
		return nil, false
	}
	for _, p := range reply.payloads {
		d, err := crdt.DecodeDelta(p)
		switch {
		case err != nil || len(d.Base) > 0:
			s.counters.rejected.malformed.Add(1)
		case !extentOf(&d.State).nonEmpty():
			reply.complete = false
		case d.Newest() > crdt.TimestampAt(s.clock.Wall().Add(maxAhead)):
			s.counters.rejected.tooNew.Add(1)
		case s.clock.Moment().Purged(&d.State):
			s.counters.rejected.expired.Add(1)
		default:
			if state, err := new(crdt.State).Apply(d); err == nil {
				states = append(states, state)
			}
		}
	}
	return states, reply.complete
}

// errNewerCart is the error for a cart that a later release stored in a format that this one cannot decode. The node
// still holds and saves changes to it, but shows it to no client, because part of it would be missing.
var errNewerCart = &rules.Error{Reason: rules.Unavailable, Detail: "the cart was stored by a newer release; retry at an upgraded node", Err: store.ErrNewer}

// isNewerLocked reports whether the store has a version of r that only a later release can decode. A tombstone is
// complete regardless.
func (r *resident) isNewerLocked() bool {
	return !r.latest.Erased && r.service.storeCaps.Newer(r.id)
}

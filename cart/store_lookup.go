package cart

import (
	"context"
	"errors"
	"time"

	"cartd/cart/internal/sched"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// slowAfter is how long a load waits for a shared database before it also asks the peers.
const slowAfter = 100 * time.Millisecond

var errSlow = errors.New("cart: the store has not answered yet")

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
	ctx, cancel := l.service.scheduler.WithTimeout(ctx, loadTimeout)
	defer cancel()
	switch err := l.service.storeCaps.RuleOut(ctx, id); {
	case err == nil:
		return rules.ErrNotFound
	case errors.Is(err, store.ErrEmptied):
		return &rules.Error{Reason: rules.Unavailable, Detail: "the database is being restored, and the cart may come with that", Err: err}
	default:
		return &rules.Error{Reason: rules.Unavailable, Detail: "the cart cannot be loaded", Err: err}
	}
}

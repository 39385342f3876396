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

// This file asks the store for a cart, which may be slow to answer, or have lost all it had.

// slowAfter is how long a database is waited for before the peers are asked in its place.
const slowAfter = 100 * time.Millisecond

var errSlow = errors.New("cart: the store has not answered yet")

// lookup is a question to the store for a cart.
type lookup struct {
	done  chan struct{} // closed when the rest is set
	state *crdt.State
	err   error
}

// lookUp asks the store for a cart, and waits for the answer: where peers may stand in for a database, for slowAfter at most.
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

// answer waits for what the store says.
func (l *loader) awaitLookup(pending *lookup) (*crdt.State, error) {
	l.service.scheduler.Wait(pending.done, nil, nil)
	return pending.state, pending.err
}

// firstAnswer returns what the store says, or errSlow with what the peers have, where that makes a cart and comes first.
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

// ruleOut returns ErrNotFound for a cart that nobody has, unless the store may have lost it: a client that is told that there is
// none forgets it for good.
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

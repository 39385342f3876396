package cart

import (
	"context"
	"errors"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// Erase permanently replaces a guest cart with a tombstone. Every node that receives the tombstone discards its copy of
// the cart. A customer's cart is only cleared; use [Service.EraseCustomer] to erase it.
func (s *Service) Erase(ctx context.Context, q *Request) (store.Reached, error) {
	reached, err := s.erase(ctx, q)
	if errors.Is(err, errCustomerCart) || q.Access.Customer != "" && (errors.Is(err, rules.ErrNotFound) || errors.Is(err, errHidden)) {
		clearing := *q
		clearing.Steps = []rules.Step{{Command: rules.Reset{}}}
		result, err := s.Execute(ctx, &clearing)
		return result.Reached, err
	}
	if err == nil {
		s.awaitPeers(ctx, q.Cart)
	}
	err = s.maskAsNotFound(ctx, q.Cart, q.Access, q.Context, err)
	s.countWrite(reached, err)
	return reached, err
}

var errCustomerCart = errors.New("cart: belongs to a customer")

// erasureWait limits how long a durable erasure waits to reach the cart's other owners.
const erasureWait = 100 * time.Millisecond

// awaitPeers waits up to erasureWait until the other owners have received an erasure. A client cannot wait for that
// itself, because a tombstone has no context. Links are ordered, so a peer that answers a fetch has processed
// everything sent before it.
func (s *Service) awaitPeers(ctx context.Context, id rules.ID) {
	if !s.mode.clustered() {
		return
	}
	over, stop := s.scheduler.After(erasureWait)
	defer stop()
	done := make(chan struct{})
	s.replicator.Fetch(id, false, func([][]byte, bool) { close(done) })
	s.scheduler.Wait(done, over, ctx.Done())
}

func (s *Service) erase(ctx context.Context, q *Request) (store.Reached, error) {
	r, err := s.loader.acquireFor(ctx, q.Cart, q.Access, q.Context)
	if err != nil {
		return store.Reached{}, err
	}
	defer r.mu.Unlock()
	if err := s.authorizeWriteLocked(ctx, r, q.Access); err != nil && !errors.Is(err, &rules.Error{Reason: rules.Expired}) {
		// This may be the retry of an erasure that did not reach the requested durability. Waiting reveals that the
		// cart existed, so only callers who may know that wait; see maskAsNotFound.
		mayKnow := q.Access.Trusted && q.Access.Customer == "" || q.Access.Token != nil && !q.Context.Empty() && s.mode.clustered()
		if !r.latest.Erased || !mayKnow || q.Durability == store.Default && !q.Access.inspects && s.mode.clustered() {
			return store.Reached{}, err
		}
		if reached, ok := s.awaitLatestLocked(ctx, r, q.Durability); ok {
			return reached, err
		}
		return store.Reached{}, errNotDurable
	}
	if !q.Access.inspects && rules.KindOf(r.latest) == rules.CustomerCart {
		return store.Reached{}, errCustomerCart
	}
	if err := s.awaitContextLocked(ctx, r, q.Context, func() *crdt.State { return r.latest }); err != nil {
		return store.Reached{}, err
	}
	var c *change
	err = r.writeExclusivelyLocked(ctx, func() error {
		if r.latest.Erased {
			return rules.ErrNotFound
		}
		if err := rules.Unmet(r.latest, q.commands()); err != nil {
			return err
		}
		if err := s.checkWritable(q.Durability); err != nil {
			return err
		}
		if r.rejected { // the store may accept the tombstone, although it rejected the contents
			s.committer.RetryQuarantined()
		}
		erased := crdt.State{Erased: true}
		c = s.appendLocked(r, &crdt.Delta{State: erased}, r.latest, &erased, q.Durability)
		return nil
	})
	switch {
	case errors.Is(err, &rules.Error{Reason: rules.NotDurable}):
		return store.Reached{}, err
	case c != nil:
		if err := s.awaitChangeLocked(ctx, r, c, q.Durability); err != nil {
			return store.Reached{}, err
		}
		return r.reachedLocked(c), nil
	case !s.awaitDurableLocked(ctx, r, q.Durability): // an error must not reveal a state that can still be lost
		return store.Reached{}, errNotDurable
	}
	return store.Reached{}, err
}

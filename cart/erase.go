package cart

import (
	"context"
	"errors"
	"time"

	"cartd/cart/internal/resident"
	"cartd/cart/rules"
	"cartd/cart/store"
)

// Erase permanently replaces a guest cart with a tombstone. Every node that receives the tombstone discards its copy of
// the cart. A customer's cart is only cleared; use [Service.EraseCustomer] to erase it.
func (s *Service) Erase(ctx context.Context, q *Request) (store.Reached, error) {
	reached, err := s.erase(ctx, q)
	unknown := errors.Is(err, rules.ErrNotFound) || errors.Is(err, errHidden)
	mayBeUncreated := unknown && q.Access.Customer != ""
	if errors.Is(err, errCustomerCart) || mayBeUncreated {
		clearing := *q
		clearing.Access.essential = true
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
	if !s.env.Mode.Clustered() {
		return
	}
	over, stop := s.env.Scheduler.After(erasureWait)
	defer stop()
	done := make(chan struct{})
	s.env.Peers.FetchFromHolders(id, func([][]byte, bool) { close(done) })
	s.env.Scheduler.Wait(done, over, ctx.Done())
}

func (s *Service) erase(ctx context.Context, q *Request) (store.Reached, error) {
	r, err := s.acquireFor(ctx, q.Cart, q.Access, q.Context)
	if err != nil {
		return store.Reached{}, err
	}
	defer r.Unlock()
	if err := s.authorizeWrite(ctx, r, q.Access); err != nil && !errors.Is(err, &rules.Error{Reason: rules.Expired}) {
		return s.repeatErasure(ctx, r, q, err)
	}
	if !q.Access.inspects && rules.KindOf(r.Latest()) == rules.CustomerCart {
		return store.Reached{}, errCustomerCart
	}
	if err := r.AwaitLatestContext(ctx, q.Context); err != nil {
		return store.Reached{}, err
	}
	var c *resident.Change
	err = r.WriteExclusively(ctx, func() error {
		if r.Latest().Erased {
			return rules.ErrNotFound
		}
		if err := rules.Unmet(r.Latest(), q.commands()); err != nil {
			return err
		}
		if err := s.table.CheckWritable(q.Durability); err != nil {
			return err
		}
		c = r.Erase(q.Durability)
		return nil
	})
	if c != nil {
		return r.Await(ctx, c, q.Durability)
	}
	if isNotDurable(err) {
		return store.Reached{}, err
	}
	if _, ok := r.AwaitDurable(ctx, q.Durability); !ok { // an error must not reveal a state that can still be lost
		return store.Reached{}, resident.ErrNotDurable
	}
	return store.Reached{}, err
}

// repeatErasure returns the result of an erasure that was denied. It may be the retry of one that did not reach the requested
// durability, and then waits for that. Waiting reveals that the cart existed, so only callers who may know that wait; see
// maskAsNotFound.
func (s *Service) repeatErasure(ctx context.Context, r *resident.Cart, q *Request, denial error) (store.Reached, error) {
	clustered := s.env.Mode.Clustered()
	seesAllCarts := q.Access.Trusted && q.Access.Customer == ""
	hasSeenCart := q.Access.Token != nil && !q.Context.Empty() && clustered
	mayKnow := seesAllCarts || hasSeenCart
	needsWait := q.Durability != store.Default || q.Access.inspects || !clustered
	if !r.Latest().Erased || !mayKnow || !needsWait {
		return store.Reached{}, denial
	}
	if reached, ok := r.AwaitDurable(ctx, q.Durability); ok {
		return reached, denial
	}
	return store.Reached{}, resident.ErrNotDurable
}

package cart

import (
	"cmp"
	"context"
	"errors"

	"cartd/cart/internal/resident"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/base/slots"
)

// Create creates a guest cart and applies steps to it with the privileges of a. It returns the cart's id, its access
// token and its durable state.
func (s *Service) Create(ctx context.Context, a Access, currency string, steps []rules.Step, want store.Durability) (
	rules.ID, rules.Token, Result, error,
) {
	var id rules.ID
	var result Result
	token := rules.NewToken()
	err := s.limits.CheckNewCart(currency, steps)
	if err == nil {
		id, result, err = s.create(ctx, a, want, s.pricing.newLookups(), func(by rules.Editor) (rules.Outcome, error) {
			return by.Create(ctx, currency, token, steps)
		})
	}
	s.countWrite(result.Reached, err)
	if err != nil {
		return rules.ID{}, rules.Token{}, Result{}, err
	}
	return id, token, result, nil
}

// createFunc computes a new cart.
type createFunc = func(by rules.Editor) (rules.Outcome, error)

// create is the path of every new guest cart.
func (s *Service) create(ctx context.Context, a Access, want store.Durability, live *lookups, first createFunc) (rules.ID, Result, error) {
	if err := cmp.Or(s.env.Clock.CheckWritable(), s.table.CheckWritable(want)); err != nil {
		return rules.ID{}, Result{}, err
	}
	id := s.newID()
	by := s.editor(a)
	by.Replica = resident.NewReplicaID()
	outcome, err := s.firstState(ctx, by, live, first)
	if err != nil {
		return rules.ID{}, Result{}, err
	}
	state, reached, err := s.table.Create(ctx, id, by.Replica, outcome, want)
	if err != nil {
		return rules.ID{}, Result{}, err
	}
	return id, Result{State: state, Steps: outcome.Steps, Reached: reached}, nil
}

// firstState computes a new cart, after looking up the products of its lines if necessary.
func (s *Service) firstState(ctx context.Context, by rules.Editor, live *lookups, first createFunc) (rules.Outcome, error) {
	defer live.finish()
	for {
		if outcome, err := live.review(first(live.attach(by))); !errors.Is(err, errLookUp) {
			return outcome, err
		}
		live.fetchForWrite(ctx, s)
	}
}

// newID returns a random cart id. If possible it chooses one whose first owner is this node.
func (s *Service) newID() rules.ID {
	id := rules.NewID()
	if slot := s.env.Peers.Home(); slot >= 0 {
		return slots.Into(id, slot)
	}
	return id
}

// writeFirst creates a customer's cart by editing its blank stand-in. If the cart exists by then, it returns no state.
func (s *Service) writeFirst(ctx context.Context, q *Request, blank *crdt.State, edit editFunc) (Result, error) {
	by := s.editor(q.Access)
	by.Replica = resident.NewReplicaID()
	outcome, err := edit(by, blank)
	if err := cmp.Or(err, s.env.Clock.CheckWritable()); err != nil {
		return Result{}, err
	}
	if outcome.Delta == nil {
		reached := store.Reached{Database: s.env.Mode.CommitIsSafe(), Holders: 1 + s.env.Peers.Tolerate}
		return Result{State: blank, Steps: outcome.Steps, Reached: reached}, nil
	}
	state, reached, err := s.table.CreateAt(ctx, q.Cart, by.Replica, outcome.Delta, q.Durability)
	return Result{State: state, Steps: outcome.Steps, Reached: reached}, err
}

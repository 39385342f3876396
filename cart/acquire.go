package cart

import (
	"context"
	"errors"

	"cartd/cart/internal/resident"
	"cartd/cart/internal/sched"
	"cartd/cart/internal/source"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// acquireFor returns a cart, locked, for a client with the given credentials and context. It does not
// authorize the client, but checks the credentials of a failed lookup anyway, so that its timing matches a denial.
func (s *Service) acquireFor(ctx context.Context, id rules.ID, a Access, c *rules.Context) (*resident.Cart, error) {
	r, err := s.awaitCart(ctx, id, a, c)
	if err == nil {
		err = r.CheckFormat()
		if err == nil {
			return r, nil
		}
		r.Unlock()
	}
	s.grants(a, new(crdt.State), s.env.Clock.Moment().Time)
	return nil, err
}

// maxAwaiting limits how many requests may wait for an unknown cart at once, because any client can cause that wait.
// Further requests fail immediately.
const maxAwaiting = 128

// awaitCart acquires a cart. In a cluster, it waits up to [resident.ContextWait] for an unknown cart if the client has a token
// or context for it. The cart may be in flight from another region. A customer's request also waits for a cart that
// another node is just creating.
func (s *Service) awaitCart(ctx context.Context, id rules.ID, a Access, c *rules.Context) (*resident.Cart, error) {
	if !s.env.Mode.Clustered() {
		return s.table.Acquire(ctx, id, source.StoreOnly)
	}
	if s.table.HasExpired(c) {
		c = nil
	}
	expected := !c.Empty() || a.Token != nil || a.AgentKey != nil
	scope := scopeFor(a, c)
	mayBeInFlight := expected || a.Customer != "" || a.inspects
	if !mayBeInFlight {
		return s.table.Acquire(ctx, id, scope)
	}
	if s.table.Wake(id) {
		if r, err := s.table.Acquire(ctx, id, scope); !errors.Is(err, rules.ErrNotFound) {
			return r, err
		}
	}
	over, stop := s.env.Scheduler.After(resident.ContextWait)
	defer stop()
	watch := s.table.Watch(id)
	defer watch.Close()
	for {
		r, err := s.table.Acquire(ctx, id, scope)
		absent := errors.Is(err, rules.ErrNotFound)
		notCreatedYet := a.Customer != "" && resident.MayCreate(err)
		missing := absent || notCreatedYet
		switch {
		case missing && !expected:
			return nil, rules.ErrNotFound
		case absent && c.Empty():
		case absent:
			err = resident.ErrContextUnavailable // the context proves that it exists, possibly on nodes that this one has never met
		case !errors.Is(err, &rules.Error{Reason: rules.Unavailable}), errors.Is(err, store.ErrNewer):
			return r, err
		}
		crowded := s.awaiting.Add(1) > maxAwaiting
		if !crowded {
			s.env.Scheduler.Wait(watch.Changed(), over, ctx.Done())
		}
		s.awaiting.Add(-1)
		if crowded || sched.Closed(over) || ctx.Err() != nil {
			return nil, err
		}
		watch.Renew()
	}
}

// scopeFor returns where to look for a cart on behalf of a caller.
func scopeFor(a Access, c *rules.Context) source.Scope {
	switch {
	case !c.Empty() && a.Customer != "":
		return source.ByCustomerContext
	case !c.Empty():
		return source.ByContext
	case a.Token != nil || a.Ticket != nil || a.AgentKey != nil:
		return source.ByToken
	case a.Customer != "":
		return source.ForCustomer
	case a.Trusted:
		return source.ByID
	}
	return source.StoreAndPeers
}

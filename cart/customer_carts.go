package cart

import (
	"context"
	"errors"

	"cartd/cart/internal/customer"
	"cartd/cart/internal/resident"
	"cartd/cart/internal/source"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

func (s *Service) newCustomers(o Options) *customer.Manager {
	env := s.env
	return customer.New(customer.Options{
		Carts:        customerCarts{s},
		Store:        env.Store.Store,
		Log:          env.Store.Log,
		SharedStore:  env.Mode.SharesStore(),
		PartialStore: env.Mode == source.ClusterLocal,
		Clock:        env.Clock,
		Tasks:        env.Tasks,
		Logger:       env.Log,
		Timeout:      2 * source.LoadWait,
		KnowsCluster: s.knowsCluster,
		Key:          o.CustomerKey,
		GuestErased:  o.GuestErased,

		ForgettingGuests: o.ForgettingGuests,
	})
}

// customerCarts adapts a Service to [customer.Carts], where its methods are documented.
type customerCarts struct{ s *Service }

func (c customerCarts) Peek(ctx context.Context, customer string, id rules.ID) (*crdt.State, error) {
	return c.s.peek(ctx, customer, id)
}

func (c customerCarts) Absent(ctx context.Context, ids []rules.ID) []rules.ID {
	return c.s.table.Absent(ctx, ids)
}

func (c customerCarts) Inspect(ctx context.Context, id rules.ID, customer string, token *rules.Token, seen *rules.Context) (
	*crdt.State, error,
) {
	return c.s.Inspect(ctx, id, Access{Customer: customer, Token: token}, seen)
}

func (c customerCarts) Amend(ctx context.Context, id rules.ID, want store.Durability, amend customer.Amendment) (
	*crdt.State, store.Reached, error,
) {
	return c.s.amend(ctx, id, want, amend)
}

func (c customerCarts) WriteAs(ctx context.Context, cart customer.Location, want store.Durability, edit customer.Edit) (
	*crdt.State, store.Reached, error,
) {
	q := &Request{Cart: cart.ID, Access: Access{Customer: cart.Customer}, Durability: want}
	if cart.Missing { // do not repeat the search, which may wait for other regions
		result, err := c.s.writeFirst(ctx, q, rules.Blank(cart.Customer, cart.Currency, c.s.env.Clock.Moment().Time), edit)
		if err != nil || result.State != nil {
			return result.State, result.Reached, err
		}
	}
	result, err := c.s.writeOrCreate(ctx, q, edit)
	return result.State, result.Reached, err
}

func (c customerCarts) CreateTombstone(ctx context.Context, id rules.ID, want store.Durability) (bool, store.Reached, error) {
	tombstone := &crdt.Delta{State: crdt.State{Erased: true}}
	state, reached, err := c.s.table.CreateAt(ctx, id, resident.NewReplicaID(), tombstone, want)
	return state != nil, reached, err
}

func (c customerCarts) Erase(ctx context.Context, id rules.ID, want store.Durability) (store.Reached, error) {
	reached, err := c.s.erase(ctx, &Request{Cart: id, Access: internalAccess, Durability: want})
	if errors.Is(err, errGone) || errors.Is(err, rules.ErrNotFound) {
		return reached, nil
	}
	if err == nil {
		c.s.awaitPeers(ctx, id)
	}
	return reached, err
}

func (c customerCarts) LoadMerged(ctx context.Context, id rules.ID, loaded func()) (*crdt.State, error) {
	r, err := c.s.table.Acquire(ctx, id, source.StoreAndPeers)
	loaded()
	if errors.Is(err, rules.ErrNotFound) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	defer r.Unlock()
	if r.Durable() == nil {
		return nil, nil
	}
	now := c.s.env.Clock.Moment()
	if _, closed := now.Closed(r.Durable()); !closed || now.Purged(r.Durable()) {
		return nil, nil
	}
	c.s.table.WatchMerged(id, r.Durable().Lifetime.Expires)
	return now.Show(r.Durable()), nil
}

func (c customerCarts) Rank(id rules.ID) int                 { return c.s.env.Peers.Rank(id) }
func (c customerCarts) CaughtUp() bool                       { return c.s.env.Peers.CaughtUp() }
func (c customerCarts) StoreDown() bool                      { return c.s.env.Store.Down.Load() }
func (c customerCarts) SlotsGained() (<-chan struct{}, bool) { return c.s.table.SlotsGained() }
func (c customerCarts) Logged() <-chan struct{}              { return c.s.repair.Logged() }

package restore

import (
	"context"
	"errors"
	"time"

	"cartd/cart"
	"cartd/cart/rules"
)

// The marker of an erasure wins every join, but only under its own id. Between two customer keys it has to be carried over.

// screen returns a cart of the backup as it may be joined: erased, if the store has erased its customer under another key.
func (r *restoration) applyErasure(ctx context.Context, c cart.Listed) (*cart.State, error) {
	if rules.KindOf(c.State) != rules.CustomerCart {
		return c.State, nil
	}
	switch erased, err := r.erasedSince(ctx, c); {
	case err != nil:
		return nil, err
	case erased:
		return &cart.State{Erased: true}, r.eraseCustomer(ctx, r.keys.backup, c)
	}
	r.keys.record(c)
	return c.State, nil
}

// erasedSince reports whether the store has erased the customer of a cart of another key. A marker has no time: it counts as
// later, unless she was back before that cart began.
func (r *restoration) erasedSince(ctx context.Context, c cart.Listed) (bool, error) {
	key := r.keys.store
	if key == nil || derivedFrom(key, c.ID, c.State) {
		return false, nil
	}
	if existing, err := r.stored(ctx, c.ID); err != nil || rules.Moved(existing) { // an erasure would have reached it
		return false, err
	}
	current, err := r.currentCart(ctx, key, c.State)
	if customer, _ := rules.CustomerOf(c.State); err != nil || current.ID == key.CartID(customer, rules.CurrencyOf(c.State), 0) {
		return false, err
	}
	recreated := current.State.Lifetime.Created
	return recreated == 0 || c.State.Lifetime.Created < recreated, nil
}

// eraseMoved erases the carts that an earlier restore has moved and the backup has erased, with those that they went into.
func (r *restoration) eraseMoved(ctx context.Context) error {
	for former, into := range r.movedAndErased {
		target, err := r.stored(ctx, into)
		if err != nil {
			return err
		}
		_, err = r.from.Load(ctx, into) // where the backup has that one, it speaks for itself
		if errors.Is(err, cart.ErrNotFound) {
			err = r.eraseCustomer(ctx, r.keys.store, cart.Listed{ID: into, State: target})
		}
		if err != nil && !errors.Is(err, cart.ErrDamaged) && !errors.Is(err, cart.ErrNewer) {
			return err
		}
		if err := r.erase(ctx, former); err != nil {
			return err
		}
	}
	return r.commit(ctx)
}

// forget erases a customer's cart and its guests. If a key made it, her other currencies under that key get markers, too.
func (r *restoration) eraseCustomer(ctx context.Context, key *rules.CustomerKey, c cart.Listed) error {
	ids := []cart.ID{c.ID}
	if derivedFrom(key, c.ID, c.State) {
		customer, _ := rules.CustomerOf(c.State)
		number, _ := key.Number(c.ID, c.State)
		ids = nil
		for _, currency := range rules.Currencies() {
			ids = append(ids, key.CartID(customer, currency, number))
		}
	}
	ids = append(ids, rules.Guests(c.State, time.Time{})...)
	r.erasedCarts = append(r.erasedCarts, ids...)
	return r.erase(ctx, ids...)
}

func (r *restoration) erase(ctx context.Context, ids ...cart.ID) error {
	for _, id := range ids {
		if err := r.add(ctx, cart.Change{ID: id, State: &cart.State{Erased: true}}, 0); err != nil {
			return err
		}
	}
	return nil
}

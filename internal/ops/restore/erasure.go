package restore

import (
	"context"
	"errors"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
)

// applyErasure returns the state to restore for a cart of the backup. That is a tombstone if the target has erased the
// cart's customer under a different customer key, and otherwise the cart's own state.
//
// A tombstone wins every join, but only under its own cart id. Each key derives different ids, so erasures must be
// carried over explicitly.
func (r *restoration) applyErasure(ctx context.Context, c store.Listed) (*rules.State, error) {
	if rules.KindOf(c.State) != rules.CustomerCart {
		return c.State, nil
	}
	switch erased, err := r.erasedSince(ctx, c); {
	case err != nil:
		return nil, err
	case erased:
		return &rules.State{Erased: true}, r.eraseCustomer(ctx, r.keys.backup, c)
	}
	r.keys.record(c)
	return c.State, nil
}

// erasedSince reports whether c was derived from a different key and the target has erased its customer. A tombstone
// has no timestamp, so the erasure is assumed to be later than c, unless the customer's next cart was created before c.
func (r *restoration) erasedSince(ctx context.Context, c store.Listed) (bool, error) {
	key := r.keys.store
	if key == nil || derivedFrom(key, c.ID, c.State) {
		return false, nil
	}
	if existing, err := r.stored(ctx, c.ID); err != nil || rules.Moved(existing) { // an erasure would also have erased a moved cart
		return false, err
	}
	current, err := r.currentCart(ctx, key, c.State)
	if customer, _ := rules.CustomerOf(c.State); err != nil || current.ID == key.CartID(customer, rules.CurrencyOf(c.State), 0) {
		return false, err
	}
	recreated := current.State.Lifetime.Created
	return recreated == 0 || c.State.Lifetime.Created < recreated, nil
}

// eraseMoved erases the carts that an earlier restore moved to another key and that the backup has as tombstones. It
// also erases the carts that they were moved into.
func (r *restoration) eraseMoved(ctx context.Context) error {
	for former, into := range r.movedAndErased {
		target, err := r.stored(ctx, into)
		if err != nil {
			return err
		}
		_, err = r.from.Load(ctx, into) // if the backup has the target cart too, its own state decides
		if errors.Is(err, rules.ErrNotFound) {
			err = r.eraseCustomer(ctx, r.keys.store, store.Listed{ID: into, State: target})
		}
		if err != nil && !errors.Is(err, store.ErrDamaged) && !errors.Is(err, store.ErrNewer) {
			return err
		}
		if err := r.erase(ctx, former); err != nil {
			return err
		}
	}
	return r.commit(ctx)
}

// eraseCustomer erases a customer cart and its merged guest carts. If the cart's id was derived from key, it also
// writes tombstones for the customer's other currencies under that key.
func (r *restoration) eraseCustomer(ctx context.Context, key *rules.CustomerKey, c store.Listed) error {
	ids := []rules.ID{c.ID}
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

func (r *restoration) erase(ctx context.Context, ids ...rules.ID) error {
	for _, id := range ids {
		if err := r.add(ctx, store.Change{ID: id, State: &rules.State{Erased: true}}, 0); err != nil {
			return err
		}
	}
	return nil
}

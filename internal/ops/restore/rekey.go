package restore

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// rekey moves every customer cart that is not derived from key to the id that key derives. It returns the number of
// moved carts.
func (r *restoration) rekey(ctx context.Context, key *rules.CustomerKey) (moved int, err error) {
	err = r.eachCartOfKind(ctx, rules.CustomerCart, func(c store.Listed) error {
		if derivedFrom(key, c.ID, c.State) {
			return nil
		}
		moved++
		return r.move(ctx, key, c)
	})
	return moved, err
}

// move joins former into its customer's current cart under key, and redirects its guest carts there. It marks former as
// moved only after these changes are committed, so that the next restore repeats an interrupted move.
func (r *restoration) move(ctx context.Context, key *rules.CustomerKey, former store.Listed) error {
	current, err := r.currentCart(ctx, key, former.State)
	if err != nil {
		return err
	}
	state, rejected := r.editor().Swept(former.State), r.rejected
	r.batch = append(r.batch, store.Change{ID: current.ID, State: r.editor().Inherit(current.ID, current.State, former.ID, state)})
	for _, id := range rules.Guests(state, time.Time{}) {
		guest, err := r.stored(ctx, id)
		if err != nil {
			return err
		}
		if into, _ := rules.MergedInto(guest); into != former.ID || id == current.ID {
			continue
		}

		redirected := r.editor().Redirect(guest, current.ID)
		r.buf = crdt.AppendState(r.buf[:0], redirected)
		size := 2 * len(r.buf) // the commit may read the stored cart again
		if err := r.add(ctx, store.Change{ID: id, State: redirected}, size); err != nil {
			return err
		}
	}
	if err := r.commit(ctx); err != nil || r.rejected > rejected {
		return err
	}
	r.batch = append(r.batch, store.Change{ID: former.ID, State: r.editor().Redirect(state, current.ID)})
	return r.commit(ctx)
}

// currentCart returns the first unerased cart that key derives for the customer and currency of like.
func (r *restoration) currentCart(ctx context.Context, key *rules.CustomerKey, like *crdt.State) (store.Listed, error) {
	customer, _ := rules.CustomerOf(like)
	for number := 0; ; number++ {
		id := key.CartID(customer, rules.CurrencyOf(like), number)
		state, err := r.stored(ctx, id)
		marker := new(crdt.State)
		if err == nil && !state.Erased {
			marker, err = r.stored(ctx, key.MarkerID(customer, number))
		}
		erased := err == nil && (state.Erased || marker.Erased)
		if !erased {
			return store.Listed{ID: id, State: state}, err
		}
	}
}

// stored loads a cart from the target. It returns an empty state if the cart is missing or unreadable, or a tombstone
// if a damaged cart was erased.
func (r *restoration) stored(ctx context.Context, id rules.ID) (*crdt.State, error) {
	switch state, err := r.into.Load(ctx, id); {
	case errors.Is(err, rules.ErrNotFound), errors.Is(err, store.ErrNewer):
		return new(crdt.State), nil
	case errors.Is(err, store.ErrDamaged):
		return r.unlessErased(ctx, id, new(crdt.State))
	default:
		return state, err
	}
}

// editor returns an editor with a fresh replica id, because carts that will be joined must not share replica ids.
func (r *restoration) editor() rules.Editor {
	return rules.Editor{Replica: crdt.ReplicaID(rand.Uint64() | 1), Now: rules.Moment{Time: r.now}, Clock: time.Now}
}

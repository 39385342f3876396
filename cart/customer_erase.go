package cart

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"cartd/cart/internal/sched"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// EraseCustomer erases a customer's carts for good, and the guests' that went into them. It leaves a marker in every currency, for a
// region that is cut off may have a cart in any. After an error it is to be called again.
func (s *Service) EraseCustomer(ctx context.Context, customer string, want store.Durability) (store.Reached, error) {
	key, err := s.keyFor(customer)
	if err != nil {
		return store.Reached{}, err
	}
	for number := 0; ; number++ {
		erasures, err := s.eraseAll(ctx, cartsOfNumber(key, customer, number), want)
		if err != nil {
			return store.Reached{}, err
		}
		more, err := s.mayHaveReturned(ctx, customer, cartsOfNumber(key, customer, number+1), erasures)
		if err != nil || !more || number == rules.MaxErasures {
			least := max(0, slices.IndexFunc(erasures, func(e erasedCart) bool { return !e.Database }))
			return erasures[least].Reached, err
		}
	}
}

func cartsOfNumber(key *rules.CustomerKey, customer string, number int) (ids []rules.ID) {
	for _, currency := range rules.Currencies() {
		ids = append(ids, key.CartID(customer, currency, number))
	}
	return ids
}

// erasedCart is how safe the erasure of one cart is, and whether it had been made before.
type erasedCart struct {
	store.Reached
	repeated bool
}

// mayHaveReturned reports whether a customer may have one of some carts that follow erased ones. A mere retry uses up no number.
func (s *Service) mayHaveReturned(ctx context.Context, customer string, next []rules.ID, erasures []erasedCart) (bool, error) {
	var possible []rules.ID
	for i, e := range erasures {
		if e.repeated {
			possible = append(possible, next[i])
		}
	}
	if len(possible) == len(next) && !s.caughtUp() {
		return true, nil
	}
	found, err := sched.Map(s.scheduler, sched.FanOut, possible, func(id rules.ID) (bool, error) {
		state, err := s.peekFor(ctx, customer, id)
		return state != nil, err
	})
	return slices.Contains(found, true), err
}

func (s *Service) eraseAll(ctx context.Context, ids []rules.ID, want store.Durability) ([]erasedCart, error) {
	together := sched.FanOut
	if want.Regions() != 0 { // each waits for a round trip
		together = len(ids)
	}
	erasures, errs := make([]erasedCart, len(ids)), make([]error, len(ids))
	sched.ForEach(s.scheduler, together, len(ids), func(i int) { erasures[i], errs[i] = s.eraseOrMark(ctx, ids[i], want) })
	return erasures, cmp.Or(errs...)
}

// eraseOrMark erases a customer's cart, also one that there is not.
func (s *Service) eraseOrMark(ctx context.Context, id rules.ID, want store.Durability) (erasedCart, error) {
	marked, err := s.begin(ctx, id, &beginning{replica: newReplicaID(), delta: &crdt.Delta{State: crdt.State{Erased: true}}, want: want})
	if err != nil || marked.State != nil {
		return erasedCart{Reached: marked.Reached}, err
	}
	state, err := s.peek(ctx, id)
	if state == nil {
		return erasedCart{}, cmp.Or[error](err, errNotSafe)
	}
	// These first: nothing names them afterwards.
	if _, err := sched.Map(s.scheduler, sched.FanOut, rules.Guests(state, time.Time{}), func(guest rules.ID) (store.Reached, error) { return s.eraseGuest(ctx, guest, want) }); err != nil {
		return erasedCart{}, err
	}
	reached, err := s.eraseAny(ctx, id, want)
	return erasedCart{reached, state.Erased}, err
}

func (s *Service) eraseGuest(ctx context.Context, id rules.ID, want store.Durability) (store.Reached, error) {
	state, err := s.peek(ctx, id)
	if state == nil { // as for most logins of years
		return store.Reached{}, err
	}
	if s.guestErased != nil && !state.Erased {
		if err := s.guestErased(ctx, id); err != nil {
			return store.Reached{}, err
		}
	}
	return s.eraseAny(ctx, id, want)
}

// eraseAny erases a cart of any kind, if there is one.
func (s *Service) eraseAny(ctx context.Context, id rules.ID, want store.Durability) (store.Reached, error) {
	reached, err := s.erase(ctx, &Request{Cart: id, Access: ownAccess, Durability: want})
	if errors.Is(err, errGone) || errors.Is(err, rules.ErrNotFound) {
		return reached, nil
	}
	if err == nil {
		s.awaitPeers(ctx, id)
	}
	return reached, err
}

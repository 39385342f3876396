package cart

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"cartd/cart/rules"
	"cartd/crdt"
)

// EraseCustomer erases a customer's carts for good, and the guests' that went into them. It leaves a marker in every currency, for a
// region that is cut off may have a cart in any. After an error it is to be called again.
func (s *Service) EraseCustomer(ctx context.Context, customer string, want Durability) (Reached, error) {
	key, err := s.keyFor(customer)
	if err != nil {
		return Reached{}, err
	}
	// Where one cart of a number was erased before, she may have one of the next.
	for number := range rules.MaxErasures + 1 {
		reached, err := s.eraseNumber(ctx, key, customer, number, want)
		if err != nil {
			return Reached{}, err
		}
		if !slices.Contains(reached, Reached{}) {
			least := max(0, slices.IndexFunc(reached, func(r Reached) bool { return !r.Database }))
			return reached[least], nil
		}
	}
	return Reached{}, errCustomerErased
}

// eraseNumber erases a customer's carts of one number, in all currencies.
func (s *Service) eraseNumber(ctx context.Context, key *rules.CustomerKey, customer string, number int, want Durability) ([]Reached, error) {
	currencies, together := rules.Currencies(), width
	if want.Regions() != 0 { // each waits for a round trip
		together = len(currencies)
	}
	reached, errs := make([]Reached, len(currencies)), make([]error, len(currencies))
	s.atATime(together, len(currencies), func(i int) {
		reached[i], errs[i] = s.eraseOrMark(ctx, key.CartID(customer, currencies[i], number), want)
	})
	return reached, cmp.Or(errs...)
}

// eraseOrMark erases a customer's cart, also one that there is not. It reaches nothing for one that was erased before.
func (s *Service) eraseOrMark(ctx context.Context, id ID, want Durability) (Reached, error) {
	marked, err := s.begin(ctx, id, &beginning{replica: newReplicaID(), delta: &crdt.Delta{State: State{Erased: true}}, want: want})
	if err != nil || marked.State != nil {
		return marked.Reached, err
	}
	state, err := s.peek(ctx, id)
	if state == nil {
		return Reached{}, err
	}
	// These first: nothing names them afterwards.
	if _, err := collect(s, rules.Guests(state, time.Time{}), func(guest ID) (Reached, error) { return s.eraseGuest(ctx, guest, want) }); err != nil {
		return Reached{}, err
	}
	return s.eraseAny(ctx, id, want)
}

func (s *Service) eraseGuest(ctx context.Context, id ID, want Durability) (Reached, error) {
	if s.guestErased != nil {
		if err := s.guestErased(ctx, id); err != nil {
			return Reached{}, err
		}
	}
	return s.eraseAny(ctx, id, want)
}

// eraseAny erases a cart of any kind, if there is one.
func (s *Service) eraseAny(ctx context.Context, id ID, want Durability) (Reached, error) {
	reached, err := s.erase(ctx, &Request{Cart: id, Access: ownAccess, Durability: want})
	if errors.Is(err, errGone) || errors.Is(err, ErrNotFound) {
		return Reached{}, nil
	}
	if err == nil {
		s.awaitPeers(ctx, id)
	}
	return reached, err
}

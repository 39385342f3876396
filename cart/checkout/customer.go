package checkout

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"time"

	"cartd/cart"
	"cartd/cart/rules"
)

// OfCustomer returns all checkouts of a customer, and of the guests' carts that went into hers, the oldest first. carts is what
// [cart.Service.CartsOf] has returned.
func (s *Service) OfCustomer(ctx context.Context, customer string, carts []cart.Listed) (all []*Checkout, err error) {
	if err := rules.CheckCustomer(customer); err != nil {
		return nil, err
	}
	guests, err := s.known(ctx, guestsAmong(carts))
	if err != nil {
		return nil, err
	}
	queries := []Query{{Customer: customer}}
	for _, id := range guests {
		queries = append(queries, Query{Cart: id})
	}
	for _, q := range queries {
		for more := true; more; more = q.After != nil {
			var page []*Checkout
			if page, q.After, err = s.List(ctx, q); err != nil {
				return nil, err
			}
			all = append(all, page...)
		}
	}
	slices.SortFunc(all, func(a, b *Checkout) int {
		return cmp.Or(a.CreatedAt.Compare(b.CreatedAt), bytes.Compare(a.ID[:], b.ID[:]))
	})
	return slices.CompactFunc(all, func(a, b *Checkout) bool { return a.ID == b.ID }), nil // a guest's may be attributed to her
}

// guestsAmong returns the guests' carts that went into a customer's, also those that were deleted long ago.
func guestsAmong(carts []cart.Listed) (guests []cart.ID) {
	for _, c := range carts {
		guests = append(guests, rules.Guests(c.State, time.Time{})...)
	}
	slices.SortFunc(guests, compareCarts)
	return slices.Compact(guests)
}

// EraseCustomer is [cart.Service.EraseCustomer], and takes her out of the ledger too: only what was sold stays. After an error it
// has to be repeated.
func (s *Service) EraseCustomer(ctx context.Context, customer string, want cart.Durability) (_ cart.Reached, err error) {
	defer s.counts.countOutcome(&err)
	carts, err := s.carts.CartsOf(ctx, customer)
	if err != nil {
		return cart.Reached{}, err
	}
	// First, because only her carts tell which guests she was.
	if err := s.erase(ctx, customer, guestsAmong(carts)); err != nil {
		return cart.Reached{}, err
	}
	reached, err := s.carts.EraseCustomer(ctx, customer, want)
	if err != nil {
		return cart.Reached{}, err
	}
	// And again, for what she opened meanwhile, or would open in a region that is cut off.
	erased, err := s.carts.ErasedCarts(ctx, customer)
	if err != nil {
		return cart.Reached{}, err
	}
	return reached, s.erase(ctx, customer, erased)
}

// EraseCart removes from the ledger the personal data and the uncompleted checkouts of a cart that is erased with its customer.
func (s *Service) EraseCart(ctx context.Context, id cart.ID) error {
	if l, ok := s.ledger.(GuestEraser); ok {
		return s.callLedger(ctx, s.timeout, func(ctx context.Context) error { return l.EraseGuests(ctx, []cart.ID{id}, s.now()) })
	}
	return s.erase(ctx, "", []cart.ID{id})
}

func (s *Service) erase(ctx context.Context, customer string, carts []cart.ID) error {
	return s.callLedger(ctx, s.timeout, func(ctx context.Context) error { return s.ledger.Erase(ctx, customer, carts, s.now()) })
}

package checkout

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
)

// OfCustomer returns all checkouts of a customer, oldest first, including those of guest carts that were merged into
// the customer's carts. carts must be the result of [cart.Service.CartsOf] for that customer.
func (s *Service) OfCustomer(ctx context.Context, customer string, carts []store.Listed) (all []*Checkout, err error) {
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
	return slices.CompactFunc(all, func(a, b *Checkout) bool { return a.ID == b.ID }), nil // a guest checkout attributed to the customer matches two queries
}

// guestsAmong returns the sorted ids of the guest carts that were merged into carts, including those purged long ago.
func guestsAmong(carts []store.Listed) (guests []rules.ID) {
	for _, c := range carts {
		guests = append(guests, rules.Guests(c.State, time.Time{})...)
	}
	slices.SortFunc(guests, compareCarts)
	return slices.Compact(guests)
}

// EraseCustomer is like [cart.Service.EraseCustomer], but also erases the customer's data from the ledger. Only
// anonymous records of sales remain. After an error, the caller must repeat the call.
func (s *Service) EraseCustomer(ctx context.Context, customer string, want store.Durability) (_ store.Reached, err error) {
	defer s.counts.countOutcome(&err)
	carts, err := s.carts.CartsOf(ctx, customer)
	if err != nil {
		return store.Reached{}, err
	}
	// Erase the ledger first, because only the customer's carts record which guest carts belong to the customer.
	if err := s.erase(ctx, customer, guestsAmong(carts)); err != nil {
		return store.Reached{}, err
	}
	reached, err := s.carts.EraseCustomer(ctx, customer, want)
	if err != nil {
		return store.Reached{}, err
	}
	// Erase again, to cover checkouts opened in the meantime and to block openings from a partitioned region.
	erased, err := s.carts.ErasedCarts(ctx, customer)
	if err != nil {
		return store.Reached{}, err
	}
	return reached, s.erase(ctx, customer, erased)
}

// EraseCart removes a cart's personal data and uncompleted checkouts from the ledger. It is meant for a cart that is
// erased together with its customer, and does not change the cart itself.
func (s *Service) EraseCart(ctx context.Context, id rules.ID) error {
	if l, ok := s.ledger.(GuestEraser); ok {
		return s.callLedger(ctx, s.timeout, func(ctx context.Context) error { return l.EraseGuests(ctx, []rules.ID{id}, s.now()) })
	}
	return s.erase(ctx, "", []rules.ID{id})
}

func (s *Service) erase(ctx context.Context, customer string, carts []rules.ID) error {
	return s.callLedger(ctx, s.timeout, func(ctx context.Context) error { return s.ledger.Erase(ctx, customer, carts, s.now()) })
}

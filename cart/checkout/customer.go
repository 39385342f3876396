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
		some, err := s.listAll(ctx, q)
		if err != nil {
			return nil, err
		}
		all = append(all, some...)
	}
	all = slices.DeleteFunc(all, func(c *Checkout) bool {
		return slices.ContainsFunc(carts, func(into store.Listed) bool { return s.keptFrom(into.State, c.Head) })
	})
	slices.SortFunc(all, func(a, b *Checkout) int {
		return cmp.Or(a.CreatedAt.Compare(b.CreatedAt), bytes.Compare(a.ID[:], b.ID[:]))
	})
	// A guest checkout attributed to the customer matches two queries.
	return slices.CompactFunc(all, func(a, b *Checkout) bool { return a.ID == b.ID }), nil
}

// keptFrom reports whether [Options.SeparateGuestOrders] keeps a checkout from the owner of a customer cart.
func (s *Service) keptFrom(customerCart *rules.State, h Head) bool {
	if !s.separateGuestOrders || h.State != Completed {
		return false
	}
	login, merged := rules.LoginTime(customerCart, h.Cart)
	return merged && h.Customer == "" && !h.CompletedAt.After(login)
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
	return s.eraseCustomer(ctx, customer, carts, want)
}

// CustomerErasure is a request to erase a customer.
type CustomerErasure struct {
	Customer   string
	Options    bool // also remove the line options from the checkouts that can no longer be completed
	Durability store.Durability
}

// EraseCustomerAndReport is like [Service.EraseCustomer], but also reports whether the customer had a cart or a
// checkout.
func (s *Service) EraseCustomerAndReport(ctx context.Context, q CustomerErasure) (_ store.Reached, found bool, _ error) {
	carts, err := s.carts.CartsOf(ctx, q.Customer)
	if err != nil {
		return store.Reached{}, false, err
	}
	var checkouts []*Checkout
	if q.Options {
		checkouts, err = s.OfCustomer(ctx, q.Customer, carts)
	} else if len(carts) == 0 {
		checkouts, _, err = s.List(ctx, Query{Customer: q.Customer, Limit: 1})
	}
	if err != nil {
		return store.Reached{}, false, err
	}
	defer s.counts.countOutcome(&err)
	for _, c := range checkouts { // first, because a retry could not find them once they have lost their customer
		if q.Options && c.closed(s.earliestNow()) {
			if err = s.eraseOptions(ctx, c); err != nil {
				return store.Reached{}, false, err
			}
		}
	}
	reached, err := s.eraseCustomer(ctx, q.Customer, carts, q.Durability)
	return reached, len(carts)+len(checkouts) > 0, err
}

// eraseCartsOf erases a customer's carts in the store, and returns the ids for which the ledger must reject openings.
// It includes the carts that the store has purged and the ledger has just erased; otherwise the customer would get such
// an id again, and could never check out.
func (s *Service) eraseCartsOf(
	ctx context.Context, customer string, want store.Durability,
) (reached store.Reached, ids []rules.ID, err error) {
	carts, ok := s.carts.(customerIDs)
	if _, knowsMarkers := s.ledger.(SelectiveEraser); !ok || !knowsMarkers {
		reached, err = s.carts.EraseCustomer(ctx, customer, want)
		if err == nil {
			ids, err = s.carts.ErasedCarts(ctx, customer)
		}
		return reached, ids, err
	}
	reached, err = carts.EraseCustomerWith(ctx, customer, want, s.anyErased)
	if err == nil {
		ids, err = carts.Tombstones(ctx, customer)
	}
	return reached, ids, err
}

func (s *Service) anyErased(ctx context.Context, ids []rules.ID) (erased bool, err error) {
	err = s.callEraser(ctx, func(ctx context.Context, l SelectiveEraser) error {
		erased, err = l.AnyErased(ctx, ids)
		return err
	})
	return erased, err
}

func (s *Service) eraseCustomer(ctx context.Context, customer string, carts []store.Listed, want store.Durability) (store.Reached, error) {
	// Erase the ledger first, because only the customer's carts record which guest carts belong to the customer.
	if err := s.erase(ctx, customer, guestsAmong(carts)); err != nil {
		return store.Reached{}, err
	}
	reached, erased, err := s.eraseCartsOf(ctx, customer, want)
	if err != nil {
		return store.Reached{}, err
	}
	// Erase again, to cover checkouts opened in the meantime and to block openings from a partitioned region.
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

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

// OfCustomer returns all checkouts of a customer, oldest first, including those of the guest carts and customer ids that
// were merged into the customer's. carts must be the result of [cart.Service.CartsOf] for that customer.
func (s *Service) OfCustomer(ctx context.Context, customer string, carts []store.Listed) (all []*Checkout, err error) {
	if err := rules.CheckCustomer(customer); err != nil {
		return nil, err
	}
	guests, err := s.known(ctx, guestsAmong(carts))
	if err != nil {
		return nil, err
	}
	var queries []Query
	var accounts []account
	givenCarts := func(context.Context, string) ([]store.Listed, error) { return carts, nil }
	err = s.walkAccounts(ctx, customer, givenCarts, func(a account) error {
		queries = append(queries, Query{Customer: a.customer})
		accounts = append(accounts, a)
		return nil
	})
	if err != nil {
		return nil, err
	}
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
	separate, err := s.separateAmong(ctx, carts)
	if err != nil {
		return nil, err
	}
	all = slices.DeleteFunc(all, func(c *Checkout) bool { return c.Customer == "" && slices.Contains(separate, c.Cart) })
	all = slices.DeleteFunc(all, func(c *Checkout) bool { return ofAnotherPerson(c, accounts) })
	slices.SortFunc(all, func(a, b *Checkout) int {
		return cmp.Or(a.CreatedAt.Compare(b.CreatedAt), bytes.Compare(a.ID[:], b.ID[:]))
	})
	// A guest checkout attributed to the customer matches two queries.
	return slices.CompactFunc(all, func(a, b *Checkout) bool { return a.ID == b.ID }), nil
}

// separateSales returns the sales of a guest cart that [Options.SeparateGuestOrders] keeps from the owner of customerCart.
func (s *Service) separateSales(ctx context.Context, customerCart *rules.State, guest rules.ID) ([]*Checkout, error) {
	login, merged := rules.LoginTime(customerCart, guest)
	if !s.separateGuestOrders || !merged {
		return nil, nil
	}
	sales, err := s.listAll(ctx, Query{Cart: guest, State: Completed})
	return slices.DeleteFunc(sales, func(c *Checkout) bool { return c.Customer != "" || c.CompletedAt.After(login) }), err
}

// separateAmong returns the guest carts that were merged into carts, but are kept from their owners.
func (s *Service) separateAmong(ctx context.Context, carts []store.Listed) (guests []rules.ID, _ error) {
	for _, c := range carts {
		for _, guest := range rules.Guests(c.State, time.Time{}) {
			sales, err := s.separateSales(ctx, c.State, guest)
			if err != nil {
				return nil, err
			}
			if len(sales) > 0 {
				guests = append(guests, guest)
			}
		}
	}
	return guests, nil
}

// guestsAmong returns the sorted ids of the guest carts that were merged into carts, including those purged long ago.
func guestsAmong(carts []store.Listed) (guests []rules.ID) {
	for _, c := range carts {
		guests = append(guests, rules.Guests(c.State, time.Time{})...)
	}
	slices.SortFunc(guests, compareCarts)
	return slices.Compact(guests)
}

// EraseCustomer is like [cart.Service.EraseCustomer], but also erases the customer's data from the ledger, and the ids that
// were merged into the customer. Only anonymous records of sales remain. After an error, the caller must repeat the call.
func (s *Service) EraseCustomer(ctx context.Context, customer string, want store.Durability) (reached store.Reached, err error) {
	defer s.counts.countOutcome(&err)
	err = s.forEachAccount(ctx, customer, func(a account) (err error) {
		if a.shared() {
			const withOptions = false
			_, err = s.eraseShare(ctx, a, withOptions)
			return err
		}
		reached, err = s.eraseAccount(ctx, a, want)
		return err
	})
	return reached, err
}

// CustomerErasure is a request to erase a customer.
type CustomerErasure struct {
	Customer   string
	Options    bool // also remove the line options from the checkouts that can no longer be completed
	Durability store.Durability
}

// EraseCustomerAndReport is like [Service.EraseCustomer], but also reports whether the customer had a cart or a
// checkout.
func (s *Service) EraseCustomerAndReport(ctx context.Context, q CustomerErasure) (reached store.Reached, found bool, err error) {
	err = s.forEachAccount(ctx, q.Customer, func(a account) (err error) {
		var hadData bool
		reached, hadData, err = s.eraseAccountAndReport(ctx, a, q)
		found = found || hadData
		return err
	})
	return reached, found, err
}

func (s *Service) eraseAccountAndReport(ctx context.Context, a account, q CustomerErasure) (_ store.Reached, found bool, err error) {
	if a.shared() {
		found, err = s.eraseShare(ctx, a, q.Options)
		return store.Reached{}, found, err
	}
	var checkouts []*Checkout
	if q.Options {
		checkouts, err = s.OfCustomer(ctx, a.customer, a.carts)
	} else if len(a.carts) == 0 {
		checkouts, _, err = s.List(ctx, Query{Customer: a.customer, Limit: 1})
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
	reached, err := s.eraseAccount(ctx, a, q.Durability)
	return reached, len(a.carts)+len(checkouts) > 0, err
}

// eraseCartsOf erases a customer's carts in the store, and returns the ids for which the ledger must reject openings.
// It includes the carts that the store has purged and the ledger has just erased; otherwise the customer would get such
// an id again, and could never check out.
func (s *Service) eraseCartsOf(
	ctx context.Context, customer string, want store.Durability,
) (reached store.Reached, ids []rules.ID, err error) {
	carts := s.carts.customerIDs
	if carts == nil || !s.ledger.erasesCheckouts {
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
	err = s.callLedger(ctx, s.timeout, func(ctx context.Context) error {
		erased, err = s.ledger.AnyErased(ctx, ids)
		return err
	})
	return erased, err
}

func (s *Service) eraseAccount(ctx context.Context, a account, want store.Durability) (store.Reached, error) {
	// Erase the ledger first, because only the customer's carts record which guest carts belong to the customer.
	if err := s.erase(ctx, a.customer, guestsAmong(a.carts)); err != nil {
		return store.Reached{}, err
	}
	reached, erased, err := s.eraseCartsOf(ctx, a.customer, want)
	if err != nil {
		return store.Reached{}, err
	}
	for _, m := range a.merges {
		erased = append(erased, m.ID)
	}
	// Erase again, to cover checkouts opened in the meantime and to block openings from a partitioned region.
	return reached, s.erase(ctx, a.customer, erased)
}

// EraseCart removes a cart's personal data and uncompleted checkouts from the ledger. It is meant for a cart that is
// erased together with its customer, and does not change the cart itself.
func (s *Service) EraseCart(ctx context.Context, id rules.ID) error {
	return s.callLedger(ctx, s.timeout, func(ctx context.Context) error { return s.ledger.EraseGuests(ctx, []rules.ID{id}, s.now()) })
}

func (s *Service) erase(ctx context.Context, customer string, carts []rules.ID) error {
	return s.callLedger(ctx, s.timeout, func(ctx context.Context) error { return s.ledger.Erase(ctx, customer, carts, s.now()) })
}

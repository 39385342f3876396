package checkout

import (
	"context"
	"slices"

	"cartd/cart/privacy"
	"cartd/cart/rules"
	"cartd/cart/store"
)

// CustomerData is the stored data of a customer, including that of the guest carts and customer ids that were merged into the
// customer's.
type CustomerData struct {
	Carts     []rules.ID  // see [Service.EachCart]
	Checkouts []Ref       // oldest first
	Uncertain privacy.IDs // left out, because it may be another person's

	history *privacy.CustomerHistory
}

// ExportCustomer finds the data of a customer.
func (s *Service) ExportCustomer(ctx context.Context, customer string) (CustomerData, error) {
	p, err := s.loadPerson(ctx, customer)
	if err != nil {
		return CustomerData{}, err
	}
	carts, checkouts := s.export(p)
	return CustomerData{Carts: carts, Checkouts: checkouts, Uncertain: p.idsOf(privacy.Uncertain), history: p.CustomerHistory}, nil
}

var errPassedOnMeanwhile = &rules.Error{Reason: Unavailable, Detail: "a cart was merged or used again during the request; retry"}

// loadOwn calls visit with the whole state of carts whose outlines h has found to be the person's. It fails if a write since
// then may be another person's.
func (s *Service) loadOwn(ctx context.Context, h *privacy.CustomerHistory, ids []rules.ID, visit func(store.Listed) error) error {
	return s.carts.LoadCarts(ctx, ids, func(c store.Listed) error {
		if !h.StillOwn(c) {
			return errPassedOnMeanwhile
		}
		return visit(c)
	})
}

// EachCart calls visit for the customer's carts, without the contents that may be another person's.
func (s *Service) EachCart(ctx context.Context, d CustomerData, visit func(store.Listed) error) error {
	return s.loadOwn(ctx, d.history, d.Carts, func(c store.Listed) error {
		return visit(store.Listed{ID: c.ID, State: d.history.Visible(c.State)})
	})
}

func (s *Service) export(p *person) (carts []rules.ID, _ []Ref) {
	var separate []rules.ID
	if s.separateGuestOrders {
		separate = p.guestsWithSales()
	}
	for _, c := range p.cartsOf(privacy.Own) {
		if rules.KindOf(c.State) == rules.CustomerCart || !slices.Contains(separate, c.ID) {
			carts = append(carts, c.ID)
		}
	}
	isSeparate := func(r Ref) bool { return r.Customer == "" && slices.Contains(separate, r.Cart) }
	return carts, slices.DeleteFunc(p.checkoutsOf(privacy.Own), isSeparate)
}

// loginOf returns the login that merged a guest cart into customerCart, with the guest cart's sales. The result is empty
// if there was no such login, or with [Options.ShareGuestOrders].
func (s *Service) loginOf(ctx context.Context, customerCart *rules.State, guest rules.ID) (privacy.Login, error) {
	at, merged := rules.LoginTime(customerCart, guest)
	if !s.separateGuestOrders || !merged {
		return privacy.Login{}, nil
	}
	login := privacy.Login{At: at}
	for sale, err := range s.rows(ctx, Query{Cart: guest, State: Completed}) {
		if err != nil {
			return privacy.Login{}, err
		}
		login.Checkouts = append(login.Checkouts, sale.facts())
	}
	return login, nil
}

// CustomerErasure is a request to erase a customer.
type CustomerErasure struct {
	Customer   string
	Options    privacy.OptionsPolicy
	Durability store.Durability
}

// EraseCustomer is like [cart.Service.EraseCustomer], but also erases the customer's data from the ledger, and the ids that
// were merged into the customer. Only anonymous records of sales remain, and data that may be another person's because a
// merged id was used again. After an error, the caller must repeat the call.
func (s *Service) EraseCustomer(ctx context.Context, q CustomerErasure) (result privacy.Erasure, err error) {
	defer s.counts.countOutcome(&err)
	p, err := s.loadPerson(ctx, q.Customer)
	if err != nil {
		return result, err
	}
	return s.eraseAccounts(ctx, p, p.Accounts(), q)
}

// eraseAccounts erases the person's data under the given accounts, which must include all that have checkouts.
func (s *Service) eraseAccounts(
	ctx context.Context, p *person, accounts []*privacy.Account, q CustomerErasure,
) (result privacy.Erasure, err error) {
	result.Affected, result.Uncertain = p.idsOf(privacy.Own), p.idsOf(privacy.Uncertain)

	result.Options, err = s.PrepareErasure(ctx, p.checkoutsOf(privacy.Own), q.Options)
	if err != nil {
		return result, err
	}

	// Former ids go first, so that an interrupted erasure keeps the links to those that remain.
	for _, a := range slices.Backward(accounts) {
		erase := s.eraseShare
		if p.Exclusive(a) {
			erase = s.eraseAccount
		}
		result.Reached, err = erase(ctx, p, a, q.Durability)
		if err != nil {
			return result, err
		}
	}

	result.Options.Kept = s.stillStored(ctx, result.Options.Kept)
	return result, nil
}

// eraseCartsOf erases a customer's carts in the store, and returns the ids for which the ledger must reject openings.
// It includes the carts that the store has purged and the ledger has just erased; otherwise the customer would get such
// an id again, and could never check out.
func (s *Service) eraseCartsOf(
	ctx context.Context, customer string, want store.Durability,
) (reached store.Reached, ids []rules.ID, err error) {
	reached, err = s.carts.EraseCustomerWith(ctx, customer, want, s.anyErased)
	if err == nil {
		ids, err = s.carts.Tombstones(ctx, customer)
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

// eraseAccount erases a customer id whose data is all the person's.
func (s *Service) eraseAccount(ctx context.Context, p *person, a *privacy.Account, want store.Durability) (store.Reached, error) {
	guests := p.erasableGuests(a)
	if err := s.eraseSingly(ctx, p, a, func(c privacy.Checkout) bool { return c.Customer == "" && !slices.Contains(guests, c.Cart) }); err != nil {
		return store.Reached{}, err
	}
	// Erase the ledger first, because only the customer's carts record which guest carts belong to the customer.
	if err := s.erase(ctx, a.Customer, guests); err != nil {
		return store.Reached{}, err
	}
	reached, erased, err := s.eraseCartsOf(ctx, a.Customer, want)
	if err != nil {
		return store.Reached{}, err
	}
	for _, m := range a.Merges {
		erased = append(erased, m.ID)
	}
	// Erase again, to cover checkouts opened in the meantime and to block openings from a partitioned region.
	return reached, s.erase(ctx, a.Customer, erased)
}

// eraseShare erases the person's data under a customer id that also has, or may have, another person's. The id stays in use.
func (s *Service) eraseShare(ctx context.Context, p *person, a *privacy.Account, want store.Durability) (reached store.Reached, err error) {
	for _, c := range a.Carts {
		customer, isCustomerCart := rules.CustomerOf(c.State)
		ofFormerID := isCustomerCart && customer != a.Customer // it had its turn with its own account
		switch {
		case ofFormerID, p.OwnerOfCart(c) != privacy.Own:
		case isCustomerCart && p.Erasable(c.ID): // it is erased with the cart that it was merged into
		case isCustomerCart:
			// Reopening keeps it from being erased with that cart, which would erase the other person's checkouts too.
			err = s.loadOwn(ctx, p.CustomerHistory, []rules.ID{c.ID}, func(whole store.Listed) (err error) {
				reached, err = s.carts.ClearPersonal(ctx, store.Listed{ID: c.ID, State: privacy.Contents(whole.State)}, want)
				return err
			})
		case p.Erasable(c.ID):
			err = s.carts.EraseGuest(ctx, c.ID, want)
		}
		if err != nil {
			return reached, err
		}
	}
	return reached, s.eraseSingly(ctx, p, a, func(privacy.Checkout) bool { return true })
}

// eraseSingly erases the person's checkouts in an account that satisfy a condition, without erasing their carts.
func (s *Service) eraseSingly(ctx context.Context, p *person, a *privacy.Account, condition func(privacy.Checkout) bool) error {
	var ids []ID
	for _, c := range a.Checkouts {
		if condition(c) && p.OwnerOf(c) == privacy.Own {
			ids = append(ids, ID(c.ID))
		}
	}
	return s.eraseCheckouts(ctx, ids)
}

// EraseCart removes a cart's personal data and uncompleted checkouts from the ledger. It is meant for a cart that is
// erased together with its customer, and does not change the cart itself.
func (s *Service) EraseCart(ctx context.Context, id rules.ID) error {
	return s.callLedger(ctx, s.timeout, func(ctx context.Context) error { return s.ledger.EraseGuests(ctx, []rules.ID{id}, s.now()) })
}

func (s *Service) erase(ctx context.Context, customer string, carts []rules.ID) error {
	return s.callLedger(ctx, s.timeout, func(ctx context.Context) error { return s.ledger.Erase(ctx, customer, carts, s.now()) })
}

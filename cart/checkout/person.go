package checkout

import (
	"bytes"
	"cmp"
	"context"
	"maps"
	"slices"

	"cartd/cart/privacy"
	"cartd/cart/rules"
	"cartd/cart/store"
)

// This file loads the facts from which package privacy decides whose data a cart or checkout is.

func compareRefs(a, b Ref) int {
	return cmp.Or(a.CreatedAt.Compare(b.CreatedAt), bytes.Compare(a.ID[:], b.ID[:]))
}

func (h Head) facts() privacy.Checkout {
	return privacy.Checkout{ID: rules.ID(h.ID), Cart: h.Cart, Customer: h.Customer, CreatedAt: h.CreatedAt, CompletedAt: h.CompletedAt}
}

// person is the history of a customer, with the checkouts that it names. They stay encoded, so that a damaged one does not
// prevent an erasure.
type person struct {
	*privacy.CustomerHistory
	refs   map[ID]Ref
	finder Finder
}

// loadPerson loads a customer, and every id that was merged into it, directly or not.
func (s *Service) loadPerson(ctx context.Context, customer string) (*person, error) {
	if err := rules.CheckCustomer(customer); err != nil {
		return nil, err
	}
	if err := s.flushMerges(ctx); err != nil {
		return nil, err
	}
	p := s.newPerson(customer)
	return p, s.loadMissing(ctx, p)
}

func (s *Service) newPerson(customer string) *person {
	return &person{CustomerHistory: privacy.NewCustomerHistory(customer, s.carts.Moment()), refs: make(map[ID]Ref)}
}

// loadMissing adds the accounts that p's history still needs.
func (s *Service) loadMissing(ctx context.Context, p *person) error {
	for id, more := p.Missing(); more; id, more = p.Missing() {
		if err := s.loadAccount(ctx, p, id); err != nil {
			return err
		}
	}
	return nil
}

func (s *Service) loadAccount(ctx context.Context, p *person, customer string) (err error) {
	a := &privacy.Account{Customer: customer}
	err = s.callLedger(ctx, s.timeout, func(ctx context.Context) error {
		a.Merges, err = s.ledger.Merges(ctx, customer)
		return err
	})
	if err != nil {
		return err
	}
	a.Carts, err = s.carts.CartsOf(ctx, customer)
	if err != nil {
		return err
	}
	for row, err := range s.rows(ctx, Query{Customer: customer}) {
		if err == nil {
			err = s.addCheckout(ctx, p, a, row)
		}
		if err != nil {
			return err
		}
	}

	guests, err := s.known(ctx, sortedGuests(a))
	if err != nil {
		return err
	}
	for row, err := range s.rowsOfCarts(ctx, guests) {
		if err == nil && row.Customer != customer { // otherwise it is attributed, and was added above
			err = s.addCheckout(ctx, p, a, row)
		}
		if err != nil {
			return err
		}
	}
	p.Add(a)
	return nil
}

func (s *Service) addCheckout(ctx context.Context, p *person, a *privacy.Account, row Row) (err error) {
	facts := row.facts()
	facts.OnCustomerCart = row.Customer != a.Customer && s.isOnCustomerCart(row)
	facts.RivalClaim, err = s.mayBeOfRivalClaim(ctx, row)
	if err != nil {
		return err
	}
	a.Checkouts = append(a.Checkouts, facts)
	p.refs[row.ID] = p.finder.ref(row)
	return nil
}

func (s *Service) isOnCustomerCart(row Row) bool {
	if row.Customer == "" {
		return false
	}
	c, err := row.Checkout()
	if err != nil {
		return false
	}
	_, ok := s.markerOf(c)
	return ok
}

func sortedGuests(a *privacy.Account) []rules.ID {
	return slices.SortedFunc(maps.Keys(a.Guests()), compareCarts)
}

// checkoutsOf returns the checkouts that have an owner, oldest first.
func (p *person) checkoutsOf(owner privacy.Owner) (refs []Ref) {
	for _, r := range p.refs {
		if p.OwnerOf(r.facts()) == owner {
			refs = append(refs, r)
		}
	}
	slices.SortFunc(refs, compareRefs)
	return refs
}

// cartsOf returns the distinct stored carts that have an owner, beginning with those of the customer's own id.
func (p *person) cartsOf(owner privacy.Owner) (carts []store.Listed) {
	seen := make(map[rules.ID]bool)
	for _, a := range p.Accounts() {
		for _, c := range a.Carts {
			if !seen[c.ID] && p.OwnerOfCart(c) == owner {
				carts = append(carts, c)
			}
			seen[c.ID] = true
		}
	}
	return carts
}

func (p *person) idsOf(owner privacy.Owner) (ids privacy.IDs) {
	for _, c := range p.cartsOf(owner) {
		ids.Carts = append(ids.Carts, c.ID)
	}
	for _, r := range p.checkoutsOf(owner) {
		if owner == privacy.Own || !r.erased {
			ids.Checkouts = append(ids.Checkouts, rules.ID(r.ID))
		}
		if owner == privacy.Own {
			ids.Carts = append(ids.Carts, r.Cart) // it may be purged
		}
	}
	return ids
}

// erasableGuests returns the carts that were merged into those of an account, and can be erased whole.
func (p *person) erasableGuests(a *privacy.Account) []rules.ID {
	return slices.DeleteFunc(sortedGuests(a), func(id rules.ID) bool { return !p.Erasable(id) })
}

// guestsWithSales returns the merged carts from which a guest bought before the login.
func (p *person) guestsWithSales() (carts []rules.ID) {
	for _, a := range p.Accounts() {
		byCart := make(map[rules.ID][]privacy.Checkout)
		for _, c := range a.Checkouts {
			byCart[c.Cart] = append(byCart[c.Cart], c)
		}
		for id, at := range a.Guests() {
			if (privacy.Login{At: at, Checkouts: byCart[id]}).HasGuestSale() {
				carts = append(carts, id)
			}
		}
	}
	return carts
}

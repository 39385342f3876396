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

// OfCarts returns all checkouts of the given carts, oldest first. It does not check access.
func (s *Service) OfCarts(ctx context.Context, carts []rules.ID) (_ []*Checkout, err error) {
	defer s.counts.countOutcome(&err)
	rows, err := s.rowsOfCarts(ctx, carts)
	if err != nil {
		return nil, err
	}
	return s.decodeAll(ctx, slices.SortedFunc(slices.Values(rows), compareRows))
}

func (s *Service) rowsOfCarts(ctx context.Context, carts []rules.ID) (all []Row, _ error) {
	for some := range slices.Chunk(carts, batchSize) {
		err := s.callLedger(ctx, batchTimeout, func(ctx context.Context) error {
			rows, err := s.ledger.OfCarts(ctx, some)
			all = append(all, rows...)
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}

// listRows returns all pages of a query that has the default order.
func listRows(ctx context.Context, q Query, list func(context.Context, Query) ([]Row, error)) (all []Row, _ error) {
	q.Limit = defaultPage
	for {
		page, err := list(ctx, q)
		all = append(all, page...)
		if err != nil || len(page) < q.Limit {
			return all, err
		}
		q.After = new(q.position(page[len(page)-1].Head))
	}
}

func (s *Service) decodeAll(ctx context.Context, rows []Row) (all []*Checkout, _ error) {
	now := s.earliestNow()
	for _, row := range rows {
		c, err := checkoutAt(row, now)
		if err != nil {
			return nil, err
		}
		all = append(all, c)
	}
	for some := range slices.Chunk(all, defaultPage) {
		if err := s.setSoldBy(WithPriority(ctx, PriorityReport), some...); err != nil {
			return nil, err
		}
	}
	return all, nil
}

func compareRows(a, b Row) int {
	return cmp.Or(a.CreatedAt.Compare(b.CreatedAt), bytes.Compare(a.ID[:], b.ID[:]))
}

func (h Head) facts() privacy.Checkout {
	return privacy.Checkout{ID: rules.ID(h.ID), Cart: h.Cart, Customer: h.Customer, CreatedAt: h.CreatedAt, CompletedAt: h.CompletedAt}
}

// person is the history of a customer, with the checkouts that it names. They stay encoded, so that a damaged one does not
// prevent an erasure.
type person struct {
	*privacy.CustomerHistory
	rows map[ID]Row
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
	return &person{privacy.NewCustomerHistory(customer, s.carts.Moment()), make(map[ID]Row)}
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
	own, err := listRows(ctx, Query{Customer: customer}, s.listPage)
	if err != nil {
		return err
	}
	guests, err := s.known(ctx, sortedGuests(a))
	if err != nil {
		return err
	}
	ofGuests, err := s.rowsOfCarts(ctx, guests)
	if err != nil {
		return err
	}
	ofGuests = slices.DeleteFunc(ofGuests, func(r Row) bool { return r.Customer == customer }) // attributed, and so among own
	for _, row := range slices.Concat(own, ofGuests) {
		facts := row.facts()
		facts.OnCustomerCart = row.Customer != customer && s.isOnCustomerCart(row)
		facts.RivalClaim, err = s.mayBeOfRivalClaim(ctx, row)
		if err != nil {
			return err
		}
		a.Checkouts = append(a.Checkouts, facts)
		p.rows[row.ID] = row
	}
	p.Add(a)
	return nil
}

func (s *Service) listPage(ctx context.Context, q Query) (rows []Row, err error) {
	err = s.callLedger(ctx, s.timeout, func(ctx context.Context) error {
		rows, err = s.ledger.List(ctx, q)
		return err
	})
	return rows, err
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

// rowsOf returns the checkouts that have an owner, oldest first.
func (p *person) rowsOf(owner privacy.Owner) (rows []Row) {
	for _, row := range p.rows {
		if p.OwnerOf(row.facts()) == owner {
			rows = append(rows, row)
		}
	}
	slices.SortFunc(rows, compareRows)
	return rows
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
	for _, row := range p.rowsOf(owner) {
		isErased := len(row.Personal) == 0
		if owner == privacy.Own || !isErased {
			ids.Checkouts = append(ids.Checkouts, rules.ID(row.ID))
		}
		if owner == privacy.Own {
			ids.Carts = append(ids.Carts, row.Cart) // it may be purged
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

package checkout

import (
	"context"
	"slices"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/internal/privacy"
)

// account is one of the customer ids that a person has had.
type account struct {
	customer string
	into     string          // the id through which this one was reached, or empty
	carts    []store.Listed  // from [Carts.CartsOf]; nil if the id is shared
	merges   []privacy.Merge // from and into this id, oldest first
}

// shared reports whether the id was also merged into another customer, as an anonymous id on a shared device can be.
func (a account) shared() bool {
	return a.into != "" && slices.ContainsFunc(a.merges, func(m privacy.Merge) bool { return m.From == a.customer && m.Into != a.into })
}

// covers reports whether the id's data from a given time is the person's. The data of a shared id follows its next merge.
func (a account) covers(created time.Time) bool {
	if !a.shared() {
		return true
	}
	next := slices.IndexFunc(a.merges, func(m privacy.Merge) bool { return m.From == a.customer && !m.At.Before(created) })
	return next >= 0 && a.merges[next].Into == a.into
}

func (a account) has(cart rules.ID) bool {
	return slices.ContainsFunc(a.carts, func(c store.Listed) bool { return c.ID == cart })
}

// formerIDs returns the ids that were merged directly into a, possibly with duplicates. Releases up to 0.3.0
// recorded a merge only in the carts.
func (a account) formerIDs() (ids []string) {
	for _, m := range a.merges {
		if m.Into == a.customer && a.covers(m.At) {
			ids = append(ids, m.From)
		}
	}
	for _, c := range a.carts {
		if owner, ok := rules.CustomerOf(c.State); ok && owner != a.customer {
			ids = append(ids, owner)
		}
	}
	return ids
}

// forEachAccount visits a customer and every id that was merged into it, directly or not. An account is visited after those
// that were merged into it, so an interrupted erasure keeps the links to the accounts that remain.
func (s *Service) forEachAccount(ctx context.Context, customer string, visit func(account) error) error {
	return s.walkAccounts(ctx, customer, s.carts.CartsOf, visit)
}

// walkAccounts is like forEachAccount, and gets the carts of each account from cartsOf.
func (s *Service) walkAccounts(
	ctx context.Context, customer string, cartsOf func(context.Context, string) ([]store.Listed, error), visit func(account) error,
) error {
	if err := rules.CheckCustomer(customer); err != nil {
		return err
	}
	if err := s.flushMerges(ctx); err != nil {
		return err
	}
	// Merges can form a cycle. A shared id is visited once for each id that leads to it.
	seen, followed := make(map[string]bool), make(map[[2]string]bool)
	var walk func(id, into string) error
	walk = func(id, into string) (err error) {
		link := [2]string{id, into}
		if seen[id] || followed[link] {
			return nil
		}
		followed[link] = true
		a := account{customer: id, into: into}
		err = s.callLedger(ctx, s.timeout, func(ctx context.Context) error {
			a.merges, err = s.ledger.Merges(ctx, id)
			return err
		})
		if err == nil && !a.shared() {
			seen[id] = true
			a.carts, err = cartsOf(ctx, id)
		}
		if err != nil {
			return err
		}
		for _, former := range a.formerIDs() {
			if err := walk(former, id); err != nil {
				return err
			}
		}
		return visit(a)
	}
	return walk(customer, "")
}

// ofAnotherPerson reports whether c belongs to a shared id among accounts, and went to someone else.
func ofAnotherPerson(c *Checkout, accounts []account) bool {
	owns := func(a account) bool { return a.customer == c.Customer }
	covers := func(a account) bool { return owns(a) && a.covers(c.CreatedAt) }
	return slices.ContainsFunc(accounts, owns) && !slices.ContainsFunc(accounts, covers)
}

// wentToAnotherPerson reports whether c is the cart of a shared id among accounts, and is no longer merged into one of theirs.
func wentToAnotherPerson(c store.Listed, accounts []account) bool {
	owner, _ := rules.CustomerOf(c.State)
	into, _ := rules.MergedInto(c.State)
	shared := slices.ContainsFunc(accounts, func(a account) bool { return a.customer == owner && a.shared() })
	return shared && !slices.ContainsFunc(accounts, func(a account) bool { return a.has(into) })
}

// eraseShare erases the checkouts that a shared account covers, and reports whether there were any.
func (s *Service) eraseShare(ctx context.Context, a account, options bool) (found bool, _ error) {
	checkouts, err := s.listAll(ctx, Query{Customer: a.customer})
	if err != nil {
		return false, err
	}
	checkouts = slices.DeleteFunc(checkouts, func(c *Checkout) bool { return !a.covers(c.CreatedAt) })
	for _, c := range checkouts {
		withOptions := options && c.closed(s.earliestNow())
		if _, err := s.EraseCheckout(ctx, c.ID, withOptions); err != nil {
			return false, err
		}
	}
	return len(checkouts) > 0, nil
}

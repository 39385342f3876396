package checkout

import (
	"context"
	"time"

	"cartd/cart"
	"cartd/cart/rules"
)

// Get returns a checkout to who has its cart, or the one that this was merged into.
func (s *Service) Get(ctx context.Context, id ID, a cart.Access) (_ *Checkout, err error) {
	defer s.counts.countOutcome(&err)
	c, err := s.get(ctx, id, a)
	if err != nil {
		return nil, err
	}
	if err := s.setSoldBy(ctx, c); err != nil {
		return nil, err
	}
	return c, nil
}

// findRivals sets SoldBy of the checkouts that can no longer be completed.
func (s *Service) setSoldBy(ctx context.Context, checkouts ...*Checkout) error {
	var undecided []Row
	for _, c := range checkouts {
		if !c.State.final() {
			undecided = append(undecided, c.Row())
		}
	}
	inspector, ok := s.ledger.(Inspector)
	if !ok || len(undecided) == 0 {
		return nil
	}
	return s.callLedger(ctx, s.timeout, func(ctx context.Context) error {
		soldBy, err := inspector.SoldBy(ctx, undecided)
		for _, c := range checkouts {
			c.SoldBy = soldBy[c.ID]
		}
		return err
	})
}

func (s *Service) get(ctx context.Context, id ID, a cart.Access) (*Checkout, error) {
	row, err := s.row(ctx, id, s.timeout)
	if err != nil {
		return nil, err
	}
	switch err := s.authorize(ctx, row.Head, a); {
	case hasReason(err, cart.NotFound, rules.CustomerErased):
		return nil, ErrNotFound
	case err != nil:
		return nil, err
	}
	return checkoutAt(row, s.now())
}

// admits refuses a caller whose checkout it is not. Back ends, and customers who opened it as such, need no cart for that.
func (s *Service) authorize(ctx context.Context, h Head, a cart.Access) error {
	switch {
	case a.Customer == "" && a.Trusted, a.Customer != "" && a.Customer == h.Customer:
		return nil
	case h.Customer != "", a.Customer == "" && a.Token == nil:
		return cart.ErrNotFound
	}
	_, rejection := s.carts.Inspect(ctx, h.Cart, a, nil)
	if a.Customer == "" || !hasReason(rejection, cart.NotFound) {
		return rejection
	}
	guest, err := s.carts.Inspect(ctx, h.Cart, trusted, nil)
	if err != nil {
		return err
	}
	if into, merged := rules.MergedInto(guest); merged {
		_, rejection = s.carts.Inspect(ctx, into, a, nil)
	}
	return rejection
}

func (s *Service) row(ctx context.Context, id ID, wait time.Duration) (row Row, err error) {
	err = s.callLedger(ctx, wait, func(ctx context.Context) error {
		row, err = s.ledger.Get(ctx, id)
		return err
	})
	return row, err
}

// lookUp reads a row after a commit whose outcome says that it had no answer, and reports whether it did.
func (s *Service) readAfterFailure(ctx context.Context, id ID, outcome error) (Row, bool) {
	if !hasReason(outcome, Unavailable) {
		return Row{}, false
	}
	row, err := s.row(ctx, id, s.timeout/4)
	return row, err == nil
}

// present returns the checkout of a row as it is at a time: it expires before the ledger says so.
func checkoutAt(row Row, now time.Time) (*Checkout, error) {
	if row.State == Open && !row.ExpiresAt.After(now) {
		row.State = Expired
	}
	c, err := row.Checkout()
	if err != nil {
		return nil, &cart.Error{Reason: Unavailable, Detail: "this node cannot decode the stored checkout; it is damaged or was written by a newer release", Err: err}
	}
	return c, nil
}

// defaultPage is how many checkouts a list has where no limit is given.
const defaultPage = 100

// List returns a page of anybody's checkouts, and where the next one begins: nil at the end.
func (s *Service) List(ctx context.Context, q Query) (page []*Checkout, next *Position, err error) {
	defer s.counts.countOutcome(&err)
	now := s.earliestNow()
	for more := q.State == Open || q.State == Expired; more; { // so that the filter agrees with what is shown
		if more, err = s.expire(ctx, now); err != nil {
			return nil, nil, err
		}
	}
	limit := q.Limit
	if limit <= 0 {
		limit = defaultPage
	}
	q.Limit = limit + 1
	var rows []Row
	err = s.callLedger(ctx, s.timeout, func(ctx context.Context) error {
		rows, err = s.ledger.List(ctx, q)
		return err
	})
	if err != nil {
		return nil, nil, err
	}
	if len(rows) > limit {
		last := rows[limit-1]
		rows, next = rows[:limit], &Position{Created: last.CreatedAt.UnixMilli(), ID: last.ID}
	}
	for _, row := range rows {
		c, err := checkoutAt(row, now)
		if err != nil {
			return nil, nil, err
		}
		page = append(page, c)
	}
	if err := s.setSoldBy(WithPriority(ctx, PriorityReport), page...); err != nil {
		return nil, nil, err
	}
	return page, next, nil
}

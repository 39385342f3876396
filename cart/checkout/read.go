package checkout

import (
	"context"
	"time"

	"cartd/cart"
	"cartd/cart/rules"
)

// Get returns a checkout, or [ErrNotFound] if it does not exist or the caller may not access it. A back end that acts
// for no customer may access every checkout. Otherwise, a customer's checkout is accessible only to that customer, and
// a guest's checkout requires access to its cart, or to the customer cart that its cart was merged into.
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

// setSoldBy sets SoldBy on each open or expired checkout that a competing sale prevents from completing. It does
// nothing if the ledger is not an [Inspector].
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
	case hasReason(err, rules.NotFound, rules.CustomerErased):
		return nil, ErrNotFound
	case err != nil:
		return nil, err
	}
	return checkoutAt(row, s.now())
}

// authorize returns an error unless the caller may access the checkout. A back end that acts for no customer always
// may. Otherwise, a checkout that records a customer is accessible only to that customer, and a guest's checkout is
// accessible to callers that may read its cart, and to the customer into whose cart it was merged. Only the check for a
// guest's checkout loads a cart.
func (s *Service) authorize(ctx context.Context, h Head, a cart.Access) error {
	switch {
	case a.Customer == "" && a.Trusted, a.Customer != "" && a.Customer == h.Customer:
		return nil
	case h.Customer != "", a.Customer == "" && a.Token == nil:
		return rules.ErrNotFound
	}
	_, rejection := s.carts.Inspect(ctx, h.Cart, a, nil)
	if a.Customer == "" || !hasReason(rejection, rules.NotFound) {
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

// readAfterFailure reads a checkout after a write failed with the reason Unavailable, to learn whether the write was
// committed. It reports false if outcome is any other result or if the read fails.
func (s *Service) readAfterFailure(ctx context.Context, id ID, outcome error) (Row, bool) {
	if !hasReason(outcome, Unavailable) {
		return Row{}, false
	}
	row, err := s.row(ctx, id, s.timeout/4)
	return row, err == nil
}

// checkoutAt decodes a row as of the given time. An open checkout that has reached its expiry time is reported as
// expired even if the ledger has not marked it yet.
func checkoutAt(row Row, now time.Time) (*Checkout, error) {
	if row.State == Open && !row.ExpiresAt.After(now) {
		row.State = Expired
	}
	c, err := row.Checkout()
	if err != nil {
		return nil, &rules.Error{Reason: Unavailable, Detail: "this node cannot decode the stored checkout; it is damaged or was written by a newer release", Err: err}
	}
	return c, nil
}

// defaultPage is the page size for a query without a limit.
const defaultPage = 100

// List returns one page of the checkouts that match q, and the position at which the next page starts, or nil after the
// last page. It does not check access. The default page size is 100.
func (s *Service) List(ctx context.Context, q Query) (page []*Checkout, next *Position, err error) {
	defer s.counts.countOutcome(&err)
	now := s.earliestNow()
	for more := q.State == Open || q.State == Expired; more; { // expire overdue checkouts first, so that the filter matches the reported states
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

package checkout

import (
	"cmp"
	"context"
	"iter"
	"slices"
	"time"

	"cartd/cart/privacy"
	"cartd/cart/rules"
)

// Query selects the checkouts that match all of its filters. A filter with the zero value imposes no restriction.
type Query struct {
	Cart     rules.ID
	Customer string
	State    State
	After    *Position
	Limit    int // must be at least 1 for [Reports.List]

	OrderID string
	// Email selects by email address, in any letter case or Unicode form. [Service.List] applies it, so a [Ledger] need not.
	Email string
	// CompletedFrom (inclusive) and CompletedBefore (exclusive) select sales by their completion time. If either is set,
	// the list is ordered by that time.
	CompletedFrom, CompletedBefore time.Time
	NewestFirst                    bool // reverses the order
	// PaymentState selects by the state of [Checkout.Payment]. Like Email, it is applied by [Service.List].
	PaymentState PaymentState
	// PaymentReference selects by the reference of any payment attempt. It is applied by [Service.List] too.
	PaymentReference string
}

// Position is a pagination cursor. Checkouts are listed by time, oldest first, and then by id.
type Position struct {
	Created int64 // Unix milliseconds of the creation, or of the completion if [Query.ByCompletion]
	ID      ID
}

// ByCompletion reports whether q filters and orders checkouts by their completion time.
func (q Query) ByCompletion() bool { return !q.CompletedFrom.IsZero() || !q.CompletedBefore.IsZero() }

func (q Query) position(h Head) Position {
	if q.ByCompletion() {
		return Position{h.CompletedAt.UnixMilli(), h.ID}
	}
	return Position{h.CreatedAt.UnixMilli(), h.ID}
}

// defaultPage is the page size for a query without a limit.
const defaultPage = 100

// searchRows is how many checkouts a page examines for the filters that a ledger need not apply.
const searchRows = 5000

// List returns one page of the checkouts that match q, and the position at which the next page starts, or nil after the
// last page. It does not check access. The default page size is 100, and a page ends early with the checkout that reaches
// [PageBytes]. With q.Email, q.PaymentState or q.PaymentReference, it also ends after searchRows, and can then be empty.
func (s *Service) List(ctx context.Context, q Query) (page []*Checkout, next *Position, err error) {
	defer s.counts.countOutcome(&err)
	now := s.earliestNow()
	// Expire overdue checkouts first, so that the filter matches the reported states.
	for more := q.State == Open || q.State == Expired; more; {
		more, err = s.expire(ctx, now)
		if err != nil {
			return nil, nil, err
		}
	}

	q.Limit = cmp.Or(max(q.Limit, 0), defaultPage)
	find := s.findPage
	if q.Email != "" || q.PaymentState != "" || q.PaymentReference != "" {
		find = s.findMatches
	}
	page, next, err = find(ctx, q, now)
	if err != nil {
		return nil, nil, err
	}
	if err := s.setSoldBy(WithPriority(ctx, PriorityReport), page...); err != nil {
		return nil, nil, err
	}
	return page, next, nil
}

// findPage returns a page of a query whose filters the ledger applies.
func (s *Service) findPage(ctx context.Context, q Query, now time.Time) ([]*Checkout, *Position, error) {
	rows, next, err := s.readPage(ctx, q, s.timeout, s.ledger.List)
	if err != nil {
		return nil, nil, err
	}
	page, err := checkoutsAt(rows, now)
	return page, next, err
}

// findMatches is like findPage, and also applies [Query.matches].
func (s *Service) findMatches(ctx context.Context, q Query, now time.Time) (page []*Checkout, _ *Position, err error) {
	limit, size := q.Limit, 0
	emails := privacy.SpellingsOf(q.Email)
	q.Limit++ // usually all rows match, and one more shows that a page follows
	for left := searchRows; left > 0; q.Limit = min(batchSize, left) {
		var rows []Row
		rows, q.After, err = s.readPage(ctx, q, s.timeout, s.ledger.List)
		if err != nil {
			return nil, nil, err
		}
		left -= len(rows)

		for _, row := range rows {
			c, err := checkoutAt(row, now)
			if err != nil {
				return nil, nil, err
			}
			if !q.matches(c, emails) {
				continue
			}
			if len(page) == limit || size >= PageBytes {
				return page, new(q.position(page[len(page)-1].Head)), nil
			}
			page = append(page, c)
			size += row.Size()
		}
		if q.After == nil {
			break
		}
	}
	return page, q.After, nil
}

// matches reports whether c passes the filters that a ledger need not apply. emails are the spellings of q.Email.
func (q Query) matches(c *Checkout, emails privacy.Spellings) bool {
	sameEmail := c.Email != nil && emails.Has(*c.Email)
	if q.Email != "" && !sameEmail {
		return false
	}
	if q.PaymentReference != "" && !c.hasReference(q.PaymentReference) {
		return false
	}
	samePaymentState := c.Payment != nil && c.Payment.State == q.PaymentState
	return q.PaymentState == "" || samePaymentState
}

// lister is [Reports.List], or a function like it.
type lister func(context.Context, Query) (rows []Row, more bool, err error)

// readPage returns a page from the ledger, and the position to continue after, which is nil at the end.
func (s *Service) readPage(ctx context.Context, q Query, wait time.Duration, list lister) (rows []Row, next *Position, err error) {
	var more bool
	err = s.callLedger(ctx, wait, func(ctx context.Context) error {
		rows, more, err = list(ctx, q)
		return err
	})
	if err != nil || !more {
		return rows, nil, err
	}
	return rows, new(q.position(rows[len(rows)-1].Head)), nil
}

// eachRow iterates over all pages from the ledger, and holds one at a time. It ends after an error.
func (s *Service) eachRow(ctx context.Context, q Query, wait time.Duration, list lister) iter.Seq2[Row, error] {
	return func(yield func(Row, error) bool) {
		q.Limit = cmp.Or(q.Limit, batchSize)
		for more := true; more; more = q.After != nil {
			rows, next, err := s.readPage(ctx, q, wait, list)
			if err != nil {
				yield(Row{}, err)
				return
			}
			for _, row := range rows {
				if !yield(row, nil) {
					return
				}
			}
			q.After = next
		}
	}
}

// rows iterates over all rows that the ledger lists for q.
func (s *Service) rows(ctx context.Context, q Query) iter.Seq2[Row, error] {
	return s.eachRow(ctx, q, s.timeout, s.ledger.List)
}

// rowsOfCarts iterates over all rows of the carts. Those of each cart come oldest first.
func (s *Service) rowsOfCarts(ctx context.Context, carts []rules.ID) iter.Seq2[Row, error] {
	return func(yield func(Row, error) bool) {
		for some := range slices.Chunk(carts, batchSize) {
			list := func(ctx context.Context, q Query) ([]Row, bool, error) { return s.ledger.OfCarts(ctx, some, q) }
			for row, err := range s.eachRow(ctx, Query{}, batchTimeout, list) {
				if !yield(row, err) || err != nil {
					return
				}
			}
		}
	}
}

// All iterates over the checkouts on all pages of [Service.List]. It ends after an error.
func (s *Service) All(ctx context.Context, q Query) iter.Seq2[*Checkout, error] {
	return func(yield func(*Checkout, error) bool) {
		for more := true; more; more = q.After != nil {
			page, next, err := s.List(ctx, q)
			if err != nil {
				yield(nil, err)
				return
			}
			for _, c := range page {
				if !yield(c, nil) {
					return
				}
			}
			q.After = next
		}
	}
}

func checkoutsAt(rows []Row, now time.Time) (all []*Checkout, _ error) {
	for _, row := range rows {
		c, err := checkoutAt(row, now)
		if err != nil {
			return nil, err
		}
		all = append(all, c)
	}
	return all, nil
}

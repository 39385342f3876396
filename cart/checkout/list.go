package checkout

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"cartd/cart/rules"
)

// Query selects the checkouts that match all of its filters. A filter with the zero value imposes no restriction.
type Query struct {
	Cart     rules.ID
	Customer string
	State    State
	After    *Position
	Limit    int // must be at least 1 for [Ledger.List]

	OrderID string
	// Email selects by email address, ignoring case. [Service.List] applies it, so a [Ledger] need not.
	Email string
	// CompletedFrom (inclusive) and CompletedBefore (exclusive) select sales by their completion time. If either is set,
	// the list is ordered by that time.
	CompletedFrom, CompletedBefore time.Time
	NewestFirst                    bool // reverses the order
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

func (q Query) compare(a, b Position) int {
	if q.NewestFirst {
		a, b = b, a
	}
	return cmp.Or(cmp.Compare(a.Created, b.Created), bytes.Compare(a.ID[:], b.ID[:]))
}

// honoredBy reports whether rows have the order id, completion times and order that q asks for. A [Ledger] that was
// written for an earlier release ignores these fields.
func (q Query) honoredBy(rows []Row) bool {
	if slices.ContainsFunc(rows, q.excludes) {
		return false
	}
	defaultOrder := !q.NewestFirst && !q.ByCompletion()
	return defaultOrder || slices.IsSortedFunc(rows, func(a, b Row) int { return q.compare(q.position(a.Head), q.position(b.Head)) })
}

// excludes reports whether r lacks the order id or the completion time that q asks for.
func (q Query) excludes(r Row) bool {
	if q.OrderID != "" && q.OrderID != r.OrderID {
		return true
	}
	if !q.ByCompletion() {
		return false
	}
	tooLate := !q.CompletedBefore.IsZero() && !r.CompletedAt.Before(q.CompletedBefore)
	return r.State != Completed || r.CompletedAt.Before(q.CompletedFrom) || tooLate
}

var errQueryIgnored = &rules.Error{Reason: Unavailable, Detail: "the ledger does not support this filter or order"}

// defaultPage is the page size for a query without a limit.
const defaultPage = 100

// List returns one page of the checkouts that match q, and the position at which the next page starts, or nil after the
// last page. It does not check access. The default page size is 100. With q.Email, any page can be short or empty.
func (s *Service) List(ctx context.Context, q Query) (page []*Checkout, next *Position, err error) {
	defer s.counts.countOutcome(&err)
	if q.Email != "" {
		return s.searchEmail(ctx, q)
	}
	return s.list(ctx, q)
}

// listAll returns all pages of a list.
func (s *Service) listAll(ctx context.Context, q Query) (all []*Checkout, err error) {
	for more := true; more; more = q.After != nil {
		var page []*Checkout
		page, q.After, err = s.List(ctx, q)
		if err != nil {
			return nil, err
		}
		all = append(all, page...)
	}
	return all, nil
}

// One page of a search by email examines up to searchBatches times searchBatch checkouts.
const searchBatches, searchBatch = 10, 500

// searchEmail returns one page of a search by email. The ledger has no index of addresses, because older releases would
// neither fill it nor erase from it.
func (s *Service) searchEmail(ctx context.Context, q Query) (page []*Checkout, _ *Position, err error) {
	limit := cmp.Or(max(q.Limit, 0), defaultPage)
	q.Limit = searchBatch
	for range searchBatches {
		var batch []*Checkout
		batch, q.After, err = s.list(ctx, q)
		if err != nil {
			return nil, nil, err
		}
		for _, c := range batch {
			if c.Email == nil || !strings.EqualFold(*c.Email, q.Email) {
				continue
			}
			if len(page) == limit {
				return page, new(q.position(page[limit-1].Head)), nil
			}
			page = append(page, c)
		}
		if q.After == nil {
			break
		}
	}
	return page, q.After, nil
}

func (s *Service) list(ctx context.Context, q Query) (page []*Checkout, next *Position, err error) {
	now := s.earliestNow()
	// Expire overdue checkouts first, so that the filter matches the reported states.
	for more := q.State == Open || q.State == Expired; more; {
		more, err = s.expire(ctx, now)
		if err != nil {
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
	if !q.honoredBy(rows) {
		return nil, nil, errQueryIgnored
	}
	if len(rows) > limit {
		rows, next = rows[:limit], new(q.position(rows[limit-1].Head))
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

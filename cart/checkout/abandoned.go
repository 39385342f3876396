package checkout

import (
	"context"
	"time"

	"cartd/cart"
	"cartd/cart/rules"
)

// storedAfter is when a write is taken to be in the store. Carts that were written since are searched again.
const storedAfter = 5 * time.Minute

// searchAbandoned goes through the carts that have become idle since the region's last search, however long ago that was. The ledger
// takes each once, whichever nodes and regions find it.
func (s *Service) searchAbandoned(ctx context.Context) error {
	if err := s.selling(); err != nil { // two ledgers would both tell of it
		return err
	}
	now := s.surelyNow()
	q := cart.Search{Stage: cart.StageActive, UpdatedBefore: now.Add(-s.abandonedAfter), Local: true}
	err := s.ask(ctx, answerWait, func(ctx context.Context) error {
		through, err := s.ledger.Searched(ctx, s.region)
		if !through.IsZero() {
			q.UpdatedAfter = through.Add(-time.Millisecond)
		}
		return err
	})
	for more := q.UpdatedAfter.Before(q.UpdatedBefore); more && err == nil; more = q.Cursor != "" {
		q.Cursor, err = s.searchPage(ctx, q, now)
	}
	return err
}

func (s *Service) searchPage(ctx context.Context, q cart.Search, now time.Time) (next string, err error) {
	listing, cancel := s.scheduler.WithTimeout(ctx, batchWait)
	defer cancel()
	page, err := s.carts.List(listing, q)
	if err != nil || len(page.Carts) == 0 {
		return page.Next, err
	}
	search := Search{Region: s.region, Through: q.UpdatedBefore, Now: now}
	if page.Next != "" {
		search.Through = page.Carts[len(page.Carts)-1].State.Lifetime.Updated.Time()
	}
	if stored := now.Add(-storedAfter); stored.Before(search.Through) {
		search.Through = stored
	}
	for _, found := range page.Carts {
		if v := s.abandoned(ctx, found, q.UpdatedBefore); v != nil {
			customer, _ := v.Customer()
			search.Found = append(search.Found, AbandonedCart{Cart: v.ID, Customer: customer, UpdatedAt: v.UpdatedAt(), Body: s.cartJSON(v)})
		}
	}
	return page.Next, s.ask(ctx, batchWait, func(ctx context.Context) error {
		n, err := s.ledger.Abandon(ctx, search)
		if err == nil {
			s.counts.abandoned.Add(int64(n))
		}
		return err
	})
}

// abandoned returns the view of a cart that has lines, somebody to remind of them, and no write since a time; or else nil.
func (s *Service) abandoned(ctx context.Context, stored cart.Found, since time.Time) *cart.View {
	var v cart.View
	qualifies := func(state *cart.State) bool {
		v.Read(stored.ID, state, s.carts.Limits())
		_, email := v.Email()
		_, customer := v.Customer()
		return len(v.Lines) > 0 && (email || customer) && v.UpdatedAt().Before(since)
	}
	if !qualifies(stored.State) {
		return nil
	}
	// The store may lack the last seconds. Where nothing newer can be read, it has to do.
	state, err := s.carts.Read(ctx, stored.ID, trusted, nil)
	if err == nil && !qualifies(state) || refused(err, cart.NotFound, cart.Expired, rules.Merged, rules.CustomerErased) {
		return nil
	}
	return &v
}

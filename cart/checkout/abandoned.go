package checkout

import (
	"context"
	"slices"
	"time"

	"cartd/cart"
	"cartd/cart/rules"
)

// storedAfter is how long after a write the store is assumed to have it. The search for abandoned carts never advances
// its progress past that long ago, so it revisits carts written more recently.
const storedAfter = 5 * time.Minute

// abandonedSearch is this node's progress in the search for abandoned carts. Only searchAbandoned uses it.
//
// An idle cart with an open checkout is deferred until that checkout ends. The progress in the ledger stays before the oldest
// deferred cart, so that a restart finds it again.
type abandonedSearch struct {
	through  time.Time // all carts last written before this time were reported, skipped or deferred
	deferred []idleCart
}

// idleCart is a cart that has had no write for [Options.AbandonedAfter] and may be reported as abandoned.
type idleCart struct {
	id      rules.ID
	updated time.Time
	sources []rules.ID // the cart itself, and its merged guest carts that may have a checkout

	state *rules.State // nil while the cart is deferred
}

// searchAbandoned examines the carts that have become idle since the region's last search, however long ago that was.
// It records as abandoned those that have lines and either an email address or a customer. A cart that still shows sold
// entries is cleared instead. A cart with an open checkout is deferred until that checkout ends. The ledger records
// each cart once per idle period, even if several nodes or regions find it.
func (s *Service) searchAbandoned(ctx context.Context) error {
	if err := s.checkGate(); err != nil { // two separate ledgers would each report the cart
		return err
	}
	now := s.earliestNow()
	q := cart.Search{Stage: cart.StageActive, UpdatedBefore: now.Add(-s.abandonedAfter), Local: true}
	err := s.callLedger(ctx, s.timeout, func(ctx context.Context) error {
		through, err := s.ledger.Searched(ctx, s.region)
		if through.After(s.search.through) || len(s.search.deferred) == 0 {
			s.search.through = through
		}
		return err
	})
	if err != nil {
		return err
	}
	if !s.search.through.IsZero() {
		q.UpdatedAfter = s.search.through.Add(-time.Millisecond)
	}
	err = s.resumeDeferred(ctx, q.UpdatedBefore, now)
	for more := q.UpdatedAfter.Before(q.UpdatedBefore); more && err == nil; more = q.Cursor != "" {
		q.Cursor, err = s.searchPage(ctx, q, now)
	}
	return err
}

func (s *Service) searchPage(ctx context.Context, q cart.Search, now time.Time) (next string, err error) {
	listing, cancel := s.scheduler.WithTimeout(ctx, batchTimeout)
	defer cancel()
	page, err := s.carts.List(listing, q)
	if err != nil || len(page.Carts) == 0 {
		return page.Next, err
	}
	through := q.UpdatedBefore
	if page.Next != "" {
		through = page.Carts[len(page.Carts)-1].State.Lifetime.Updated.Time()
	}
	if stored := now.Add(-storedAfter); stored.Before(through) {
		through = stored
	}
	var idle []idleCart
	for _, found := range page.Carts {
		if !s.qualifies(found.ID, found.State, q.UpdatedBefore) {
			continue
		}
		// The store may be missing the last few seconds of writes. Use its state only if no newer one can be read.
		state, err := s.carts.Read(ctx, found.ID, trusted, nil)
		if err != nil {
			state = found.State
		}
		if !isGone(err) && s.qualifies(found.ID, state, q.UpdatedBefore) {
			idle = append(idle, s.idleCart(found.ID, state, now))
		}
	}
	paying, idle, err := s.splitPaying(ctx, idle, now)
	if err != nil {
		return "", err
	}
	s.search.postpone(paying)
	return page.Next, s.report(ctx, idle, through, now)
}

// resumeDeferred rechecks the carts whose report was deferred because they had an open checkout. If a cart no longer
// has one, it is reported as abandoned, provided that it still qualifies with before as the cutoff for its last write.
func (s *Service) resumeDeferred(ctx context.Context, before, now time.Time) error {
	for some := range slices.Chunk(slices.Clone(s.search.deferred), batchSize) {
		_, ended, err := s.splitPaying(ctx, some, now)
		if err != nil {
			return err
		}
		var idle []idleCart
		for _, c := range ended {
			state, err := s.carts.Read(ctx, c.id, trusted, nil)
			if err != nil && !isGone(err) {
				continue // it stays deferred
			}
			s.search.remove(c.id)
			if err == nil && s.qualifies(c.id, state, before) {
				idle = append(idle, s.idleCart(c.id, state, now))
			}
		}
		if len(ended) == 0 {
			continue
		}
		if err := s.report(ctx, idle, s.search.through, now); err != nil {
			s.search.postpone(idle)
			return err
		}
	}
	return nil
}

func isGone(err error) bool {
	return hasReason(err, rules.NotFound, rules.Expired, rules.Merged, rules.CustomerErased)
}

func (s *Service) view(id rules.ID, state *rules.State) *rules.View {
	v := new(rules.View)
	v.Read(id, state, s.carts.Limits())
	return v
}

// qualifies reports whether a cart may be reported as abandoned: it has lines, has an email address or a customer, and
// was last written before the given time.
func (s *Service) qualifies(id rules.ID, state *rules.State, before time.Time) bool {
	v := s.view(id, state)
	_, email := v.Email()
	_, customer := v.Customer()
	contactable := email || customer
	return len(v.Lines) > 0 && contactable && v.UpdatedAt().Before(before)
}

func (s *Service) idleCart(id rules.ID, state *rules.State, now time.Time) idleCart {
	return idleCart{id: id, updated: state.Lifetime.Updated.Time(), sources: s.sources(id, state, now), state: state}
}

// splitPaying separates the carts that have an open checkout, their own or a merged guest cart's, from the others.
func (s *Service) splitPaying(ctx context.Context, carts []idleCart, now time.Time) (paying, others []idleCart, err error) {
	if len(carts) == 0 {
		return nil, carts, nil
	}
	var ids, open []rules.ID
	for _, c := range carts {
		ids = append(ids, c.sources...)
	}
	err = s.callLedger(ctx, batchTimeout, func(ctx context.Context) (err error) {
		open, err = s.ledger.BeingPaid(ctx, ids, now)
		return err
	})
	for _, c := range carts {
		if slices.ContainsFunc(c.sources, func(id rules.ID) bool { return slices.Contains(open, id) }) {
			paying = append(paying, c)
		} else {
			others = append(others, c)
		}
	}
	return paying, others, err
}

func (a *abandonedSearch) postpone(carts []idleCart) {
	for _, c := range carts {
		a.remove(c.id)
		c.state = nil
		a.deferred = append(a.deferred, c)
	}
}

func (a *abandonedSearch) remove(id rules.ID) {
	a.deferred = slices.DeleteFunc(a.deferred, func(c idleCart) bool { return c.id == id })
}

// report records carts as abandoned in the ledger, except those that still show sold entries, which it clears instead.
// It advances this node's search to through. The progress saved in the ledger stops at the oldest deferred cart.
func (s *Service) report(ctx context.Context, carts []idleCart, through, now time.Time) error {
	carts, err := s.clearSold(ctx, carts, now)
	if err != nil {
		return err
	}
	search := Search{Region: s.region, Through: through, Now: now}
	for _, c := range s.search.deferred {
		if c.updated.Before(search.Through) {
			search.Through = c.updated
		}
	}
	for _, c := range carts {
		v := s.view(c.id, c.state)
		customer, _ := v.Customer()
		search.Found = append(search.Found, AbandonedCart{Cart: c.id, Customer: customer, UpdatedAt: v.UpdatedAt(), Body: s.cartJSON(v)})
	}
	return s.callLedger(ctx, batchTimeout, func(ctx context.Context) error {
		n, err := s.ledger.Abandon(ctx, search)
		if err == nil {
			s.counts.abandoned.Add(int64(n))
			s.search.through = through
		}
		return err
	})
}

// clearSold removes already sold entries from the carts that still show them, as carts restored from a backup can. It
// returns the carts that had none. The removal is a write, so a cart with further lines is reported as abandoned when
// it is idle again.
func (s *Service) clearSold(ctx context.Context, carts []idleCart, now time.Time) (unsold []idleCart, err error) {
	if len(carts) == 0 {
		return nil, nil
	}
	keys := make([][]Key, len(carts))
	for i, c := range carts {
		keys[i] = rules.SaleKeys(c.state)
	}
	var found Findings
	err = s.callLedger(ctx, batchTimeout, func(ctx context.Context) (err error) {
		found, err = s.ledger.Survey(ctx, Inquiry{Keys: slices.Concat(keys...), Now: now})
		return err
	})
	if err != nil {
		return nil, err
	}
	salesByKey := make(map[Key]*Checkout)
	for _, row := range found.Sales {
		sale, err := checkoutAt(row, now)
		if err != nil {
			return nil, err
		}
		for _, key := range sale.claim.Keys {
			salesByKey[key] = sale
		}
	}
	for i, c := range carts {
		var cleared []*Checkout
		for _, key := range keys[i] {
			if sale := salesByKey[key]; sale != nil && !slices.Contains(cleared, sale) {
				if _, err := s.carts.ClearSale(ctx, c.id, sale.claim); err != nil {
					return nil, err
				}
				cleared = append(cleared, sale)
			}
		}
		if len(cleared) == 0 {
			unsold = append(unsold, c)
		}
	}
	return unsold, nil
}

package checkout

import (
	"context"
	"slices"
	"time"

	"cartd/cart"
	"cartd/cart/rules"
)

// Carts never wait for the ledger, so it may lack something that erasures need. The store has that, and every node goes through
// its store soon after a start and a few times a day.

const (
	reviewSoon  = 10 * time.Second // after a start, when peers have saved what they held; and after a failure
	reviewEvery = 6 * time.Hour
	reviewPause = 50 * time.Millisecond // between pages
)

// reviewing returns a chore that goes through pages, from the zero position until it is back there, and then rests. After an error
// it goes on where it was.
func reviewJob[P comparable](s *Service, name string, page func(context.Context, P) (P, error)) job {
	var start, at P
	return job{name, reviewSoon, func(ctx context.Context) error {
		for more := true; more && s.sleep(ctx, reviewPause); more = at != start {
			bounded, cancel := s.scheduler.WithTimeout(ctx, time.Minute)
			next, err := page(bounded, at)
			if cancel(); err != nil {
				return err
			}
			at = next
		}
		s.sleep(ctx, reviewEvery)
		return nil
	}}
}

// reviewErased makes up for erasures that a node did not get to tell the ledger of.
func (s *Service) reviewErased(ctx context.Context, after cart.ID) (next cart.ID, err error) {
	ids, next, err := s.carts.StoredErasures(ctx, after)
	if err == nil {
		ids, err = s.known(ctx, ids)
	}
	if err != nil || len(ids) == 0 {
		return next, err
	}
	return next, s.callLedger(ctx, batchTimeout, func(ctx context.Context) error { return s.ledger.Erase(ctx, "", ids, s.now()) })
}

// reviewExpired tells the ledger which guests a customer was, before the only cart that knows it is deleted.
func (s *Service) reviewExpired(ctx context.Context, after *cart.Position) (*cart.Position, error) {
	carts, next, err := s.carts.ExpiredCustomers(ctx, after)
	if err != nil {
		return nil, err
	}
	known, err := s.known(ctx, guestsAmong(carts))
	if err != nil {
		return nil, err
	}
	for _, c := range carts {
		guests := slices.DeleteFunc(rules.Guests(c.State, time.Time{}), func(id cart.ID) bool { return !slices.Contains(known, id) })
		if len(guests) == 0 {
			continue
		}
		customer, _ := rules.CustomerOf(c.State)
		if err := s.callLedger(ctx, batchTimeout, func(ctx context.Context) error { return s.ledger.Attribute(ctx, customer, guests) }); err != nil {
			return nil, err
		}
	}
	return next, nil
}

// known is [Ledger.Known] for any number of carts.
func (s *Service) known(ctx context.Context, carts []cart.ID) (all []cart.ID, err error) {
	for some := range slices.Chunk(carts, batchSize) {
		err := s.callLedger(ctx, s.timeout, func(ctx context.Context) error {
			found, err := s.ledger.Known(ctx, some)
			all = append(all, found...)
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}

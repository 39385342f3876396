package checkout

import (
	"context"
	"slices"
	"sync"

	"cartd/cart"
)

// maxErasures is how many erased carts may wait for the ledger.
const maxErasures = 100_000

// Erase is [cart.Service.Erase], and has [Service.Run] take an erased cart out of the ledger too. It never waits for the ledger.
// What a crash has left there goes with the next review, or when a back end repeats the request, although that finds no cart.
func (s *Service) Erase(ctx context.Context, q *cart.Request) (cart.Reached, error) {
	reached, err := s.carts.Erase(ctx, q)
	if err == nil || hasReason(err, cart.NotDurable) || q.Access.Trusted && hasReason(err, cart.NotFound) {
		switch erased, unknown := s.carts.Erased(ctx, q.Cart); { // a customer's is only emptied
		case unknown != nil:
			s.warnNotErased(q.Cart, unknown.Error())
		case erased && !s.erasures.add(q.Cart):
			s.warnNotErased(q.Cart, "the erasure queue is full")
		}
	}
	return reached, err
}

func (s *Service) warnNotErased(id cart.ID, reason string) {
	s.log.Warn("a deleted cart's personal data was not erased from the ledger; repeat the DELETE with an API key", "cart", id.String(), "reason", reason)
}

// tellErasures tells the ledger of the erasures that wait. After an error the rest goes on waiting.
func (s *Service) flushErasures(ctx context.Context) error {
	for ids := range slices.Chunk(s.erasures.waiting(), batchSize) {
		if err := s.callLedger(ctx, batchTimeout, func(ctx context.Context) error { return s.ledger.Erase(ctx, "", ids, s.now()) }); err != nil {
			return err
		}
		s.erasures.drop(len(ids))
	}
	return nil
}

// tellLastErasures is the last try of a node that stops.
func (s *Service) flushErasuresAtStop(ctx context.Context) {
	ctx, cancel := s.scheduler.WithTimeout(context.WithoutCancel(ctx), s.timeout)
	defer cancel()
	if s.flushErasures(ctx) != nil {
		for _, id := range s.erasures.waiting() {
			s.warnNotErased(id, "the ledger was unavailable at shutdown")
		}
	}
}

// erasures are the erased carts that the ledger is yet to be told of, the oldest first.
type erasures struct {
	mu  sync.Mutex
	ids []cart.ID
}

// add reports whether there was room.
func (e *erasures) add(id cart.ID) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	if len(e.ids) == maxErasures {
		return false
	}
	e.ids = append(e.ids, id)
	return true
}

func (e *erasures) waiting() []cart.ID {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.ids
}

func (e *erasures) drop(n int) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.ids = e.ids[n:]
}

package checkout

import (
	"context"
	"slices"
	"sync"
	"time"

	"cartd/cart"
	"cartd/cart/rules"
	"cartd/cart/store"
)

// maxErasures is the capacity of the queue of carts waiting to be erased from the ledger.
const maxErasures = 100_000

// Erasure is the effect that a request to erase had on personal data.
type Erasure string

// The effects of a request to erase.
const (
	Erased       Erasure = "erased"
	NothingFound Erasure = "nothing-found"
	Queued       Erasure = "queued" // the ledger's data is erased in the background
)

// Erase is like [cart.Service.Erase], but also queues an erased cart so that [Service.Run] removes its personal data
// from the ledger. A customer cart is only emptied, and is not queued. If a crash loses the queue, the ledger's data is
// erased through the store's durable queue or its next review, or when a back end repeats the request, even though that
// request reports the cart as not found.
//
// If the caller is a shopper, the ledgers of package sqlledger keep the data while a checkout of the cart has a pending
// payment or an undelivered checkout.completed event.
//
// Erase waits for the ledger only if a back end names a cart that has been purged, or never existed.
func (s *Service) Erase(ctx context.Context, q *cart.Request) (store.Reached, error) {
	reached, _, err := s.EraseAndReport(ctx, q)
	return reached, err
}

// EraseAndReport is like [Service.Erase], but also returns the effect on the cart's checkouts. That is valid even with
// an error, and empty if there was none or it is unknown.
func (s *Service) EraseAndReport(ctx context.Context, q *cart.Request) (store.Reached, Erasure, error) {
	reached, err := s.carts.Erase(ctx, q)
	missing := q.Access.Trusted && hasReason(err, rules.NotFound)
	accepted := err == nil || hasReason(err, rules.NotDurable)
	if !accepted && !missing {
		return reached, "", err
	}
	_, canEraseCheckouts := s.ledger.(SelectiveEraser)
	mayBePurged := missing && q.Access.Customer == "" && q.Cart != (rules.ID{}) // the zero id would match all carts
	switch erased, unknown := s.carts.Erased(ctx, q.Cart); {                    // a customer cart is only emptied, not erased
	case unknown != nil:
		s.warnNotErased(q.Cart, unknown.Error())
	case erased && q.Access.Trusted:
		return reached, s.enqueue(&s.erasures, q.Cart), err
	case erased:
		return reached, s.enqueue(&s.deletions, q.Cart), err
	case mayBePurged && canEraseCheckouts:
		found, failure := s.erasePurged(ctx, q.Cart)
		switch {
		case failure != nil:
			return reached, s.enqueue(&s.purgedErasures, q.Cart), err
		case found:
			return reached, Erased, err
		}
		return reached, NothingFound, err
	}
	return reached, "", err
}

func (s *Service) enqueue(queue *erasures, id rules.ID) Erasure {
	if !queue.add(id) {
		s.warnNotErased(id, "the erasure queue is full")
		return ""
	}
	return Queued
}

func (s *Service) warnNotErased(id rules.ID, reason string) {
	s.log.Warn("a deleted cart's personal data was not erased from the ledger; repeat the DELETE with an API key",
		"cart", id.String(), "reason", reason)
}

// flushErasures sends the queued erasures to the ledger. After an error, the unsent ones stay queued.
func (s *Service) flushErasures(ctx context.Context) error {
	for ids := range slices.Chunk(s.erasures.waiting(), batchSize) {
		if err := s.callLedger(ctx, batchTimeout, func(ctx context.Context) error { return s.ledger.Erase(ctx, "", ids, s.now()) }); err != nil {
			return err
		}
		s.erasures.drop(len(ids))
	}
	for ids := range slices.Chunk(s.deletions.waiting(), batchSize) {
		if _, err := s.eraseDeleted(ctx, ids); err != nil {
			return err
		}
		s.deletions.drop(len(ids))
	}
	for _, id := range s.purgedErasures.waiting() {
		if _, err := s.erasePurged(ctx, id); err != nil {
			return err
		}
		s.purgedErasures.drop(1)
	}
	return nil
}

// deferringEraser is an optional interface of a [Ledger]. Without it, a shopper who deletes a cart can remove the address
// from an order that the shop has not received yet.
type deferringEraser interface {
	// EraseDeleted is like [Ledger.Erase] without a customer, but defers the erasure of a guest cart while one of its
	// checkouts has a pending payment or an undelivered checkout.completed event. It returns those carts. A later call
	// completes their erasure, as does [Ledger.Purge].
	EraseDeleted(ctx context.Context, carts []rules.ID, now time.Time) (deferred []rules.ID, err error)
}

// eraseDeleted erases carts that a shopper may have deleted from the ledger, and returns those whose erasure is deferred.
// Background jobs use it for all erased carts, because a tombstone does not record who erased the cart.
func (s *Service) eraseDeleted(ctx context.Context, ids []rules.ID) (deferred []rules.ID, err error) {
	err = s.callLedger(ctx, batchTimeout, func(ctx context.Context) error {
		l, ok := s.ledger.(deferringEraser)
		if !ok {
			return s.ledger.Erase(ctx, "", ids, s.now())
		}
		deferred, err = l.EraseDeleted(ctx, ids, s.earliestNow())
		return err
	})
	return deferred, err
}

// flushErasuresAtStop makes a final attempt to send the queued erasures to the ledger when the node stops, even if ctx
// is canceled. It logs a warning for each cart that remains queued.
func (s *Service) flushErasuresAtStop(ctx context.Context) {
	ctx, cancel := s.scheduler.WithTimeout(context.WithoutCancel(ctx), s.timeout)
	defer cancel()
	if s.flushErasures(ctx) != nil {
		for _, id := range slices.Concat(s.erasures.waiting(), s.deletions.waiting(), s.purgedErasures.waiting()) {
			s.warnNotErased(id, "the ledger was unavailable at shutdown")
		}
	}
}

// erasures is the queue of erased carts that the ledger has not erased yet, oldest first.
type erasures struct {
	mu  sync.Mutex
	ids []rules.ID
}

// add queues a cart. It reports false if the queue is full.
func (e *erasures) add(id rules.ID) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	if len(e.ids) == maxErasures {
		return false
	}
	e.ids = append(e.ids, id)
	return true
}

func (e *erasures) waiting() []rules.ID {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.ids
}

func (e *erasures) drop(n int) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.ids = e.ids[n:]
}

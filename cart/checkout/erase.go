package checkout

import (
	"context"
	"errors"
	"slices"

	"cartd/cart"
	"cartd/cart/privacy"
	"cartd/cart/rules"
	"cartd/cart/store"
)

// Erasure is the effect that a request to erase had on personal data.
type Erasure string

// The effects of a request to erase.
const (
	Erased       Erasure = "erased"
	NothingFound Erasure = "nothing-found"
	Queued       Erasure = "queued" // the ledger's data is erased in the background
)

// Erase is like [cart.Service.Erase], but also queues an erased cart so that [Service.Run] removes its personal data
// from the ledger. A customer cart is only emptied, and is not queued. If a crash loses the queue (see [Options.QueueDir]), the
// ledger's data is erased through the store's durable queue or its next review, or when a back end repeats the request, even
// though that request reports the cart as not found.
//
// The ledger keeps the data while a checkout of the cart is open, or has a pending payment or an undelivered
// checkout.completed event.
//
// Erase waits for the ledger only if a back end names a cart that has been purged, or never existed.
//
// It returns the effect on the cart's checkouts. That is valid even with an error, and empty if there was none or it is unknown.
func (s *Service) Erase(ctx context.Context, q *cart.Request) (store.Reached, Erasure, error) {
	reached, err := s.carts.Erase(ctx, q)
	missing := q.Access.Trusted && hasReason(err, rules.NotFound)
	accepted := err == nil || hasReason(err, rules.NotDurable)
	if !accepted && !missing {
		return reached, "", err
	}
	mayBePurged := missing && q.Access.Customer == "" && q.Cart != (rules.ID{}) // the zero id would match all carts
	switch erased, unknown := s.carts.Erased(ctx, q.Cart); {                    // a customer cart is only emptied, not erased
	case unknown != nil:
		s.warnNotErased(q.Cart, unknown.Error())
	case erased && q.Access.Trusted:
		return reached, s.enqueue(&s.savedDeletions, q.Cart), err
	case erased:
		return reached, s.enqueue(&s.deletions, q.Cart), err
	case mayBePurged:
		effect, failure := s.erasePurged(ctx, q.Cart)
		if failure != nil {
			effect = s.enqueue(&s.purgedErasures, q.Cart)
		}
		return reached, effect, err
	}
	return reached, "", err
}

func (s *Service) enqueue(queue *retryQueue[rules.ID], id rules.ID) Erasure {
	err := queue.add(id)
	if errors.Is(err, errQueueFull) {
		s.warnNotErased(id, "the erasure queue is full")
		return ""
	}
	s.logUnsaved(err)
	return Queued
}

func (s *Service) warnNotErased(id rules.ID, reason string) {
	s.log.Warn("a deleted cart's personal data was not erased from the ledger; repeat the DELETE with an API key",
		"cart", id.String(), "reason", reason)
}

// flushErasures sends the queued erasures and merges to the ledger. After an error, the unsent ones stay queued.
func (s *Service) flushErasures(ctx context.Context) error {
	defer func() { s.logUnsaved(errors.Join(s.erasures.trim(), s.savedDeletions.trim(), s.purgedErasures.trim())) }()
	for ids := range slices.Chunk(s.erasures.waiting(), batchSize) {
		if err := s.callLedger(ctx, batchTimeout, func(ctx context.Context) error { return s.ledger.Erase(ctx, "", ids, s.now()) }); err != nil {
			return err
		}
		s.erasures.drop(ids...)
	}
	for _, queue := range []*retryQueue[rules.ID]{&s.savedDeletions, &s.deletions} {
		for ids := range slices.Chunk(queue.waiting(), batchSize) {
			if _, err := s.eraseDeleted(ctx, ids); err != nil {
				return err
			}
			queue.drop(ids...)
		}
	}
	for _, id := range s.purgedErasures.waiting() {
		if _, err := s.erasePurged(ctx, id); err != nil {
			return err
		}
		s.purgedErasures.drop(id)
	}
	return s.flushMerges(ctx)
}

// eraseDeleted erases deleted carts from the ledger, and returns those whose erasure is deferred.
func (s *Service) eraseDeleted(ctx context.Context, ids []rules.ID) (deferred []rules.ID, err error) {
	err = s.callLedger(ctx, batchTimeout, func(ctx context.Context) error {
		deferred, err = s.ledger.EraseDeleted(ctx, ids, s.earliestNow())
		return err
	})
	return deferred, err
}

// flushErasuresAtStop makes a final attempt to send the queued erasures to the ledger when the node stops, even if ctx
// is canceled. It logs a warning for each cart that is only queued in memory.
func (s *Service) flushErasuresAtStop(ctx context.Context) {
	ctx, cancel := s.scheduler.WithTimeout(context.WithoutCancel(ctx), s.timeout)
	defer cancel()
	if s.flushErasures(ctx) != nil {
		for _, id := range slices.Concat(s.savedDeletions.unsaved(), s.deletions.unsaved(), s.purgedErasures.unsaved()) {
			s.warnNotErased(id, "the ledger was unavailable at shutdown")
		}
		if len(s.merges.unsaved()) > 0 {
			s.warnNotRecorded("the ledger was unavailable at shutdown")
		}
	}
}

// markerOf returns the erasure marker of c's cart, and false if that is a guest cart.
func (s *Service) markerOf(c *Checkout) (rules.ID, bool) {
	if c.Customer == "" {
		return rules.ID{}, false
	}
	return s.carts.ErasureMarker(c.Customer, c.Currency, c.Cart)
}

var errNotClosed = &rules.Error{
	Reason: rules.Invalid, Pointer: "/erase_options",
	Detail: "the checkout has a pending payment, and its order would need the options; nothing was erased, so wait until that payment ends",
}

// ErasedCheckout is the result of erasing one checkout.
type ErasedCheckout struct {
	Remains *Checkout
	Options privacy.Options
}

// EraseCheckout removes the personal data of one checkout, and cancels it if it is unpaid. [privacy.EraseClosedOptions] requires
// that it has no pending payment. It does not check access, and does not change the cart.
func (s *Service) EraseCheckout(ctx context.Context, id ID, policy privacy.OptionsPolicy) (result ErasedCheckout, err error) {
	defer s.counts.countOutcome(&err)
	c, err := s.get(ctx, id, trusted)
	if err != nil {
		return result, err
	}

	if err := s.cancelUnpaid(ctx, []*Checkout{c}); err != nil {
		return result, err
	}
	if policy == privacy.EraseClosedOptions && !c.closed(s.earliestNow()) {
		return result, errNotClosed
	}

	result.Options, err = s.eraseOptions(ctx, []*Checkout{c}, policy)
	if err != nil {
		return result, err
	}
	if err := s.eraseCheckouts(ctx, []ID{id}); err != nil {
		return result, err
	}

	result.Remains, err = s.get(ctx, id, trusted)
	return result, err
}

// erasureBatch is the number of carts or checkouts that a request erases in one transaction. Each must fit in the timeout of
// a call, so that every try makes progress.
const erasureBatch = 100

func (s *Service) eraseCheckouts(ctx context.Context, ids []ID) error {
	for some := range slices.Chunk(ids, erasureBatch) {
		err := s.callLedger(ctx, s.timeout, func(ctx context.Context) error { return s.ledger.EraseCheckouts(ctx, some, s.now()) })
		if err != nil {
			return err
		}
	}
	return nil
}

// erasePurged removes the personal data of a guest cart that the store no longer has. Unless an order may still need that
// data, it erases the checkouts one by one, and not the cart: the id may be a customer's, and be used again.
func (s *Service) erasePurged(ctx context.Context, id rules.ID) (Erasure, error) {
	var ids []ID
	var hasOrder bool
	for c, err := range s.All(ctx, Query{Cart: id}) {
		if err != nil {
			return "", err
		}
		hasOrder = hasOrder || mayBeGuestOrder(c)
		if _, ofCustomer := s.markerOf(c); !ofCustomer {
			ids = append(ids, c.ID)
		}
	}

	if hasOrder {
		deferred, err := s.eraseDeleted(ctx, []rules.ID{id})
		if len(deferred) > 0 {
			return Queued, err
		}
		return Erased, err
	}

	if err := s.eraseCheckouts(ctx, ids); err != nil {
		return "", err
	}

	var hadReminder bool
	err := s.callLedger(ctx, s.timeout, func(ctx context.Context) (err error) {
		hadReminder, err = s.ledger.EraseAbandoned(ctx, id)
		return err
	})
	if hadReminder || len(ids) > 0 {
		return Erased, err
	}
	return NothingFound, err
}

// mayBeGuestOrder reports whether c is a guest's checkout that is open or sold, or has had a payment attempt. An erased
// checkout does not count, because it may have been a customer's.
func mayBeGuestOrder(c *Checkout) bool {
	ofGuest := c.Customer == "" && !c.erased
	mayBePaid := c.State == Open || c.State == Completed || c.Attempts.Started > 0
	return ofGuest && mayBePaid
}

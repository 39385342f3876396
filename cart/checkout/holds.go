package checkout

import (
	"context"
	"errors"

	"cartd/cart/hold"
	"cartd/cart/quote"
	"cartd/cart/rules"
)

var (
	errNoHolds = &rules.Error{
		Reason: Unavailable,
		Detail: "the ledger cannot store holds; if it is in PostgreSQL, run cartd migrate as the owner of its tables",
		Err:    hold.ErrNoTables,
	}
	errHoldsPaused = &rules.Error{
		Reason: Unavailable,
		Detail: "the ledger has lost sales, so limited products and codes are not sold until the loss is restored or accepted; retry later",
		Err:    ErrIncomplete,
	}
	errHoldUnavailable = &rules.Error{
		Reason: Conflict,
		Detail: "a limited product, code or other part of the order is not available; see the quote's messages",
	}
	errHoldLost = &rules.Error{
		Reason: Closed,
		Detail: "the payment attempt had ended and its holds are no longer available, so the checkout was canceled; refund this payment",
		Refund: true,
	}
)

// HoldUsage returns how much of a limited key checkouts have taken.
func (s *Service) HoldUsage(ctx context.Context, key string) (usage hold.Usage, err error) {
	err = s.callLedger(ctx, s.timeout, func(ctx context.Context) error {
		usage, err = s.ledger.HoldUsage(ctx, hold.HashOf(key))
		return err
	})
	return usage, err
}

// shortageError is a conflict because of holds that do not fit.
type shortageError struct {
	shortages []hold.Shortage
}

func (e *shortageError) Error() string { return e.Unwrap().Error() }

func (e *shortageError) Unwrap() error { return errHoldUnavailable }

// checkHolds returns an error if a payment with the holds could not start now. It takes nothing. The pending attempts of the
// given carts do not count, because the shopper can cancel those.
func (s *Service) checkHolds(ctx context.Context, holds []hold.Hold, carts []rules.ID) error {
	if len(holds) == 0 {
		return nil
	}
	return s.callLedger(ctx, s.timeout, func(ctx context.Context) error { return s.ledger.CheckHolds(ctx, holds, carts) })
}

// explainShortage turns the ledger's refusal of holds into a [ConflictError] for the cart that was read as state. It returns any
// other error as it is.
func explainShortage(err error, state *rules.State) error {
	if refusal, ok := errors.AsType[*hold.UnavailableError](err); ok {
		return &ConflictError{Err: &shortageError{refusal.Shortages}, Cart: state}
	}
	return err
}

// holdUnavailable is the code of a quote's message about a hold that does not fit.
const holdUnavailable = "hold_unavailable"

// shortageMessages returns a message for each hold that err reports as not fitting.
func shortageMessages(err error) (messages []quote.Message) {
	if unlisted, ok := errors.AsType[*unlistedError](err); ok {
		return unlisted.messages()
	}

	e, ok := errors.AsType[*shortageError](err)
	if !ok {
		return nil
	}
	for _, s := range e.shortages {
		messages = append(messages, quote.Message{
			Code: holdUnavailable, Severity: quote.Error, Detail: s.Detail(),
			Line: s.Line, DiscountCode: s.DiscountCode, Available: s.Available(), PaymentsPending: new(s.PaymentsPending()),
		})
	}
	return messages
}

// refusedForHolds reports whether err rejects an opening, a payment or a sale because a hold does not fit.
func refusedForHolds(err error) bool {
	_, opening := errors.AsType[*shortageError](err)
	_, unlisted := errors.AsType[*unlistedError](err)
	return opening || unlisted || hasReason(err, hold.Unavailable)
}

// sellOrCancel is like sell. If the payment of an attempt that has ended arrives when the holds are gone, the shop refunds
// it. sellOrCancel then cancels the checkout, so that a repeated notification of that payment cannot complete it later.
func (s *Service) sellOrCancel(ctx context.Context, c *Checkout, orderID string, attempt int) error {
	for !c.State.final() {
		err := s.sell(ctx, c, orderID, attempt)
		if attempt == 0 || !hasReason(err, hold.Unavailable) {
			return err
		}
		// Another attempt may have started meanwhile. The checkout then has its holds again, and stays open.
		if err := s.cancel(ctx, c, keepPending); err != nil {
			return err
		}
		if c.State == Cancelled {
			s.counts.holdsRefused.Add(1)
			return errHoldLost
		}
	}
	return nil
}

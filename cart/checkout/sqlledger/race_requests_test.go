package sqlledger_test

import (
	"context"
	"errors"
	"fmt"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/checkout/ledgertest"
	"cartd/cart/checkout/sqlledger"
	"cartd/cart/hold"
	"cartd/cart/rules"
)

// request is a ledger call that takes part in a race.
type request struct {
	run           func(context.Context, *sqlledger.Ledger) (result string, err error)
	earlierWrites int // the number of transactions that write before the contested one
}

// Results of requests. Others are the state of the checkout.
const (
	created  = "created"
	existing = "existing"
	replayed = "replayed"
	erased   = "erased"
	started  = "started"
	sold     = "sold by another checkout"
	reserved = "reserved by another checkout"
	soldOut  = "sold out"
	paused   = "holds paused"
	refunded = "being refunded"
	notFound = "not found"
)

// describe returns the result of a request, or the name of its error.
func describe(result string, err error) string {
	switch {
	case err == nil:
		return result
	case errors.Is(err, checkout.ErrErased), errors.Is(err, checkout.ErrCheckoutErased):
		return erased
	case errors.Is(err, checkout.ErrNotFound):
		return notFound
	case errors.Is(err, hold.ErrPaused):
		return paused
	case errors.Is(err, checkout.ErrRefundOwed):
		return refunded
	case errors.As(err, new(*checkout.PaymentPendingError)):
		return reserved
	case errors.As(err, new(*hold.UnavailableError)):
		return soldOut
	}
	return err.Error()
}

func describeHead(head checkout.Head, err error) (string, error) { return string(head.State), err }

func opening(o ledgertest.Offer) request {
	return request{run: func(ctx context.Context, l *sqlledger.Ledger) (string, error) {
		inserted, err := l.Insert(ctx, o.Opening)
		switch {
		case inserted.Replayed:
			return replayed, err
		case inserted.Created:
			return created, err
		}
		return existing, err
	}}
}

// reopening is an opening whose first transaction finds a predecessor. Its second one is contested.
func reopening(o ledgertest.Offer) request {
	r := opening(o)
	r.earlierWrites = 1
	return r
}

func attempt(o ledgertest.Offer) request {
	return request{run: func(ctx context.Context, l *sqlledger.Ledger) (string, error) {
		result, err := l.StartPayment(ctx, o.Sale)
		switch {
		case result.Started:
			return started, err
		case result.SoldBy != checkout.ID{}:
			return sold, err
		}
		return describeHead(result.Head, err)
	}}
}

func sale(o ledgertest.Offer) request {
	return request{run: func(ctx context.Context, l *sqlledger.Ledger) (string, error) {
		head, soldBy, err := l.Sell(ctx, o.Sale)
		if soldBy != (checkout.ID{}) {
			return sold, err
		}
		return describeHead(head, err)
	}}
}

// The requests about references, failures, refunds and watches name a checkout's first attempt.

func referencing(o ledgertest.Offer) request {
	return request{run: func(ctx context.Context, l *sqlledger.Ledger) (string, error) {
		return describeHead(l.SetPaymentReference(ctx, o.Row.ID, 1, "pay-1"))
	}}
}

func tentativeReferencing(o ledgertest.Offer) request {
	return request{run: func(ctx context.Context, l *sqlledger.Ledger) (string, error) {
		row, _, err := l.TryPaymentReference(ctx, o.Row.ID, 1, "pay-1")
		return describeHead(row.Head, err)
	}}
}

func watchedReferencing(o ledgertest.Offer) request {
	return request{run: func(ctx context.Context, l *sqlledger.Ledger) (string, error) {
		return describeHead(l.SetWatchedReference(ctx, o.Row.ID, 1, "pay-1", o.Sale.Now))
	}}
}

func failure(o ledgertest.Offer) request {
	return request{run: func(ctx context.Context, l *sqlledger.Ledger) (string, error) {
		return describeHead(l.FailPayment(ctx, o.Row.ID, 1))
	}}
}

func failureUnlessProcessing(o ledgertest.Offer) request {
	return request{run: func(ctx context.Context, l *sqlledger.Ledger) (string, error) {
		return describeHead(l.FailUnlessProcessing(ctx, o.Row.ID, 1))
	}}
}

func processing(o ledgertest.Offer) request {
	return request{run: func(ctx context.Context, l *sqlledger.Ledger) (string, error) {
		const refunding = false
		return "", l.RecordProcessing(ctx, o.Row.ID, 1, refunding, o.Sale.Now)
	}}
}

func refund(o ledgertest.Offer) request {
	return request{run: func(ctx context.Context, l *sqlledger.Ledger) (string, error) {
		_, owed, err := l.RecordRefund(ctx, o.Row.ID, 1, o.Sale.Now)
		return fmt.Sprint("owed: ", owed), err
	}}
}

func watchRestart(o ledgertest.Offer) request {
	return request{run: func(ctx context.Context, l *sqlledger.Ledger) (string, error) {
		return "", l.RestartWatches(ctx, o.Row.ID, []int{1}, o.Sale.Now)
	}}
}

func leasing(now time.Time) request {
	return request{run: func(ctx context.Context, l *sqlledger.Ledger) (string, error) {
		_, err := l.LeaseWatches(ctx, now, 1)
		return "", err
	}}
}

func watchEnd(lease checkout.WatchLease) request {
	return request{run: func(ctx context.Context, l *sqlledger.Ledger) (string, error) {
		_, err := l.EndWatch(ctx, lease)
		return "", err
	}}
}

// cancellation is a back end's, which also ends a pending attempt.
func cancellation(o ledgertest.Offer) request {
	return request{run: func(ctx context.Context, l *sqlledger.Ledger) (string, error) {
		return describeHead(l.Cancel(ctx, o.Row.ID, o.Sale.Now))
	}}
}

func shoppersCancellation(o ledgertest.Offer) request {
	return request{run: func(ctx context.Context, l *sqlledger.Ledger) (string, error) {
		return describeHead(l.CancelUnlessPending(ctx, o.Row.ID, o.Sale.Now))
	}}
}

func erasuresCancellation(o ledgertest.Offer) request {
	return request{run: func(ctx context.Context, l *sqlledger.Ledger) (string, error) {
		heads, err := l.CancelUnpaid(ctx, []checkout.ID{o.Row.ID}, o.Sale.Now)
		if err != nil {
			return "", err
		}
		return describeHead(heads[0], nil)
	}}
}

// expiry expires all checkouts that are due with o.
func expiry(o ledgertest.Offer) request {
	return request{run: func(ctx context.Context, l *sqlledger.Ledger) (string, error) {
		n, err := l.Expire(ctx, o.Row.ExpiresAt, 10)
		return fmt.Sprint(n, " expired"), err
	}}
}

// erasure erases a cart or a marker, and deletes a customer's uncompleted checkouts.
func erasure(cart rules.ID) request {
	return request{run: func(ctx context.Context, l *sqlledger.Ledger) (string, error) {
		return "", l.Erase(ctx, "", []rules.ID{cart}, time.Now())
	}}
}

// deletion erases a guest's cart, or defers that during a payment.
func deletion(o ledgertest.Offer) request {
	return request{run: func(ctx context.Context, l *sqlledger.Ledger) (string, error) {
		_, err := l.EraseDeleted(ctx, []rules.ID{o.Row.Cart}, o.Sale.Now)
		return "", err
	}}
}

func delivery(event string) request {
	return request{run: func(ctx context.Context, l *sqlledger.Ledger) (string, error) {
		return "", l.Settle(ctx, []sqlledger.Outcome{{ID: event, Delivered: true}})
	}}
}

// transaction stands in for another process, such as an older release. The parameter @id is the id of o.
func transaction(o ledgertest.Offer, statements ...string) request {
	return request{run: func(ctx context.Context, l *sqlledger.Ledger) (string, error) {
		var t sqlledger.Transaction
		for _, sql := range statements {
			t = append(t, &sqlledger.Statement{SQL: sql, Args: sqlledger.Args{"id": o.Row.ID[:]}})
		}
		return "", l.Database().Run(ctx, t)
	}}
}

// loss marks checkouts as missing, as an audit does.
func loss(o ledgertest.Offer) request {
	return transaction(o, "INSERT INTO cartd_ledger_searches (region, through) VALUES ('cartd:missing:other', 1)")
}

// sharing gives o a copy of every other reservation, as a merge of two ledgers can.
func sharing(o ledgertest.Offer) request {
	return transaction(o, `INSERT INTO cartd_ledger_reservations (claim, checkout, started_at, expires_at)
		SELECT claim, @id, started_at, expires_at FROM cartd_ledger_reservations WHERE checkout <> @id`)
}

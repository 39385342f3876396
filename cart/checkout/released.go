package checkout

import (
	"context"
	"errors"
	"time"

	"cartd/cart/hold"
	"cartd/cart/privacy"
	"cartd/cart/rules"
)

// Released interfaces gain no methods, so later ones are optional. The ledgers and the cart service of this module have them
// all. The fallbacks in this file are for implementations from outside.

type (
	holdLedger    = hold.Ledger
	privacyLedger = privacy.Ledger
	taskLedger    = TaskLedger
)

// fullLedger is a ledger with all optional methods.
type fullLedger struct {
	Ledger
	Inspector
	PaymentLedger
	SelectiveEraser
	GuestEraser
	deferringEraser
	batchReader
	referenceSetter
	holdLedger
	privacyLedger
	taskLedger
	watchLedger

	// Without these capabilities, requests take other steps.
	storesPayments  bool
	erasesCheckouts bool
}

// completeLedger adds fallbacks for the methods that l lacks.
func completeLedger(l Ledger, now func() time.Time) fullLedger {
	basic := basicLedger{l, now}
	full := fullLedger{
		Ledger:          l,
		Inspector:       optional[Inspector](l, basic),
		PaymentLedger:   optional[PaymentLedger](l, basic),
		SelectiveEraser: optional[SelectiveEraser](l, basic),
		GuestEraser:     optional[GuestEraser](l, basic),
		deferringEraser: optional[deferringEraser](l, basic),
		batchReader:     optional[batchReader](l, basic),
		referenceSetter: optional[referenceSetter](l, basic),
		holdLedger:      optional[holdLedger](l, basic),
		privacyLedger:   optional[privacyLedger](l, basic),
		taskLedger:      optional[taskLedger](l, basic),
		watchLedger:     optional[watchLedger](l, basic),
	}
	_, full.storesPayments = l.(PaymentLedger)
	_, full.erasesCheckouts = l.(SelectiveEraser)
	return full
}

// fullCarts is a cart service with its optional parts. Those that it lacks are nil.
type fullCarts struct {
	Carts
	queued      QueuedCarts
	versioned   Versioned
	purger      purger
	customerIDs customerIDs
	partial     partialEraser
}

func completeCarts(c Carts) fullCarts {
	return fullCarts{
		Carts:       c,
		queued:      optional[QueuedCarts](c, nil),
		versioned:   optional[Versioned](c, nil),
		purger:      optional[purger](c, nil),
		customerIDs: optional[customerIDs](c, nil),
		partial:     optional[partialEraser](c, nil),
	}
}

// optional returns v if it implements T, and otherwise fallback.
func optional[T any](v any, fallback T) T {
	if implementation, ok := v.(T); ok {
		return implementation
	}
	return fallback
}

var errNotSelective = errors.New("the ledger is not a SelectiveEraser")

// basicLedger has the fallbacks for a ledger's optional methods.
type basicLedger struct {
	Ledger
	now func() time.Time
}

func (basicLedger) SoldBy(context.Context, []Row) (map[ID]ID, error) { return map[ID]ID{}, nil }

func (basicLedger) BeingPaid(context.Context, []rules.ID, time.Time) ([]rules.ID, error) {
	return nil, nil
}

func (basicLedger) StartPayment(context.Context, Sale) (Reserved, error) {
	return Reserved{}, ErrNoPayments
}

func (basicLedger) SetPaymentReference(context.Context, ID, int, string) (Head, error) {
	return Head{}, ErrNoPayments
}

func (basicLedger) AllowCombinedCalls() {}

func (basicLedger) TryPaymentReference(context.Context, ID, int, string) (Row, bool, error) {
	return Row{}, false, nil
}

func (basicLedger) FailPayment(context.Context, ID, int) (Head, error) { return Head{}, ErrNoPayments }

func (l basicLedger) CancelUnlessPending(ctx context.Context, id ID, now time.Time) (Head, error) {
	return l.Cancel(ctx, id, now)
}

func (basicLedger) EraseCheckouts(context.Context, []ID, time.Time) error { return errNotSelective }

func (basicLedger) EraseOptions(context.Context, ...Row) error { return errNotSelective }

func (basicLedger) EraseAbandoned(context.Context, rules.ID) (bool, error) {
	return false, errNotSelective
}

func (basicLedger) AnyErased(context.Context, []rules.ID) (bool, error) {
	return false, errNotSelective
}

func (l basicLedger) EraseGuests(ctx context.Context, carts []rules.ID, now time.Time) error {
	return l.Erase(ctx, "", carts, now)
}

// EraseDeleted gets a lower bound on the time, but Erase needs the time itself.
func (l basicLedger) EraseDeleted(ctx context.Context, carts []rules.ID, _ time.Time) ([]rules.ID, error) {
	return nil, l.Erase(ctx, "", carts, l.now())
}

func (l basicLedger) OfCarts(ctx context.Context, carts []rules.ID) (all []Row, _ error) {
	for _, id := range carts {
		rows, err := listRows(ctx, Query{Cart: id}, l.List)
		if err != nil {
			return nil, err
		}
		all = append(all, rows...)
	}
	return all, nil
}

func (basicLedger) UndeliveredSales(context.Context, []ID) ([]ID, error) { return nil, nil }

func (basicLedger) CheckHolds(context.Context, []hold.Hold, []rules.ID) error {
	return hold.ErrNoTables
}

func (basicLedger) HoldUsage(context.Context, hold.Hash) (hold.Usage, error) {
	return hold.Usage{}, hold.ErrNoTables
}

func (basicLedger) HoldUsages(context.Context, []hold.Hash) (map[hold.Hash]hold.Usage, error) {
	return nil, hold.ErrNoTables
}

func (basicLedger) RecordMerge(context.Context, string, string, time.Time) error { return nil }

func (basicLedger) Merges(context.Context, string) ([]privacy.Merge, error) { return nil, nil }

func (basicLedger) Reminders(context.Context, string) ([]privacy.Reminder, error) { return nil, nil }

func (basicLedger) Tasks(context.Context, TaskQuery, time.Time) (TaskPage, error) {
	return TaskPage{}, nil
}

func (basicLedger) SetWatchedReference(context.Context, ID, int, string, time.Time) (Head, error) {
	return Head{}, ErrNoWatchTable
}

func (basicLedger) RestartWatches(context.Context, ID, []int, time.Time) error { return nil }

func (basicLedger) FailUnlessProcessing(context.Context, ID, int) (Head, error) {
	return Head{}, ErrNoWatchTable
}

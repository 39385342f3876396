package sqlledger

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/rules"
)

// Options holds the settings common to all SQL ledgers.
type Options struct {
	// Logger receives messages from background work. If nil, nothing is logged.
	Logger *slog.Logger
	// Webhooks enables writing events to the outbox. See also [Polled.TrackSenders].
	Webhooks bool
	// Audited makes the ledger return [checkout.ErrIncomplete] for unknown checkouts until [Ledger.Expect] is called.
	Audited bool
	// CustomerKey, if not nil, lets the ledger recognize a lost checkout of a customer who was erased before its reinsertion.
	CustomerKey *rules.CustomerKey
}

// Ledger implements [checkout.Ledger], which documents the guarantees of its methods. It is safe for concurrent use.
type Ledger struct {
	db        Database
	webhooks  bool
	audited   bool
	key       *rules.CustomerKey // may be nil
	retained  *Retained
	expected  expectation
	senders   senderWatch
	soldOut   soldOutKeys
	lastAudit atomic.Pointer[auditedSales]
}

var _ checkout.Ledger = (*Ledger)(nil)

// New returns a ledger that uses db. If retained is not nil, the ledger adds its sales, cancellations, payment
// attempts and erasures to it.
func New(db Database, opts Options, retained *Retained) *Ledger {
	l := &Ledger{db: db, webhooks: opts.Webhooks, audited: opts.Audited, key: opts.CustomerKey, retained: cmp.Or(retained, new(Retained))}
	l.expected.pending = opts.Audited
	l.retained.owner.Store(l)
	return l
}

// ID returns the ledger's unique id, or an error if the ledger is currently unusable. It does not query the database.
func (l *Ledger) ID(context.Context) (string, error) { return l.db.ID() }

// Database returns the driver that the ledger uses, so that another Ledger can share it.
func (l *Ledger) Database() Database { return l.db }

// Close waits for running transactions and closes the database.
func (l *Ledger) Close() error { return l.db.Close() }

// notCreated reports whether the ledger's tables have not been created yet. Such a ledger holds no customer data, so
// exports and erasures should succeed.
func (l *Ledger) notCreated() bool {
	_, err := l.db.ID()
	return errors.Is(err, ErrNone)
}

// run runs statements as one transaction, and returns the rows of the last one.
func (l *Ledger) run(ctx context.Context, args Args, statements ...string) ([][]any, error) {
	var t Transaction
	last := t.add(args, statements...)
	if err := l.db.Run(ctx, t); err != nil {
		return nil, err
	}
	return last.Rows, nil
}

// runConfirmed runs a transaction that may write nothing, but whose result is reported to a client or changes a cart.
func (l *Ledger) runConfirmed(ctx context.Context, t Transaction) error {
	return l.db.RunConfirmed(ctx, t)
}

// runAndGet runs a transaction that ends by reading a checkout. If t writes, it must lock that checkout.
func (l *Ledger) runAndGet(ctx context.Context, t Transaction, id checkout.ID) (checkout.Row, error) {
	found := t.add(Args{"id": id[:]}, selectRow)
	run := l.db.Run
	if t.ReadOnly() {
		run = l.runConfirmed
	}
	if err := run(ctx, t); err != nil {
		return checkout.Row{}, err
	}
	if len(found.Rows) == 0 {
		return checkout.Row{}, l.explainAbsence(ctx, id)
	}
	row := asRow(found.Rows[0])
	l.retained.addCheckout(row)
	return row, nil
}

// Stats describes the backlog in a ledger and this process's failover recovery.
type Stats struct {
	Unsent, GivenUp               int64 // webhook events that are pending, and that were given up
	Uncleared                     int64 // completed checkouts whose carts are not marked as cleared
	OldestUnsent, OldestUncleared time.Time

	Retrying   int64  // pending webhook events that have failed
	RetryCause string // the latest error of one of them

	PendingPayments int64     // payment attempts that are pending
	OverduePayments int64     // those of them whose checkout has expired
	OldestPayment   time.Time // when the oldest of them started
	SlowPayments    int64     // overdue attempts whose payments have been processing
	Watches         checkout.WatchStats

	Retained   int64 // checkouts and erasures that are kept in case of a failover
	Reinstated int64 // sales, cancellations and payment attempts reinserted after the database lost them
	SoldTwice  int64 // reinserted sales whose entries another checkout had sold meanwhile
}

// Stats returns the current statistics. The fields that describe this process are valid even if it returns an error.
func (l *Ledger) Stats(ctx context.Context) (Stats, error) {
	result := l.retained.stats()
	now := time.Now()
	rows, err := l.run(checkout.WithPriority(ctx, checkout.PriorityReport), withLapses(Args{"now": millis(now)}, now), `SELECT * FROM
		(SELECT count(nullif(tries, 0)), max(CASE WHEN tries > 0 THEN failure END), count(*), min(occurred_at)
			FROM cartd_ledger_outbox WHERE due_at IS NOT NULL) AS unsent,
		(SELECT count(*) FROM cartd_ledger_outbox WHERE due_at IS NULL) AS given_up,
		(SELECT count(*), min(sold_at) FROM cartd_ledger_uncleared) AS uncleared,
		(SELECT count(DISTINCT checkout), count(DISTINCT CASE WHEN expires_at <= @now THEN checkout END), min(started_at),
			count(DISTINCT CASE WHEN expires_at <= @now AND `+isForProcessing+` THEN checkout END)
			FROM cartd_ledger_reservations WHERE `+isUnlapsed+`) AS payments, `+countWatches)
	for _, r := range rows {
		result.Retrying, result.RetryCause = as[int64](r[0]), as[string](r[1])
		result.Unsent, result.OldestUnsent, result.GivenUp = as[int64](r[2]), asTime(r[3]), as[int64](r[4])
		result.Uncleared, result.OldestUncleared = as[int64](r[5]), asTime(r[6])
		result.PendingPayments, result.OverduePayments, result.OldestPayment = as[int64](r[7]), as[int64](r[8]), asTime(r[9])
		result.SlowPayments = as[int64](r[10])
		result.Watches = asWatchStats(r[11:])
	}
	return result, err
}

package sqlledger

import (
	"context"
	"time"

	"cartd/cart/checkout"
)

// Summary is a snapshot of the few facts that show whether a ledger needs any background work.
type Summary struct {
	id         string
	nextExpiry time.Time // of an open checkout; zero if there is none
	nextEvent  time.Time // when an event is due or its lease ends; zero if none is pending
	nextCheck  time.Time // when a watch is due; zero if none is live
	uncleared  bool
	backlog    bool // the outbox or the reservations have rows
	newest     Witness
	lastSale   int64 // Unix milliseconds
	marks      marks
}

// SummaryColumns is the select list of a [Summary], for PostgreSQL. It needs the tables for payment attempts. Its
// ORDER BY clauses let it read one end of an index; EXISTS would scan the dead rows of an emptied queue.
const SummaryColumns = `(SELECT min(expires_at) FROM cartd_ledger_checkouts WHERE state = 'open'),
	(SELECT min(due_at) FROM cartd_ledger_outbox),
	(SELECT id FROM cartd_ledger_uncleared ORDER BY id LIMIT 1) IS NOT NULL,
	coalesce((SELECT cart FROM cartd_ledger_outbox ORDER BY cart LIMIT 1),
		(SELECT checkout FROM cartd_ledger_reservations ORDER BY checkout LIMIT 1)) IS NOT NULL,
	(SELECT id FROM cartd_ledger_checkouts` + newestFirst + `),
	(SELECT cart FROM cartd_ledger_checkouts` + newestFirst + `),
	(SELECT created_at FROM cartd_ledger_checkouts` + newestFirst + `),
	(SELECT max(sold_at) FROM cartd_ledger_sold),
	ARRAY(SELECT region ` + fromMarks + ` ORDER BY region),
	ARRAY(SELECT through ` + fromMarks + ` ORDER BY region)`

// NewSummary converts a result row of [SummaryColumns] from the ledger with the given id. The row may end in one more column,
// the earliest due_at of cartd_ledger_watches.
func NewSummary(id string, r []any) *Summary {
	s := &Summary{
		id: id, nextExpiry: asTime(r[0]), nextEvent: asTime(r[1]), uncleared: asBool(r[2]), backlog: asBool(r[3]),
		newest: asWitness([][]any{r[4:7]}), lastSale: as[int64](r[7]), marks: make(marks),
	}
	if len(r) > 10 {
		s.nextCheck = asTime(r[10])
	}
	names, _ := r[8].([]any)
	times, _ := r[9].([]any)
	for i, name := range names {
		s.marks[as[string](name)] = as[int64](times[i])
	}
	return s
}

// Summarizer is a database that reads a [Summary] with each of its health checks.
type Summarizer interface {
	// Summary returns the latest summary without a round trip. It returns nil if the ledger is unusable, if the summary
	// is over a second old, or if this process has written to the ledger since.
	Summary() *Summary
	// RelievedSummary returns nil unless other processes are the ledger's followers. It is like Summary, but may predate this
	// process's writes.
	RelievedSummary() *Summary
}

// Polled is a [Ledger] for callers that poll it. Its polls run no statement if the latest [Summary] shows that they would
// find nothing. They may therefore find another process's change one health check later than the Ledger's methods would.
type Polled struct {
	*Ledger
	Summaries Summarizer // nil if the database has none, so that every poll runs
}

func (p Polled) summary() *Summary {
	if p.Summaries == nil {
		return nil
	}
	return p.Summaries.Summary()
}

func (p Polled) relievedSummary() *Summary {
	if p.Summaries == nil {
		return nil
	}
	return p.Summaries.RelievedSummary()
}

// reached reports whether a deadline is set and not after now.
func reached(deadline, now time.Time) bool { return !deadline.IsZero() && !deadline.After(now) }

// Due is like [Ledger.Due].
func (p Polled) Due(ctx context.Context, now time.Time, after checkout.ID, limit int) (checkout.Due, error) {
	s := p.summary()
	nothingDue := s != nil && !s.uncleared && !reached(s.nextExpiry, now) && !reached(s.nextCheck, now)
	if nothingDue {
		return checkout.Due{}, nil
	}
	return p.Ledger.Due(ctx, now, after, limit)
}

// followersFirst is how long a due event is left to the followers, who lease many events at once. The other processes join
// in if the followers send no webhooks or cannot keep up.
const followersFirst = 1500 * time.Millisecond

// Lease is like [Ledger.Lease].
func (p Polled) Lease(ctx context.Context, now, until time.Time, limit, maxAbandoned int) ([]Event, error) {
	if s := p.summary(); s != nil && !reached(s.nextEvent, now) {
		return nil, nil
	}
	if s := p.relievedSummary(); s != nil && !reached(s.nextEvent, now.Add(-followersFirst)) {
		return nil, nil
	}
	return p.Ledger.Lease(ctx, now, until, limit, maxAbandoned)
}

// Stats is like [Ledger.Stats].
func (p Polled) Stats(ctx context.Context) (Stats, error) {
	s := p.summary()
	nothingToCount := s != nil && !s.uncleared && !s.backlog && s.nextCheck.IsZero()
	if nothingToCount {
		return p.retained.stats(), nil
	}
	return p.Ledger.Stats(ctx)
}

// AuditSummary returns the result of [Ledger.Audit] if the summary is enough to derive it. That is the case if the
// ledger is the expected one and its newest checkout is the witness, because there is then no new loss to record and no
// new witness to confirm.
func (p Polled) AuditSummary(now time.Time) (_ Audit, ok bool) {
	s, f := p.summary(), p.Expected()
	if s == nil {
		return Audit{}, false
	}
	replaced := f.ID != s.id && f.Latest > 0
	if replaced || f.Witness != s.newest || p.receiptNeedsAudit(s, f.Receipt) {
		return Audit{}, false
	}
	found := Fingerprint{ID: s.id, Latest: min(max(s.newest.Created, s.lastSale), millis(now)), Witness: f.Witness, Receipt: f.Receipt}
	return Audit{Found: found, Missing: ledgersOf(s.marks.missing())}, true
}

// receiptNeedsAudit reports whether a receipt may have been reinserted, superseded or lost since the last full audit.
func (p Polled) receiptNeedsAudit(s *Summary, expected string) bool {
	for name := range s.marks.missing() {
		if _, receipt := splitLoss(name); receipt != "" {
			return true
		}
	}
	if p.nextReceipt(expected) != expected {
		return true
	}
	last := p.lastAudit.Load()
	checked := last != nil && *last == auditedSales{expected, s.lastSale}
	return expected != "" && !checked
}

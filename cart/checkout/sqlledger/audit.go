package sqlledger

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"cartd/cart/checkout"
)

// Fingerprint identifies a ledger and the extent of its content. A node keeps it outside the ledger, as JSON, to notice that
// the ledger was emptied, replaced, or restored from an old copy.
type Fingerprint struct {
	ID string `json:"id"`
	// Latest is the time of the last opening, sale or cancellation, in Unix milliseconds. It is 0 if there is no checkout to lose.
	Latest  int64   `json:"latest"`
	Witness Witness `json:"witness,omitzero"`
	// Receipt names the newest known sale or payment attempt. It is opaque, except that a newer one compares greater.
	Receipt string `json:"receipt,omitempty"`
}

// Witness is a checkout that the ledger must still have. It is old enough for an ordinary failover not to lose it.
type Witness struct {
	Checkout [16]byte `json:"checkout"`
	Cart     [16]byte `json:"cart"`
	Created  int64    `json:"created"` // Unix milliseconds
}

// Audit is the result of comparing a ledger with the expected fingerprint.
type Audit struct {
	Found   Fingerprint
	Missing []string // ids of the ledgers whose checkouts are missing, sorted; it may include this ledger's own
}

const newestFirst = " ORDER BY created_at DESC, id DESC LIMIT 1"

func asWitness(rows [][]any) (w Witness) {
	for _, r := range rows {
		w = Witness{Checkout: asID(r[0]), Cart: asID(r[1]), Created: as[int64](r[2])}
	}
	return w
}

// expectation is the fingerprint of the ledger that this process last used.
type expectation struct {
	mu          sync.Mutex
	pending     bool // Options.Audited is set, and Expect has not been called
	fingerprint Fingerprint
}

// Expect sets the fingerprint that the ledger is compared with. The zero Fingerprint matches any ledger.
func (l *Ledger) Expect(f Fingerprint) {
	e := &l.expected
	e.mu.Lock()
	defer e.mu.Unlock()
	if f.ID == e.fingerprint.ID {
		f.Latest = max(f.Latest, e.fingerprint.Latest)
		if !e.pending { // a saved receipt must be audited before a newer one replaces it
			f.Receipt = newerReceipt(e.fingerprint.Receipt, f.Receipt)
		}
	}
	e.fingerprint, e.pending = f, false
}

// Expected returns the fingerprint that the ledger is compared with.
func (l *Ledger) Expected() Fingerprint {
	f, _ := l.expected.get()
	return f
}

func (e *expectation) get() (_ Fingerprint, pending bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.fingerprint, e.pending
}

// noteChange advances the expected fingerprint at once, because the ledger may be lost before the next audit.
func (l *Ledger) noteChange(h checkout.Head, at time.Time) {
	id, err := l.db.ID()
	e := &l.expected
	e.mu.Lock()
	defer e.mu.Unlock()
	if f := &e.fingerprint; err == nil && cmp.Or(f.ID, id) == id {
		f.ID, f.Latest = id, max(f.Latest, millis(at))
		if l.audited {
			f.Receipt = newerReceipt(f.Receipt, receiptOf(h))
		}
	}
}

// markLosses records the losses that c has found, and returns all unresolved ones.
func (l *Ledger) markLosses(ctx context.Context, c comparison, now time.Time) (map[string]int64, error) {
	missing, marking := c.missing(now)
	if len(marking) == 0 {
		return missing, nil
	}
	return missing, l.db.Run(ctx, marking)
}

// lossesForRequest returns the unresolved losses. An audited ledger marks new ones at once, because the sale that follows
// checks only the marks, and replaces the receipt.
func (l *Ledger) lossesForRequest(ctx context.Context, c comparison) (map[string]int64, error) {
	if l.audited {
		return l.markLosses(ctx, c, time.Now())
	}
	missing, _ := c.missing(time.Now())
	return missing, nil
}

// checkWitness records a loss if f describes this ledger and its witness is gone. Call it before reinserting retained changes.
// They may include the witness, which would hide the loss of everything before it.
func (l *Ledger) checkWitness(ctx context.Context, f Fingerprint) error {
	if id, err := l.db.ID(); err != nil || id != f.ID {
		return err
	}
	f.Receipt = "" // it is about to be reinserted
	var t Transaction
	c := t.addComparison(f)
	if err := l.db.Run(ctx, t); err != nil {
		return err
	}
	_, err := l.markLosses(ctx, c, time.Now())
	return err
}

// Audit compares the ledger with the expected fingerprint. It records a loss in the ledger, so that all nodes report
// [checkout.ErrIncomplete] until [Ledger.Join] or [Ledger.Accept]. lag is how far a failover may go back.
// Within the lag, only the loss of [Fingerprint.Receipt] counts, and only until a process reinserts it.
func (l *Ledger) Audit(ctx context.Context, now time.Time, lag time.Duration) (Audit, error) {
	const (
		lastTimes     = "(SELECT max(created_at) FROM cartd_ledger_checkouts), (SELECT max(sold_at) FROM cartd_ledger_sold), "
		selectWitness = "SELECT id, cart, created_at FROM cartd_ledger_checkouts WHERE created_at < @before" + newestFirst
	)
	args := Args{"before": millis(now.Add(-lag))}
	var t Transaction
	c := t.addComparisonWith(l.Expected(), args, lastTimes+rowOrNulls(selectWitness))
	if err := l.db.Run(ctx, t); err != nil {
		return Audit{}, err
	}
	missing, err := l.markLosses(ctx, c, now)
	if err != nil {
		return Audit{}, err
	}
	if err := l.resolveReinserted(ctx, missing); err != nil {
		return Audit{}, err
	}
	lastOpening, lastSale := as[int64](c.more()[0]), as[int64](c.more()[1])
	witness := &Statement{SQL: selectWitness, Args: args, Rows: [][]any{c.more()[2:]}}
	latest := max(lastOpening, lastSale)
	found := Fingerprint{ID: c.ledgerID(), Latest: min(latest, millis(now))} // another node's clock may have been ahead
	// Only a durable checkout is a witness: a failover may drop one whose opening was never acknowledged.
	if asWitness(witness.Rows) == c.expected.Witness || l.runConfirmed(ctx, Transaction{witness}) == nil {
		found.Witness = asWitness(witness.Rows)
	} else if found.ID == c.expected.ID {
		found.Witness = c.expected.Witness
	}
	if found.ID == c.expected.ID {
		found.Receipt = c.expected.Receipt
	}
	found.Receipt = l.confirmReceipt(ctx, found.Receipt)
	l.lastAudit.Store(&auditedSales{found.Receipt, lastSale})
	return Audit{Found: found, Missing: ledgersOf(missing)}, nil
}

// auditedSales is what an audit saw of the latest sales. While it stays the same, the receipt needs no further check.
type auditedSales struct {
	receipt  string
	lastSale int64 // Unix milliseconds
}

// ledgersOf returns the sorted ids of the ledgers that have the given losses.
func ledgersOf(missing map[string]int64) (ids []string) {
	for name := range missing {
		id, _ := splitLoss(name)
		ids = append(ids, id)
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// Incomplete reports whether the ledger is marked as missing checkouts. Unlike [Ledger.Audit], it never writes.
func (l *Ledger) Incomplete(ctx context.Context) (bool, error) {
	rows, err := l.run(ctx, nil, selectMarks)
	return len(asMarks(rows).missing()) > 0, err
}

// ReplacesUnnoticed reports whether f describes another ledger, whose checkouts [Ledger.Audit] would newly mark as missing from
// this one. It never writes.
func (l *Ledger) ReplacesUnnoticed(ctx context.Context, f Fingerprint) (bool, error) {
	var t Transaction
	c := t.addComparison(f)
	if err := l.db.Run(ctx, t); err != nil {
		return false, err
	}

	_, marking := c.missing(time.Now())
	return f.ID != c.ledgerID() && len(marking) > 0, nil
}

// Accept records that the checkouts lost so far will not be restored, including losses that no node has noticed yet. It reports
// whether any were marked as missing.
func (l *Ledger) Accept(ctx context.Context, now time.Time) (wasIncomplete bool, err error) {
	rows, err := l.run(ctx, nil, selectMarks)
	if err != nil {
		return false, err
	}
	missing, through := asMarks(rows).missing(), millis(now)
	for _, at := range missing { // a node's clock may be ahead of this one
		through = max(through, at)
	}
	var t Transaction
	t.addMark(markAccepted, through)
	return len(missing) > 0, l.db.Run(ctx, t)
}

// Get returns a checkout. While checkouts are missing, it returns [checkout.ErrIncomplete] for an unknown one, and for
// an undecided one from before the loss, which may have been completed or canceled in the missing part.
func (l *Ledger) Get(ctx context.Context, id checkout.ID) (checkout.Row, error) {
	expected, pending := l.expected.get()
	var t Transaction
	// Both need the same snapshot, because a restore may end at any moment.
	c := t.addComparisonWith(expected, Args{"id": id[:]}, rowOrNulls(selectRow))
	if err := l.runConfirmed(ctx, t); err != nil {
		return checkout.Row{}, err
	}
	missing, err := l.lossesForRequest(ctx, c)
	if err != nil {
		return checkout.Row{}, err
	}
	found := c.more()
	if found[0] == nil {
		if pending || len(missing) > 0 {
			return checkout.Row{}, checkout.ErrIncomplete
		}
		return checkout.Row{}, checkout.ErrNotFound
	}
	row := asRow(found)
	undecided := row.State == checkout.Open || row.State == checkout.Expired
	for _, through := range missing {
		if undecided && millis(row.CreatedAt) <= through {
			return checkout.Row{}, checkout.ErrIncomplete
		}
	}
	l.retained.addCheckout(row) // after a lost response, a read may be what acknowledges the completion
	return row, nil
}

var errJustRestored = errors.New("the checkout was restored during the request; retry")

// explainAbsence returns the error for a checkout that a write did not find.
func (l *Ledger) explainAbsence(ctx context.Context, id checkout.ID) error {
	_, err := l.Get(ctx, id)
	return cmp.Or(err, errJustRestored)
}

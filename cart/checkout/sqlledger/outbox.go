package sqlledger

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode"

	"cartd/cart/checkout"
)

const (
	insertEvent = "INSERT INTO cartd_ledger_outbox (subject, type, cart, occurred_at, due_at) "
	thisEvent   = " WHERE subject = @subject AND type = @type"
)

// addEvent adds a statement that writes an event, dated @now, for each checkout that matches the SQL condition which.
// Events refer to their checkouts instead of copying them, so an erasure has no copies to find.
func (l *Ledger) addEvent(t *Transaction, args Args, kind EventType, which string) {
	if !l.webhooks {
		which += " AND " + hasSenders
	}
	t.add(args,
		insertEvent+"SELECT id, '"+string(kind)+"', cart, @now, @now FROM cartd_ledger_checkouts WHERE "+which+" ON CONFLICT DO NOTHING")
}

// ofCheckouts selects checkout events, which are sent before abandoned-cart events. They have a partial index, so that
// a lease finds them without reading a backlog of abandoned carts.
const ofCheckouts = "type <> '" + string(Abandoned) + "'"

// Lease returns up to limit events that are due, and hides them from other senders until the given time. At most maxAbandoned
// of them are of abandoned carts. Checkout events come first; within each kind, the most overdue come first.
func (l *Ledger) Lease(ctx context.Context, now, until time.Time, limit, maxAbandoned int) ([]Event, error) {
	const (
		due     = "SELECT subject, type FROM cartd_ledger_outbox WHERE due_at <= @now AND "
		overdue = " ORDER BY due_at LIMIT "
	)
	leased, err := l.run(ctx, Args{"now": millis(now), "until": millis(until), "limit": int64(limit), "abandoned": int64(maxAbandoned)},
		"WITH checkouts AS MATERIALIZED ("+due+ofCheckouts+overdue+"@limit FOR UPDATE SKIP LOCKED), "+
			"abandoned AS MATERIALIZED ("+due+"NOT ("+ofCheckouts+")"+overdue+`(SELECT
				CASE WHEN @limit - count(*) < @abandoned THEN @limit - count(*) ELSE @abandoned END FROM checkouts) FOR UPDATE SKIP LOCKED)
		UPDATE cartd_ledger_outbox SET due_at = @until
		WHERE (subject, type) IN (SELECT subject, type FROM (SELECT * FROM checkouts UNION ALL SELECT * FROM abandoned) AS due)
		RETURNING `+eventColumns+", body")
	if len(leased) == 0 {
		return nil, err
	}
	rows, err := l.run(ctx, Args{"ids": list(asIDs[checkout.ID](leased))}, selectRows+"WHERE id IN @ids")
	if err != nil {
		return nil, err
	}
	subjects := make(map[checkout.ID]checkout.Row)
	for _, row := range asRows(rows) {
		subjects[row.ID] = row
	}
	var events []Event
	for _, r := range leased {
		e := asEvent(r)
		if row, ok := subjects[e.subject]; ok || e.Type == Abandoned { // skip events whose checkout has just been erased
			e.row, e.body = row, as[[]byte](r[len(r)-1])
			events = append(events, e)
		}
	}
	return events, nil
}

// Outcome is the result of an attempt to deliver a leased event.
type Outcome struct {
	ID        string
	Lease     time.Time // the event's Due value when it was leased
	Delivered bool      // delivered or permanently rejected, so the event is deleted
	Progress            // the event's new status, if Delivered is false
}

// Settle deletes the delivered events and updates the progress of the others, unless another sender has leased them
// since.
func (l *Ledger) Settle(ctx context.Context, outcomes []Outcome) error {
	var t Transaction
	delivered := make(map[string][][]byte) // subjects by type
	for _, o := range outcomes {
		args, err := eventArgs(o.ID)
		if err != nil {
			return err
		}
		if o.Delivered {
			kind := as[string](args["type"])
			delivered[kind] = append(delivered[kind], as[[]byte](args["subject"]))
			continue
		}
		args["lease"], args["due"], args["tries"] = millis(o.Lease), millis(o.Due), int64(o.Tries)
		args["failure"] = strings.Map(printable, o.Failure)
		t.add(args,
			"UPDATE cartd_ledger_outbox SET due_at = nullif(@due, 0), tries = @tries, failure = @failure"+thisEvent+" AND due_at = @lease")
	}
	for _, kind := range slices.Sorted(maps.Keys(delivered)) {
		// coalesce keeps the planner from reading all checkout events through their partial index.
		t.add(Args{"type": kind, "subjects": delivered[kind]},
			"DELETE FROM cartd_ledger_outbox WHERE subject IN @subjects AND coalesce(type, '') = @type")
	}
	return l.db.Run(ctx, t)
}

// printable replaces characters that a database would reject in text or that a terminal would interpret.
func printable(r rune) rune {
	if !unicode.IsPrint(r) {
		return unicode.ReplacementChar
	}
	return r
}

// Undelivered returns the events that are pending or were given up, oldest first, without their payloads.
func (l *Ledger) Undelivered(ctx context.Context) (events []Event, err error) {
	err = l.scan(ctx, outboxTable.with(eventColumns), func(page [][]any) error {
		for _, r := range page {
			events = append(events, asEvent(r))
		}
		return nil
	})
	slices.SortStableFunc(events, func(a, b Event) int { return a.At.Compare(b.At) })
	return events, err
}

// LateOrders counts the undelivered checkout.completed events that were given up, or that occurred before the deadline.
func (l *Ledger) LateOrders(ctx context.Context, deadline time.Time) (int64, error) {
	rows, err := l.run(checkout.WithPriority(ctx, checkout.PriorityReport), Args{"deadline": millis(deadline)},
		"SELECT count(*) FROM cartd_ledger_outbox WHERE type = '"+string(Completed)+"' AND (due_at IS NULL OR occurred_at < @deadline)")
	if err != nil {
		return 0, err
	}
	return as[int64](rows[0][0]), nil
}

// Resend makes an event due now and resets its attempt count. It can also recreate a delivered checkout.opened or
// checkout.completed event. For any other id that is not in the outbox, it returns ErrNoEvent.
func (l *Ledger) Resend(ctx context.Context, id string, now time.Time) error {
	const occurred = "CASE @type WHEN '" + string(Opened) + "' THEN created_at WHEN '" + string(Completed) + "' THEN completed_at END"
	args, err := eventArgs(id)
	if err != nil {
		return err
	}
	args["now"] = millis(now)
	rows, err := l.run(ctx, args,
		insertEvent+"SELECT id, @type, cart, "+occurred+", @now FROM cartd_ledger_checkouts WHERE id = @subject AND "+occurred+
			" IS NOT NULL ON CONFLICT DO NOTHING",
		"UPDATE cartd_ledger_outbox SET due_at = @now, tries = 0"+thisEvent+" RETURNING subject")
	if err == nil && len(rows) == 0 {
		return ErrNoEvent
	}
	return err
}

// Discard deletes an undelivered event. It returns ErrNoEvent if there is none with that id.
func (l *Ledger) Discard(ctx context.Context, id string) error {
	args, err := eventArgs(id)
	if err != nil {
		return err
	}
	rows, err := l.run(ctx, args, "DELETE FROM cartd_ledger_outbox"+thisEvent+" RETURNING subject")
	if err == nil && len(rows) == 0 {
		return ErrNoEvent
	}
	return err
}

// EventFilter selects undelivered events. The zero EventFilter selects all.
type EventFilter struct {
	Type    EventType // empty matches all types
	Except  EventType // a type that never matches
	GivenUp bool      // only events that are no longer retried
}

// Matches reports whether f selects e.
func (f EventFilter) Matches(e Event) bool {
	typeMatches := f.Type == "" || f.Type == e.Type
	stateMatches := !f.GivenUp || e.Due.IsZero()
	return typeMatches && stateMatches && e.Type != f.Except
}

// ResendAll is Resend for the events that f selects. It returns their number.
func (l *Ledger) ResendAll(ctx context.Context, f EventFilter, now time.Time) (int, error) {
	return l.changeEvents(ctx, f, now, "UPDATE cartd_ledger_outbox SET due_at = @now, tries = 0")
}

// DiscardAll is Discard for the events that f selects. It returns their number.
func (l *Ledger) DiscardAll(ctx context.Context, f EventFilter) (int, error) {
	return l.changeEvents(ctx, f, time.Time{}, "DELETE FROM cartd_ledger_outbox")
}

// changeEvents applies a statement to each selected event, in short transactions so that sales go on.
func (l *Ledger) changeEvents(ctx context.Context, f EventFilter, now time.Time, statement string) (changed int, err error) {
	err = l.scan(ctx, outboxTable.with(eventColumns), func(page [][]any) error {
		var t Transaction
		for _, r := range page {
			if f.Matches(asEvent(r)) {
				t.add(Args{"subject": r[0], "type": r[1], "now": millis(now)}, statement+thisEvent+" RETURNING subject")
			}
		}
		if err := l.db.Run(ctx, t); err != nil {
			return err
		}
		for _, s := range t {
			changed += len(s.Rows)
		}
		return nil
	})
	return changed, err
}

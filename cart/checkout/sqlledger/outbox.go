package sqlledger

import (
	"context"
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

// addEvent writes an event of @now for some checkouts. It has no copy of them that an erasure would have to find.
func (l *Ledger) addEvent(t *Transaction, args Args, kind EventType, which string) {
	if l.webhooks {
		t.add(args, insertEvent+"SELECT id, '"+string(kind)+"', cart, @now, @now FROM cartd_ledger_checkouts WHERE "+which+" ON CONFLICT DO NOTHING")
	}
}

// Lease returns up to limit events that are due, the most overdue ones, and keeps them from others until a time.
func (l *Ledger) Lease(ctx context.Context, now, until time.Time, limit int) ([]Event, error) {
	leased, err := l.run(ctx, Args{"now": millis(now), "until": millis(until), "limit": int64(limit)},
		`WITH due AS (SELECT subject, type FROM cartd_ledger_outbox WHERE due_at <= @now ORDER BY due_at LIMIT @limit FOR UPDATE SKIP LOCKED)
		UPDATE cartd_ledger_outbox SET due_at = @until WHERE (subject, type) IN (SELECT subject, type FROM due) RETURNING `+eventColumns+", body")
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
		if row, ok := subjects[e.subject]; ok || e.Type == Abandoned { // else it has just been erased
			e.row, e.body = row, as[[]byte](r[len(r)-1])
			events = append(events, e)
		}
	}
	return events, nil
}

// Outcome is what became of a leased event.
type Outcome struct {
	ID        string
	Lease     time.Time // its Due when it was leased
	Delivered bool
	Progress  // from now on, if it was not
}

// Settle deletes the events that were delivered, and notes the progress of the others unless their lease has passed to somebody else.
func (l *Ledger) Settle(ctx context.Context, outcomes []Outcome) error {
	var t Transaction
	for _, o := range outcomes {
		args, err := eventArgs(o.ID)
		if err != nil {
			return err
		}
		if o.Delivered {
			t.add(args, "DELETE FROM cartd_ledger_outbox"+thisEvent)
			continue
		}
		args["lease"], args["due"], args["tries"] = millis(o.Lease), millis(o.Due), int64(o.Tries)
		args["failure"] = strings.Map(printable, o.Failure)
		t.add(args, "UPDATE cartd_ledger_outbox SET due_at = nullif(@due, 0), tries = @tries, failure = @failure"+thisEvent+" AND due_at = @lease")
	}
	return l.db.Run(ctx, t)
}

// printable replaces what a database refuses in a text, or a terminal obeys.
func printable(r rune) rune {
	if !unicode.IsPrint(r) {
		return unicode.ReplacementChar
	}
	return r
}

// Undelivered returns the events that wait or were given up, the oldest first, without their data.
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

// Resend makes an event due, with all its tries before it. Of those that were delivered it knows the openings and completions.
// For other ids it returns ErrNoEvent.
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

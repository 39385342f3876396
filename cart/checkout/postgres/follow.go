package postgres

import (
	"context"
	"slices"
	"time"

	"cartd/cart/checkout/sqlledger"
)

// overlap is the time allowed between a transaction's start, which dates its rows, and its commit. follow can miss a
// slower transaction, which is then retained only by the processes that report it to a client.
const overlap = 3 * time.Second

// A follower interrupts a catch-up for a health check after fetchFor, and then lists the changes again. If the list is slow,
// it reads for fetchPerList times as long as the list took instead.
const (
	fetchFor     = 3 * time.Second
	fetchPerList = 10
)

const (
	// selectErased lists the recently erased carts, oldest first.
	selectErased = "SELECT cart, TRUE, erased_at FROM cartd_ledger_carts WHERE erased_at > " + horizon + " ORDER BY 3"
	// selectDecided also lists the checkouts that were recently completed or canceled, or whose payment changed.
	selectDecided = `SELECT id, FALSE, decided_at FROM cartd_ledger_checkouts WHERE decided_at > ` + horizon + `
	UNION ALL SELECT checkout, FALSE, changed_at FROM cartd_ledger_payments WHERE changed_at > ` + horizon + `
	UNION ALL ` + selectErased
)

const horizon = "greatest(@since, now() - @lag * INTERVAL '1 millisecond')"

// change is a row of selectDecided.
type change struct {
	sqlledger.Subject
	at int64 // Unix microseconds
}

// follow retains the changes of all processes since the previous call. On a new server, or if this process has just become
// a follower, it goes back by the whole lag. After errBehind or a failure, the next call reads only the remaining changes.
//
// A process that is not a follower still reads erasures, because they may concern the sales that it retains.
func (w *watched) follow(ctx context.Context, s server) error {
	follower := !w.relieved.Load() || !s.missing.HasPayments() // without a survey, only a follower notices a rollback
	appointed := follower && !w.followsAll
	w.followsAll = follower
	if s != w.followed || appointed {
		w.followed, w.followedTo, w.fetched = s, time.Time{}, nil
	}
	if !follower {
		w.followedAt.Store(nil)
		w.skipped = true
		w.recovery.follower.Store(false)
		return w.retainListed(ctx, s, selectErased, func(found *survey) time.Time { return found.lastErasure })
	}
	err := w.retainListed(ctx, s, selectDecided, (*survey).lastChange)
	if err == nil {
		w.followedAt.Store(new(time.Now()))
		w.recovery.follower.Store(true)
	}
	return err
}

// retainListed retains the changes that a query lists. latest returns the time of the latest such change in a survey. Only
// the server's clock is used.
func (w *watched) retainListed(ctx context.Context, s server, query string, latest func(*survey) time.Time) error {
	found := w.surveyed.Load()
	unchanged := found != nil && found.server == s && !latest(found).After(w.followedTo)
	if unchanged {
		w.followedTo, w.fetched = found.now.Add(-overlap), nil // the query would have listed nothing
		return nil
	}

	began := time.Now()
	clock := &sqlledger.Statement{SQL: "SELECT now()"}
	decided := &sqlledger.Statement{SQL: query, Args: sqlledger.Args{"since": w.followedTo, "lag": w.opts.Lag.Milliseconds()}}
	if err := s.Run(ctx, sqlledger.Transaction{clock, decided}); err != nil {
		return err
	}
	limit := max(fetchFor, fetchPerList*time.Since(began))

	if err := w.fetch(ctx, s, w.unread(decided.Rows), limit); err != nil {
		return err
	}
	now, _ := clock.Rows[0][0].(time.Time)
	w.followedTo = now.Add(-overlap)
	return nil
}

// unread returns the listed changes that have to be read, in order, and reduces w.fetched to the listed ones. A paid sale
// is listed twice, so only the last unread change of each subject is returned.
func (w *watched) unread(listed [][]any) (changes []change) {
	fetched := make(map[change]bool, len(listed))
	last := make(map[sqlledger.Subject]change)
	for _, r := range slices.Backward(listed) {
		id, _ := r[0].([]byte)
		at, _ := r[2].(time.Time)
		c := change{at: at.UnixMicro()}
		copy(c.ID[:], id)
		c.Erased, _ = r[1].(bool)

		switch later, repeated := last[c.Subject]; {
		case repeated:
			fetched[c] = c != later // reading the later change covers this one
		case w.fetched[c], w.retained.HasFinal(c.Subject): // in a page, these would make the link seem faster
			fetched[c] = true
		default:
			last[c.Subject] = c
			changes = append(changes, c)
		}
	}

	w.fetched = fetched
	slices.Reverse(changes)
	return changes
}

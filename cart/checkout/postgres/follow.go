package postgres

import (
	"context"
	"time"

	"cartd/cart/checkout/sqlledger"
)

// overlap is the time allowed between a transaction's start, which dates its rows, and its commit. follow can miss a
// slower transaction, which is then retained only by the processes that report it to a client.
const overlap = 3 * time.Second

// selectDecided lists the checkouts that were recently completed or canceled or whose payment changed, and the recently
// erased carts, oldest first.
const selectDecided = `SELECT id, FALSE, decided_at FROM cartd_ledger_checkouts WHERE decided_at > ` + horizon + `
	UNION ALL SELECT checkout, FALSE, changed_at FROM cartd_ledger_payments WHERE changed_at > ` + horizon + `
	UNION ALL SELECT cart, TRUE, erased_at FROM cartd_ledger_carts WHERE erased_at > ` + horizon + " ORDER BY 3"

const horizon = "greatest(@since, now() - @lag * INTERVAL '1 millisecond')"

// change is a row of selectDecided.
type change struct {
	sqlledger.Subject
	at int64 // Unix microseconds
}

// follow retains the sales, cancellations, payment attempts and erasures of all processes since the previous call or, on
// the first call, within the lag. It uses only the server's clock.
func (w *watched) follow(ctx context.Context, s server) error {
	if s != w.followed {
		w.followed, w.followedTo, w.fetched = s, time.Time{}, nil
	}
	found := w.surveyed.Load()
	unchanged := found != nil && found.server == s && !found.lastChange.After(w.followedTo)
	if unchanged {
		w.followedTo, w.fetched = found.now.Add(-overlap), nil // selectDecided would have listed nothing
		return nil
	}
	clock := &sqlledger.Statement{SQL: "SELECT now()"}
	decided := &sqlledger.Statement{SQL: selectDecided, Args: sqlledger.Args{"since": w.followedTo, "lag": w.opts.Lag.Milliseconds()}}
	if err := s.Run(ctx, sqlledger.Transaction{clock, decided}); err != nil {
		return err
	}
	var subjects []sqlledger.Subject
	listed := make(map[change]bool, len(decided.Rows))
	for _, r := range decided.Rows {
		id, _ := r[0].([]byte)
		at, _ := r[2].(time.Time)
		c := change{at: at.UnixMicro()}
		copy(c.ID[:], id)
		c.Erased, _ = r[1].(bool)
		listed[c] = true
		if !w.fetched[c] {
			subjects = append(subjects, c.Subject)
		}
	}
	if err := w.retained.Fetch(ctx, s, subjects); err != nil {
		return err
	}
	now, _ := clock.Rows[0][0].(time.Time)
	w.followedTo, w.fetched = now.Add(-overlap), listed
	return nil
}

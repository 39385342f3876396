package postgres

import (
	"context"
	"time"

	"cartd/cart/checkout/sqlledger"
)

// overlap is the time allowed between a transaction's start, which dates its rows, and its commit. follow can miss a
// slower transaction, which is then retained only by the processes that report it to a client.
const overlap = 3 * time.Second

// selectDecided lists the recently completed or canceled checkouts and the recently erased carts, oldest first.
const selectDecided = `SELECT id, FALSE, decided_at FROM cartd_ledger_checkouts WHERE decided_at > ` + horizon + `
	UNION ALL SELECT cart, TRUE, erased_at FROM cartd_ledger_carts WHERE erased_at > ` + horizon + " ORDER BY 3"

const horizon = "greatest(@since, now() - @lag * INTERVAL '1 millisecond')"

// follow retains the sales, cancellations and erasures of all processes since the previous call or, on the first call,
// within the lag. It uses only the server's clock.
func (w *watched) follow(ctx context.Context, s server) error {
	if s != w.followed {
		w.followed, w.followedTo = s, time.Time{}
	}
	clock := &sqlledger.Statement{SQL: "SELECT now()"}
	decided := &sqlledger.Statement{SQL: selectDecided, Args: sqlledger.Args{"since": w.followedTo, "lag": w.opts.Lag.Milliseconds()}}
	if err := s.Run(ctx, sqlledger.Transaction{clock, decided}); err != nil {
		return err
	}
	subjects := make([]sqlledger.Subject, len(decided.Rows))
	for i, r := range decided.Rows {
		id, _ := r[0].([]byte)
		copy(subjects[i].ID[:], id)
		subjects[i].Erased, _ = r[1].(bool)
	}
	if err := w.retained.Fetch(ctx, s, subjects); err != nil {
		return err
	}
	now, _ := clock.Rows[0][0].(time.Time)
	w.followedTo = now.Add(-overlap)
	return nil
}

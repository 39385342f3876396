package postgres

import (
	"context"
	"time"

	"cartd/cart/checkout/sqlledger"
)

// overlap is how long a transaction may take from its start, which dates its rows, to its commit. A slower one is
// retained only by the processes that report it to a client.
const overlap = 3 * time.Second

// selectDecided lists the checkouts that became final and the carts that were erased, the oldest first.
const selectDecided = `SELECT id, FALSE, decided_at FROM cartd_ledger_checkouts WHERE decided_at > ` + horizon + `
	UNION ALL SELECT cart, TRUE, erased_at FROM cartd_ledger_carts WHERE erased_at > ` + horizon + " ORDER BY 3"

const horizon = "greatest(@since, now() - @lag * INTERVAL '1 millisecond')"

// follow retains what any process has decided since the last call, or at first within the lag. It goes by the server's clock alone.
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

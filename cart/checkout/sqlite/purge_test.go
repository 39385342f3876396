package sqlite

import (
	"strings"
	"testing"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/checkout/ledgertest"
	"cartd/cart/checkout/sqlledger"
)

// A search for rows without a checkout would read the rows of all checkouts that are still to be purged.
func TestPurgeLooksForOrphansOnlyAfterItsBacklog(t *testing.T) {
	const backlog, batch = 5, 2
	p := planner{openDatabase(t), new(strings.Builder)}
	l := sqlledger.New(p, sqlledger.Options{}, nil)
	s := ledgertest.Shop{TB: t, Ledger: l}
	for range backlog {
		s.Buy(s.Reserve(ledgertest.Fresh("")))
	}

	count := func(table string) (rows int) {
		s.Check(p.db.QueryRowContext(t.Context(), "SELECT count(*) FROM cartd_ledger_"+table).Scan(&rows))
		return rows
	}
	s.Equal("payments before the purge", count("payments"), backlog)

	for more := true; more; {
		p.plans.Reset()
		var err error
		more, err = l.Purge(t.Context(), time.Now().Add(checkout.Retention+time.Hour), batch)
		s.Check(err)

		searched := strings.Contains(p.plans.String(), "cartd_ledger_payments_age")
		if left := count("checkouts"); searched != (left == 0) {
			t.Errorf("with %d checkouts left, searched for old payments: %t", left, searched)
		}
	}

	for _, table := range []string{"checkouts", "payments", "turns", "sold"} {
		s.Equal(table+" after the purge", count(table), 0)
	}
}

package postgres

import (
	"strings"
	"testing"
	"time"

	"cartd/cart/checkout/ledgertest"
	"cartd/cart/checkout/sqlledger"
	"cartd/migrations/additions"
)

func TestLedgerWithOnlyThePaymentTables(t *testing.T) {
	pg := startServer(t)
	db := createOlderLedger(t, pg.URL)
	execute(t, pg.URL, strings.Join(additions.Payments.SQL(), ";")+`;
		CREATE ROLE shop LOGIN; REVOKE CREATE ON SCHEMA public FROM PUBLIC;
		GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO shop`)
	url := strings.Replace(pg.URL, "cartd@", "shop@", 1)
	n := open(t, url, Options{})
	paying := n.Reserve(ledgertest.Fresh(""))
	n.WantBlocked(paying.Rival(), paying, 1)
	n.Sell(paying)

	// write stores a row in each of the two later tables, and counts the rows that it reads back.
	write := func(s server) (int64, error) {
		args := sqlledger.Args{"id": []byte("id")}
		count := &sqlledger.Statement{Args: args, SQL: `SELECT
			(SELECT count(*) FROM cartd_ledger_attempts WHERE cartd_ledger_attempts.checkout = @id AND attempt > 0 AND reference <> '') +
			(SELECT count(*) FROM cartd_ledger_deferred_erasures WHERE cart = @id)`}
		err := s.Run(t.Context(), sqlledger.Transaction{
			{Args: args, SQL: "INSERT INTO cartd_ledger_attempts VALUES (@id, 1, 0, 'pi_1') ON CONFLICT DO NOTHING"},
			{Args: args, SQL: "INSERT INTO cartd_ledger_deferred_erasures VALUES (@id, 0) ON CONFLICT DO NOTHING"},
			{SQL: "SELECT cart FROM cartd_ledger_deferred_erasures FOR UPDATE"},
			count,
		})
		if err != nil {
			return 0, err
		}
		rows, _ := count.Rows[0][0].(int64)
		return rows, nil
	}
	wantRows := func(what string, want int64) server {
		s, _, err := (&watched{db: db}).identify(t.Context())
		n.Check(err)
		rows, err := write(s)
		n.Check(err)
		n.Equal(what, rows, want)
		return s
	}
	purges := func() bool {
		_, err := n.l.Purge(t.Context(), time.Now(), 1)
		return err == nil
	}
	stale := wantRows("rows without the tables", 0)

	_, err := Migrate(t.Context(), pg.URL, Options{})
	n.Check(err)
	wantRows("rows with the tables", 2)
	_, err = write(stale)
	n.Equal("a write by a process that has not noticed the tables", err, errOtherServer)
	n.await("the node notices the tables", purges)

	execute(t, pg.URL, "DROP TABLE cartd_ledger_attempts")
	wantRows("rows with one table", 1)
	n.await("the node notices the dropped table", purges)
}

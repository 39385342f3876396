package postgres

import (
	"fmt"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"cartd/cart/checkout/ledgertest"
	"cartd/cart/rules"
	"cartd/internal/testutil/pgtest"
)

// insertOldCheckouts adds checkouts from 1970. Every second one has a payment, a watch and a turn.
const insertOldCheckouts = `CREATE TEMP TABLE ids AS SELECT n, decode(md5(n::TEXT), 'hex') AS id FROM generate_series(1, %d) AS n;
	CREATE TEMP TABLE paid AS SELECT * FROM ids WHERE mod(n, 2) = 0;
	INSERT INTO cartd_ledger_carts SELECT id, n FROM ids;
	INSERT INTO cartd_ledger_checkouts SELECT id, id, NULL, 'expired', NULL, NULL, n, n FROM ids;
	INSERT INTO cartd_ledger_turns SELECT id, id, 0, n FROM paid;
	INSERT INTO cartd_ledger_payments SELECT id, 1, 0, 0, n, 0, '' FROM paid;
	INSERT INTO cartd_ledger_watches SELECT id, 1, n, n, '', '', NULL, NULL, FALSE, NULL, FALSE FROM paid`

// openAged returns a ledger with old checkouts, and without statistics.
func openAged(t *testing.T, checkouts int) (n node, url string) {
	url = startServer(t, "autovacuum=off", "shared_preload_libraries=pg_stat_statements").URL
	n = open(t, url, Options{Timeout: time.Minute})
	execute(t, url, "CREATE EXTENSION pg_stat_statements")
	execute(t, url, fmt.Sprintf(insertOldCheckouts, checkouts))
	return n, url
}

// blocksOf returns how many blocks the costliest statement of work reads in a call.
func blocksOf(n node, url string, work func()) (blocks int) {
	conn, err := pgx.Connect(n.Context(), url)
	n.Check(err)
	defer func() { n.Check(conn.Close(n.Context())) }()
	_, err = conn.Exec(n.Context(), "SELECT pg_stat_statements_reset()")
	n.Check(err)

	work()

	const costliest = `SELECT max((shared_blks_hit + shared_blks_read) / calls) FROM pg_stat_statements
		WHERE query LIKE '%cartd_ledger%' AND query NOT LIKE 'SELECT now()%' -- the health check`
	n.Check(conn.QueryRow(n.Context(), costliest).Scan(&blocks))
	return blocks
}

func TestPurgeDoesNotReadItsBacklog(t *testing.T) {
	const backlog, batch, blocksPerRow = 10_000, 100, 20
	n, url := openAged(t, backlog)
	execute(t, url, "ANALYZE")

	blocks := blocksOf(n, url, func() {
		for more := true; more; {
			var err error
			more, err = n.l.Purge(t.Context(), time.Now(), batch)
			n.Check(err)
		}
	})
	if blocks > batch*blocksPerRow {
		t.Errorf("a statement reads %d blocks for a batch of %d", blocks, batch)
	}

	for _, table := range []string{"carts", "checkouts", "turns", "payments", "watches"} {
		left, err := pgtest.Count(url, "cartd_ledger_"+table)
		n.Check(err)
		n.Equal(table+" after the purge", left, 0)
	}
}

func TestErasureNeedsNoStatistics(t *testing.T) {
	n, url := openAged(t, 30_000)
	guest := n.Buy(ledgertest.Fresh(""))

	blocks := blocksOf(n, url, func() {
		n.Check(n.l.EraseGuests(t.Context(), []rules.ID{guest.Row.Cart}, time.Now()))
	})
	if blocks > 200 {
		t.Errorf("a statement reads %d blocks to erase one guest", blocks)
	}
	n.WantAnonymous(guest)
}

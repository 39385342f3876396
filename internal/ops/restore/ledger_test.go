package restore

import (
	"errors"
	"io"
	"log/slog"
	"strings"
	"testing"

	"cartd/cart/checkout/ledgertest"
	pgledger "cartd/cart/checkout/postgres"
	fileledger "cartd/cart/checkout/sqlite"
	"cartd/cart/checkout/sqlledger"
	"cartd/internal/engine/watch"
	"cartd/internal/testutil/pgtest"
)

func TestRestoreExplainsAMissingWatchTable(t *testing.T) {
	source, err := fileledger.Open(t.Context(), t.TempDir(), sqlledger.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer source.Close()
	c := ledgertest.Fresh("")
	c.Sale.Watched = true
	ledgertest.Shop{TB: t, Ledger: source}.Open(c)
	if _, err := source.StartPayment(t.Context(), c.Sale); err != nil {
		t.Fatal(err)
	}

	log := slog.New(slog.DiscardHandler)
	pg := pgtest.Start(t)
	if _, err := pgledger.Migrate(t.Context(), pg.URL, nil); err != nil {
		t.Fatal(err)
	}
	const role = "CREATE ROLE shop LOGIN; GRANT ALL ON ALL TABLES IN SCHEMA public TO shop; REVOKE ALL ON cartd_ledger_watches FROM shop"
	if err := pgtest.Exec(pg.URL, role); err != nil {
		t.Fatal(err)
	}
	target, err := Target{DatabaseURL: strings.Replace(pg.URL, "cartd@", "shop@", 1)}.OpenLedger(t.Context(), log)
	if err != nil {
		t.Fatal(err)
	}
	defer target.Close()
	err = (&restoration{log: log}).joinCheckouts(t.Context(), source, target, true, io.Discard)
	if !errors.Is(err, watch.ErrNoTable) || !strings.Contains(err.Error(), "run cartd migrate") {
		t.Errorf("got %v", err)
	}
}

package postgres

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"cartd/cart/checkout/ledgertest"
	"cartd/cart/checkout/sqlledger"
)

func TestRoleThatMayNotUseTheLaterTables(t *testing.T) {
	const later = "cartd_ledger_attempts, cartd_ledger_deferred_erasures, cartd_ledger_holds, cartd_ledger_hold_counters, " +
		"cartd_ledger_customer_merges, cartd_ledger_watches, cartd_ledger_processing"
	pg := startServer(t)
	if _, err := Migrate(t.Context(), pg.URL, Options{}); err != nil {
		t.Fatal(err)
	}
	execute(t, pg.URL, `CREATE ROLE shop LOGIN; GRANT ALL ON ALL TABLES IN SCHEMA public TO shop;
		REVOKE ALL ON cartd_ledger_additions, `+later+` FROM shop`)
	logFile, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = logFile.Close() })
	logger := slog.New(slog.NewTextHandler(logFile, &slog.HandlerOptions{Level: slog.LevelWarn}))
	url := strings.Replace(pg.URL, "cartd@", "shop@", 1)
	n := open(t, url, Options{Options: sqlledger.Options{Logger: logger}})
	sellAtSecondAttempt := func() {
		o := n.Reserve(ledgertest.Fresh(""))
		n.SetReference(o, 1, "pi_1")
		n.FailPayment(o, 1)
		n.StartPayment(o)
		n.Sell(o)
	}
	sellAtSecondAttempt()
	n.Open(ledgertest.Fresh("eve"))
	n.Erase("eve")

	db := createOlderLedger(t, url)
	seesAll := func(opts Options) bool {
		s, _, err := (&watched{db: db, opts: opts}).identify(t.Context())
		n.Check(err)
		return s.missing == 0
	}
	n.Equal("a reader without SELECT uses the tables", seesAll(Options{ReadOnly: true}), false)
	execute(t, pg.URL, "GRANT SELECT ON "+later+" TO shop")
	n.Equal("a reader with SELECT uses the tables", seesAll(Options{ReadOnly: true}), true)
	execute(t, pg.URL, "GRANT INSERT, UPDATE ON "+later+" TO shop")
	n.Equal("a writer without DELETE uses the tables", seesAll(Options{}), false)
	sellAtSecondAttempt()

	log, err := os.ReadFile(logFile.Name())
	n.Check(err)
	remedy := "GRANT SELECT, INSERT, UPDATE, DELETE ON " + later + " TO shop"
	if strings.Count(string(log), "\n") != 1 || !strings.Contains(string(log), remedy) {
		t.Errorf("got the log %q, want one warning with %q", log, remedy)
	}

	execute(t, pg.URL, remedy)
	n.await("the node notices the privileges", func() bool {
		_, err := n.l.Purge(t.Context(), time.Now(), 1)
		return err == nil
	})
	sellAtSecondAttempt()
	var kept int
	n.Check((&watched{db: db}).queryRow(t.Context(), "SELECT count(*) FROM cartd_ledger_attempts", &kept))
	n.Equal("earlier attempts", kept, 1)
}

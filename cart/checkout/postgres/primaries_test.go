package postgres

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"cartd/cart/checkout/ledgertest"
	store "cartd/cart/postgres"
	"cartd/internal/base/pg"
	"cartd/internal/base/pg/primary"
	"cartd/internal/testutil/pgtest"
)

func TestOldPrimaryReturns(t *testing.T) {
	for _, lag := range []time.Duration{0, time.Hour} {
		t.Run(lag.String(), func(t *testing.T) {
			old := startServer(t)
			opts := Options{Lag: lag, Lazy: true}
			open(t, old.URL, Options{})
			promoted := old.Standby(t)
			url := old.Either(promoted)
			running := open(t, url, opts)

			old.Kill(t)
			promoted.Promote(t)
			running.await("the new timeline is recorded", func() bool {
				rows, _ := pgtest.Count(promoted.URL, "cartd_ledger WHERE timeline = '00000002'")
				return rows == 1
			})
			running.stats() // waits for the end of the pause
			sold := running.Buy(ledgertest.Fresh("ann"))
			old.Restart(t)
			running.await("the old primary is reported", func() bool { return len(running.l.Rivals()) == 1 })

			promoted.Stop(t)
			running.await("the ledger is unavailable", func() bool {
				_, err := running.l.ID(t.Context())
				return err != nil
			})
			promoted.Restart(t)
			for _, n := range []node{running, open(t, url, opts)} {
				n.stats()
				n.Refuse(sold.Rival(), sold)
			}
			reader := open(t, url, Options{ReadOnly: true})
			reader.Equal("the sale", reader.Get(sold), running.Get(sold))
			if rows, err := pgtest.Count(old.URL, "cartd_ledger_checkouts"); rows > 0 || err != nil {
				t.Errorf("the old primary has %d checkouts; error: %v", rows, err)
			}
		})
	}
}

// The carts' nodes are down during the failover, so their record on both servers names the old timeline.
func TestFailoverInADatabaseOfCarts(t *testing.T) {
	for _, lag := range []time.Duration{0, time.Hour} {
		t.Run(lag.String(), func(t *testing.T) {
			old := startServer(t)
			shop := open(t, old.URL, Options{})
			_, err := store.Migrate(t.Context(), old.URL, pg.Options{})
			shop.Check(err)
			shop.Check(pgtest.Exec(old.URL, primary.InsertTimeline))
			promoted := old.Standby(t)
			url := old.Either(promoted)
			opts := Options{Lag: lag, Lazy: true}

			old.Kill(t)
			promoted.Promote(t)
			running := open(t, url, opts)
			running.stats() // waits for the end of the pause
			sold := running.Buy(ledgertest.Fresh("ann"))

			old.Restart(t)
			started := open(t, url, opts)
			started.stats()
			started.Refuse(sold.Rival(), sold)
		})
	}
}

func TestRoleThatCannotRecordAFailoverIsWarned(t *testing.T) {
	server := startServer(t)
	owner := open(t, server.URL, Options{})
	_, err := store.Migrate(t.Context(), server.URL, pg.Options{})
	owner.Check(err)
	owner.Check(pgtest.Exec(server.URL, `CREATE ROLE shop LOGIN;
		GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO shop;
		REVOKE INSERT ON cartd_timelines FROM shop`))

	logFile, err := os.Create(filepath.Join(t.TempDir(), "log"))
	owner.Check(err)
	t.Cleanup(func() { _ = logFile.Close() })
	opts := Options{Lag: time.Hour, Lazy: true}
	opts.Logger = slog.New(slog.NewTextHandler(logFile, nil))
	shop := open(t, strings.Replace(server.Either(server.Standby(t)), "cartd@", "shop@", 1), opts)
	shop.stats()
	shop.Buy(ledgertest.Fresh("ann"))

	log, err := os.ReadFile(logFile.Name())
	owner.Check(err)
	if want := "GRANT INSERT ON cartd_timelines TO shop"; !strings.Contains(string(log), want) {
		t.Errorf("the log lacks %q:\n%s", want, log)
	}
}

func TestTwoPromotionsToOneTimeline(t *testing.T) {
	lost := startServer(t)
	opts := Options{Lag: time.Hour, Lazy: true}
	open(t, lost.URL, opts).stats()
	first := lost.Standby(t)
	second := lost.Standby(t) // so first has the longer uptime
	lost.Kill(t)
	first.Promote(t)
	open(t, first.URL, opts).stats()
	second.Promote(t)
	running := open(t, second.URL, opts)
	running.stats()
	sold := running.Buy(ledgertest.Fresh("ann"))

	started := open(t, first.Either(second), opts)
	started.stats()
	started.Refuse(sold.Rival(), sold)
}

func TestStartBesideASilentStandby(t *testing.T) {
	primary := startServer(t)
	standby := primary.Standby(t)
	standby.Pause(t)
	defer standby.Resume(t)
	open(t, primary.Either(standby), Options{Lazy: true}).Buy(ledgertest.Fresh("ann"))
}

package postgres

import (
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"cartd/cart/checkout"
	"cartd/cart/checkout/ledgertest"
	"cartd/cart/checkout/sqlledger"
	store "cartd/cart/postgres"
	"cartd/internal/base/pg"
	"cartd/internal/testutil"
	"cartd/internal/testutil/pgtest"
	"cartd/migrations/additions"
)

// The conformance tests for a plain server are in package sqlledger.

func TestMain(m *testing.M) {
	goleak.VerifyTestMain(m, goleak.Cleanup(func(code int) {
		_ = os.RemoveAll(template) // best effort, since it is a temporary directory
		os.Exit(code)
	}))
}

// All servers start from the files of one initdb.
var (
	template     = filepath.Join(os.TempDir(), "ledger-"+rand.Text())
	makeTemplate = sync.OnceValue(func() error { return pgtest.Init(template, "--wal-segsize=1") })
)

func startServer(t *testing.T, settings ...string) *pgtest.Server {
	t.Helper()
	testutil.SkipUnlessLong(t)
	t.Parallel()
	if err := makeTemplate(); errors.Is(err, pgtest.ErrNoBinaries) {
		testutil.Missing(t, err)
	} else if err != nil {
		t.Fatal(err)
	}
	return pgtest.StartWith(t, pgtest.Options{Data: template, Settings: settings})
}

// node is the ledger of one process.
type node struct {
	ledgertest.Shop
	l *Ledger
}

func open(t *testing.T, url string, opts Options) node {
	t.Helper()
	opts.Webhooks = true
	l, err := Open(t.Context(), url, opts)
	if err != nil {
		t.Fatal(err)
	}
	n := node{ledgertest.Shop{TB: t, Ledger: l}, l}
	t.Cleanup(func() { n.Check(l.Close()) })
	return n
}

func (n node) await(what string, holds func() bool) {
	n.Helper()
	for deadline := time.Now().Add(time.Minute); !holds(); <-time.After(5 * time.Millisecond) {
		if time.Now().After(deadline) {
			_, err := n.l.ID(n.Context())
			n.Fatalf("timed out waiting until %s: %v", what, err)
		}
	}
}

// stats returns the ledger's statistics, retrying until the ledger responds.
func (n node) stats() (stats sqlledger.Stats) {
	n.Helper()
	n.await("the ledger responds", func() bool {
		var err error
		stats, err = n.l.Stats(n.Context())
		return err == nil
	})
	return stats
}

func execute(t *testing.T, url, statements string) {
	t.Helper()
	if err := pgtest.Exec(url, statements); err != nil {
		t.Fatal(err)
	}
}

const truncate = `TRUNCATE cartd_ledger_carts, cartd_ledger_checkouts, cartd_ledger_offers, cartd_ledger_openings, cartd_ledger_sold, cartd_ledger_turns,
	cartd_ledger_uncleared, cartd_ledger_searches, cartd_ledger_outbox`

// Serializable isolation is CockroachDB's default. It aborts conflicting transactions, which must then be retried.
func TestContractSerializableBehindPooler(t *testing.T) {
	server := startServer(t, "default_transaction_isolation=serializable")
	execute(t, server.URL, `CREATE FUNCTION public.version() RETURNS TEXT LANGUAGE SQL AS $$ SELECT 'CockroachDB' $$;
		ALTER DATABASE postgres SET search_path = public, pg_catalog`)
	n := open(t, server.Bouncer(t, "pool_mode=transaction", "default_pool_size=3").URL("postgres"), Options{})
	ledgertest.Run(t, func(t *testing.T) checkout.Ledger {
		execute(t, server.URL, truncate+", cartd_ledger_payments, cartd_ledger_reservations")
		return n.l
	})
}

func TestContractWithUnusualSettings(t *testing.T) {
	testutil.SkipUnlessLong(t)
	for name, isPooled := range map[string]bool{"direct": false, "pooler": true} {
		t.Run(name, func(t *testing.T) {
			server := startServer(t, pgtest.UnusualSettings...)
			url := server.URL
			if isPooled {
				url = server.Bouncer(t, "pool_mode=transaction").URL("postgres")
			}

			n := open(t, url, Options{})
			ledgertest.Run(t, func(t *testing.T) checkout.Ledger {
				execute(t, server.URL, truncate+", cartd_ledger_payments, cartd_ledger_reservations")
				return n.l
			})
		})
	}
}

// Normally the server would break a deadlock and the ledger would retry, which hides it. With this deadlock_timeout, a
// deadlock lasts until the statement times out.
func TestCompletionsDoNotDeadlock(t *testing.T) {
	n := open(t, startServer(t, "deadlock_timeout=1h").URL, Options{})
	for range 5 {
		keys := make([]checkout.Key, 1000)
		for i := range keys {
			keys[i] = ledgertest.NewID()
		}
		a, b := ledgertest.NewOffer("", ledgertest.NewCart(), keys...), ledgertest.NewOffer("", ledgertest.NewCart(), keys...)
		slices.Reverse(b.Sale.Keys)
		n.Open(a)
		n.Open(b)
		var other sync.WaitGroup
		other.Go(func() { n.Sell(a) })
		n.Sell(b)
		other.Wait()
	}
	n.Equal("sales", n.stats().Uncleared, int64(5))
}

func TestSetUp(t *testing.T) {
	server := startServer(t, "fsync=off")
	wantError := func(opts Options, want error) {
		t.Helper()
		if _, err := Open(t.Context(), server.URL, opts); !errors.Is(err, want) {
			t.Errorf("got %v, want %v", err, want)
		}
	}
	wantError(Options{}, pg.ErrUnsafe)
	wantError(Options{ReadOnly: true}, sqlledger.ErrNone)

	execute(t, server.URL, "CREATE ROLE shop LOGIN; REVOKE CREATE ON SCHEMA public FROM PUBLIC; "+
		"ALTER DEFAULT PRIVILEGES GRANT SELECT, INSERT, UPDATE, DELETE ON TABLES TO shop")
	server.Stop(t)
	n := open(t, strings.Replace(server.URL, "cartd@", "shop@", 1), Options{Lazy: true, FsyncElsewhere: true, Lag: time.Minute})
	n.Equal("an erasure fails while the database is down", n.l.Erase(t.Context(), "ann", nil, time.Now()) != nil, true)
	server.Restart(t)
	n.await("the ledger reports ErrNotMigrated", func() bool {
		_, err := n.l.ID(t.Context())
		return errors.Is(err, ErrNotMigrated)
	})
	n.Erase("ann")
	m, err := Migrate(t.Context(), server.URL, Options{})
	n.Check(err)
	n.Equal("migration", m, additions.Migration{To: 1})
	n.stats()
	n.Buy(ledgertest.Fresh(""))

	m, err = store.Migrate(t.Context(), server.URL, pg.Options{})
	n.Check(err)
	n.Equal("version of the carts' schema before", m.From, int64(0))
	execute(t, server.URL, "INSERT INTO cartd_ledger_db_version (version_id, is_applied) VALUES (999, TRUE)")
	wantError(Options{FsyncElsewhere: true}, additions.ErrNewerSchema)
}

func TestBesideTheTablesOfAShop(t *testing.T) {
	server := startServer(t)
	for _, suffix := range []string{"", "_outbox", "_db_version"} {
		execute(t, server.URL, "CREATE TABLE ledger"+suffix+" (amount INT PRIMARY KEY)")
	}
	open(t, server.URL, Options{}).Buy(ledgertest.Fresh(""))
}

// With TLS and a password, connecting to a server on another continent takes more than 2 s.
func TestSlowConnect(t *testing.T) {
	server := startServer(t)
	open(t, server.URL, Options{})
	execute(t, server.URL, "ALTER SYSTEM SET pre_auth_delay = 3")
	execute(t, server.URL, "SELECT pg_reload_conf()")
	n := open(t, server.URL, Options{})
	n.Buy(ledgertest.Fresh(""))
	if l, err := Open(t.Context(), server.URL+"&connect_timeout=1", Options{}); err == nil {
		t.Error("connect_timeout is ignored", l.Close())
	}
}

func TestTruncatedLedgerGetsANewID(t *testing.T) {
	server := startServer(t)
	n := open(t, server.URL, Options{})
	o := ledgertest.Fresh("")
	n.Open(o)
	execute(t, server.URL, truncate+", cartd_ledger")
	n.await("the loss is reported", func() bool {
		_, err := n.l.Get(t.Context(), o.Row.ID)
		return errors.Is(err, checkout.ErrIncomplete)
	})
}

package postgres

import (
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"cartd/cart/checkout"
	"cartd/cart/checkout/ledgertest"
	"cartd/cart/checkout/sqlledger"
	basepg "cartd/internal/base/pg"
)

// createOlderLedger creates the ledger as the release before payment attempts did.
func createOlderLedger(t *testing.T, url string) *basepg.DB {
	t.Helper()
	db, err := basepg.Open(url, basepg.DBOptions{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(db.Close)
	if _, err := migrate(t.Context(), db); err != nil {
		t.Fatal(err)
	}
	return db
}

func TestRoleThatCannotAddThePaymentTables(t *testing.T) {
	pg := startServer(t)
	db := createOlderLedger(t, pg.URL)
	execute(t, pg.URL, `CREATE ROLE "the shop" LOGIN; REVOKE CREATE ON SCHEMA public FROM PUBLIC;
		GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO "the shop"`)
	n := open(t, strings.Replace(pg.URL, "cartd@", "the%20shop@", 1), Options{})
	ledgertest.RunWithoutAdditions(t, func(t *testing.T) checkout.Ledger {
		execute(t, pg.URL, truncate)
		return n.l
	})
	follower := open(t, strings.Replace(pg.URL, "cartd@", "the%20shop@", 1), Options{Lag: time.Hour})
	sold, o := n.Buy(ledgertest.Fresh("")), ledgertest.Fresh("")
	follower.await("sales are retained", func() bool { return follower.stats().Retained > 0 })
	n.Open(o)
	_, err := n.l.StartPayment(t.Context(), o.Sale)
	n.Equal("a payment is rejected", errors.Is(err, checkout.ErrNoPayments), true)
	stale, _, err := (&watched{db: db}).identify(t.Context())
	n.Check(err)

	_, err = Migrate(t.Context(), pg.URL, Options{})
	n.Check(err)
	n.await("a payment starts, without a GRANT or a restart", func() bool {
		result, _ := n.l.StartPayment(t.Context(), o.Sale)
		return result.Started
	})
	n.Refuse(sold.Rival(), sold)
	rival := o.Rival()
	n.WantBlocked(rival, o, 1)
	_, _, err = sqlledger.New(stale, sqlledger.Options{}, nil).Sell(t.Context(), rival.Sale)
	n.Equal("a sale by a process that has not noticed the tables", err, errOtherServer)
}

func TestConcurrentUpgrade(t *testing.T) {
	pg := startServer(t)
	createOlderLedger(t, pg.URL)
	var starting sync.WaitGroup
	for range 4 {
		starting.Go(func() {
			l, err := Open(t.Context(), pg.URL, Options{})
			if err != nil {
				t.Error(err)
				return
			}
			s := ledgertest.Shop{TB: t, Ledger: l}
			s.Reserve(ledgertest.Fresh(""))
			s.Check(l.Close())
		})
	}
	starting.Wait()
}

func TestLargeLedgerIsIndexedWhileSelling(t *testing.T) {
	pg := startServer(t)
	db := createOlderLedger(t, pg.URL)
	execute(t, pg.URL, `INSERT INTO cartd_ledger_checkouts (id, cart, state, order_id, created_at, expires_at, completed_at)
		SELECT decode(md5(i::TEXT), 'hex'), 'cart', 'completed', i, i, i, i FROM generate_series(1, 3000) AS i; ANALYZE`)
	conn, err := pgx.Connect(t.Context(), pg.URL)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close(t.Context()) }()
	_, err = conn.Exec(t.Context(), "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1") // like a dump, it holds the build up
	n := open(t, pg.URL, Options{})
	n.Check(err)
	indexes := func(condition string) (count int) {
		n.Check((&watched{db: db}).queryRow(t.Context(), `SELECT count(*) FROM pg_index JOIN pg_class ON oid = indexrelid
			WHERE relname IN ('cartd_ledger_checkouts_completion', 'cartd_ledger_checkouts_order') AND `+condition, &count))
		return count
	}
	n.await("a build starts", func() bool { return indexes("NOT indisvalid") == 1 })
	n.Buy(ledgertest.Fresh(""))

	execute(t, pg.URL, "SELECT pg_cancel_backend(pid) FROM pg_stat_progress_create_index")
	_, err = conn.Exec(t.Context(), "COMMIT")
	n.Check(err)
	_, err = Migrate(t.Context(), pg.URL, Options{})
	n.Check(err)
	n.Equal("valid indexes after an interrupted build", indexes("indisvalid"), 2)
}

// Under REPEATABLE READ, a sale would not see a reservation that it had waited for.
func TestContractWhenTheDefaultIsRepeatableRead(t *testing.T) {
	pg := startServer(t, "deadlock_timeout=1h")
	execute(t, pg.URL, "ALTER DATABASE postgres SET default_transaction_isolation = 'repeatable read'")
	n := open(t, pg.URL, Options{})
	ledgertest.Run(t, func(t *testing.T) checkout.Ledger {
		if !strings.Contains(t.Name(), "Racing") {
			t.Skip("the isolation level matters only in races")
		}
		return n.l
	})
}

func TestAttemptsSurviveAFailover(t *testing.T) {
	primary := startServer(t)
	seller := open(t, primary.URL, Options{}) // retains nothing
	failed, retried, erased := seller.Reserve(ledgertest.Fresh("")), seller.Reserve(ledgertest.Fresh("")), ledgertest.Fresh("eve")
	seller.Open(erased)
	standby := primary.Standby(t)
	standby.Stop(t)

	seller.FailPayment(failed, 1)
	seller.FailPayment(retried, 1)
	seller.StartPayment(retried)
	seller.SetReference(retried, 2, "pi_2")
	seller.StartPayment(erased)
	seller.Erase("eve")
	unknown, sold := seller.Reserve(ledgertest.Fresh("")), seller.Reserve(ledgertest.Fresh(""))
	seller.Sell(sold)
	all := []ledgertest.Offer{failed, retried, erased, unknown, sold}
	var want []checkout.Row
	for _, o := range all {
		want = append(want, seller.Get(o))
	}
	n := open(t, primary.Either(standby), Options{Lag: time.Hour})
	n.await("the seller's changes are retained", func() bool { return n.stats().Retained == int64(len(all))+1 })

	primary.Kill(t)
	standby.Restart(t)
	standby.Promote(t)
	n.Equal("pending attempts", n.stats().PendingPayments, int64(3))
	for i, o := range all {
		n.Equal("checkout", n.Get(o), want[i])
	}
	n.WantBlocked(retried.Rival(), retried, 2)
	n.WantBlocked(erased.Rival(), erased, 1)
	n.WantBlocked(unknown.Rival(), unknown, 1)
	n.Equal("the attempt after a failed one", n.StartPayment(failed).Head.Attempts.Started, 2)

	execute(t, standby.URL, "DROP TABLE cartd_ledger_payments, cartd_ledger_reservations")
	n.await("dropped tables are refilled", func() bool { return n.stats().PendingPayments == 4 })
}

func TestSalesContinueWhileTablesAreAdded(t *testing.T) {
	pg := startServer(t)
	createOlderLedger(t, pg.URL)
	execute(t, pg.URL, `CREATE ROLE shop LOGIN; REVOKE CREATE ON SCHEMA public FROM PUBLIC;
		GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO shop`)
	n := open(t, strings.Replace(pg.URL, "cartd@", "shop@", 1), Options{Lag: time.Hour})

	var migrated atomic.Bool
	var sales atomic.Int64
	var shoppers sync.WaitGroup
	for range 3 {
		shoppers.Go(func() {
			for last := false; !last && !t.Failed(); {
				last = migrated.Load()
				n.Buy(ledgertest.Fresh(""))
				sales.Add(1)
			}
		})
	}
	_, err := Migrate(t.Context(), pg.URL, Options{})
	migrated.Store(true)
	shoppers.Wait()

	n.Check(err)
	n.Equal("sales", n.stats().Uncleared, sales.Load())
}

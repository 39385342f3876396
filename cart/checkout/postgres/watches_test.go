package postgres

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"cartd/cart/checkout"
	"cartd/cart/checkout/ledgertest"
	"cartd/cart/rules"
)

// watched opens an offer, and starts a watched attempt with a reference.
func (n node) watched(o ledgertest.Offer) ledgertest.Offer {
	n.Helper()
	o.Sale.Watched, o.Sale.FieldsHash = true, "hash"
	n.Reserve(o)
	_, err := n.l.SetWatchedReference(n.Context(), o.Row.ID, 1, "pay-1", o.Sale.Now)
	n.Check(err)
	return o
}

func (n node) leaseWatches(now time.Time) []checkout.WatchLease {
	n.Helper()
	leases, err := n.l.LeaseWatches(n.Context(), now, 10)
	n.Check(err)
	return leases
}

// managedPurchase makes the ledger calls of an opening, pay and settle. TestCallsOfAPurchase in package payment checks that the
// services make no others.
func (n node) managedPurchase(o ledgertest.Offer) (total cost) {
	n.Helper()
	ctx, id := context.WithValue(n.Context(), costTracer{}, &total), o.Row.ID
	check := func(_ any, err error) { n.Check(err) }
	carts := []rules.ID{o.Row.Cart}
	o.Sale.Watched, o.Sale.Attempt = true, 1
	check(n.l.Survey(ctx, checkout.Inquiry{Key: o.Key, Keys: o.Sale.Keys, Carts: carts, Now: o.Sale.Now}))
	check(n.l.Insert(ctx, o.CheckedOpening()))
	check(n.l.Get(ctx, id))
	check(n.l.StartPayment(ctx, o.Sale))
	check(n.l.SetWatchedReference(ctx, id, 1, "pay-1", o.Sale.Now))
	check(n.l.Get(ctx, id))
	head, _, err := n.l.Sell(ctx, o.Sale)
	n.Check(err)
	n.Equal("state", head.State, checkout.Completed)
	return total
}

// refundLatePayment makes the ledger calls with which scheduled checks end a failed attempt that took money.
func (n node) refundLatePayment() {
	n.Helper()
	ctx, o := n.Context(), n.watched(ledgertest.Fresh(""))
	n.FailPayment(o, 1)
	n.Check(n.l.RestartWatches(ctx, o.Row.ID, []int{1}, o.Sale.Now))
	_, _, err := n.l.RecordRefund(ctx, o.Row.ID, 1, o.Sale.Now)
	n.Check(err)
	for _, lease := range n.leaseWatches(o.Sale.Now.Add(checkout.MinWatchInterval)) {
		_, err := n.l.EndWatch(ctx, lease)
		n.Check(err)
	}
}

func TestCostOfAManagedPurchase(t *testing.T) {
	n := open(t, startServer(t).URL, Options{Tracer: costTracer{}, Timeout: time.Minute})
	n.Equal("round trips", n.managedPurchase(offerWithHolds(0)).Trips, 7)
	n.Equal("round trips with holds", n.managedPurchase(offerWithHolds(3)).Trips, 7)
}

func TestWatchesCostNothingUntilDue(t *testing.T) {
	server := startServer(t)
	idle, seller := open(t, server.URL, Options{Tracer: costTracer{}}), open(t, server.URL, Options{})
	p := idle.awaitSummary()
	poll := func(at time.Time) (due bool, trips int) {
		var total cost
		d, err := p.Due(context.WithValue(t.Context(), costTracer{}, &total), at, checkout.ID{}, 10)
		idle.Check(err)
		return d.Watches, total.Trips
	}
	o := seller.watched(ledgertest.Fresh(""))
	idle.await("the watch is due", func() bool { due, _ := poll(o.Sale.Now.Add(checkout.MinWatchInterval)); return due })
	idle.await("an earlier poll runs no statement", func() bool { _, trips := poll(o.Sale.Now); return trips == 0 })

	seller.FailPayment(o, 1)
	idle.await("the watch of a failed attempt is counted", func() bool {
		s, _ := p.Stats(t.Context())
		return s.PendingPayments == 0 && s.Watches.Live == 1
	})
}

func TestLeaseSkipsLockedWatches(t *testing.T) {
	server := startServer(t)
	n := open(t, server.URL, Options{})
	locked, free := n.watched(ledgertest.Fresh("")), n.watched(ledgertest.Fresh(""))
	conn, err := pgx.Connect(t.Context(), server.URL)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { n.Check(conn.Close(t.Context())) }()
	tx, err := conn.Begin(t.Context())
	n.Check(err)
	_, err = tx.Exec(t.Context(), "SELECT 1 FROM cartd_ledger_watches WHERE checkout = $1 FOR UPDATE", locked.Row.ID[:])
	n.Check(err)
	leased := func() (ids []checkout.ID) {
		for _, lease := range n.leaseWatches(free.Sale.Now.Add(checkout.MinWatchInterval)) {
			ids = append(ids, lease.Checkout)
		}
		return ids
	}
	n.Equal("leases during the lock", leased(), []checkout.ID{free.Row.ID})
	n.Check(tx.Rollback(t.Context()))
	n.Equal("leases after it", leased(), []checkout.ID{locked.Row.ID})
}

// See TestCompletionsDoNotDeadlock. The trigger has each change of a watch wait for the other transactions to take their locks.
func TestWatchesDoNotDeadlock(t *testing.T) {
	server := startServer(t, "deadlock_timeout=1h")
	n := open(t, server.URL, Options{})
	execute(t, server.URL, `CREATE FUNCTION pause() RETURNS TRIGGER LANGUAGE plpgsql AS $$ BEGIN PERFORM pg_sleep(0.02); RETURN NEW; END $$;
		CREATE TRIGGER pause AFTER UPDATE ON cartd_ledger_watches FOR EACH ROW EXECUTE FUNCTION pause()`)
	for range 10 {
		ctx, o := t.Context(), n.watched(ledgertest.Fresh("ann"))
		n.FailPayment(o, 1)
		n.StartPayment(o)
		o.Sale.Attempt = 2
		var all sync.WaitGroup
		all.Go(func() { n.Sell(o) })
		all.Go(func() { n.Check(n.l.RestartWatches(ctx, o.Row.ID, []int{1, 2}, o.Sale.Now)) })
		all.Go(func() { n.leaseWatches(o.Row.ExpiresAt) })
		all.Go(func() { n.Check(n.l.EraseCheckouts(ctx, []checkout.ID{o.Row.ID}, time.Now())) })
		all.Wait()
		n.WantAnonymous(o)
	}
}

func TestLedgerWithoutTheWatchTable(t *testing.T) {
	server := startServer(t)
	source := open(t, server.Database(t, "source"), Options{})
	if _, err := Migrate(t.Context(), server.URL, Options{}); err != nil {
		t.Fatal(err)
	}
	execute(t, server.URL, `CREATE ROLE shop LOGIN; GRANT ALL ON ALL TABLES IN SCHEMA public TO shop;
		REVOKE ALL ON cartd_ledger_watches FROM shop`)
	n := open(t, server.URL+"&user=shop", Options{})
	p := n.awaitSummary()

	o := offerWithHolds(1)
	o.Sale.Watched = true
	n.Open(o)
	_, err := n.l.StartPayment(t.Context(), o.Sale)
	n.Equal("error of a watched attempt", err, checkout.ErrNoWatchTable)
	usage, err := n.l.HoldUsage(t.Context(), o.Sale.Holds[0].Hash)
	n.Check(err)
	n.Equal("attempts and held units", []int{n.Get(o).Attempts.Started, int(usage.Pending)}, []int{0, 0})
	n.Buy(o.Rival())
	n.purchase(offerWithHolds(1))
	n.Erase("", o.Row.Cart)

	due, err := p.Due(t.Context(), o.Row.ExpiresAt, checkout.ID{}, 10)
	n.Check(err)
	tasks, err := n.l.Tasks(t.Context(), checkout.TaskQuery{Kind: checkout.TaskRefundOwed, Limit: 10}, o.Row.ExpiresAt)
	n.Check(err)
	n.Equal("tasks", len(tasks.Tasks), 0)
	refunds, err := n.l.OpenRefunds(t.Context(), 10)
	n.Check(err)
	n.Equal("watches", []any{due.Watches, len(n.leaseWatches(o.Row.ExpiresAt)), len(refunds), n.stats().Watches}, []any{false, 0, 0, checkout.WatchStats{}})

	source.managedPurchase(offerWithHolds(0))
	_, err = n.l.Join(t.Context(), source.l.Ledger, nil)
	n.Check(err)
	source.watched(ledgertest.Fresh(""))
	_, err = n.l.Join(t.Context(), source.l.Ledger, nil)
	n.Equal("a join of a live watch fails", errors.Is(err, checkout.ErrNoWatchTable), true)
	_, err = source.l.Join(t.Context(), n.l.Ledger, nil)
	n.Check(err)
}

// wantReinserted checks the watches of a pending attempt and of a sale after the ledger lost both.
func (n node) wantReinserted(paying, sold ledgertest.Offer) {
	n.Helper()
	n.await("both checkouts are back", func() bool { return n.stats().PendingPayments == 1 && n.stats().Uncleared == 1 })
	n.Equal("watches of the sale", n.Get(sold).Watches, []checkout.Watch{{Attempt: 1, StartedAt: sold.Sale.Now, Reference: "pay-1"}})
	var due []checkout.Watch
	for _, lease := range n.leaseWatches(paying.Sale.Now) {
		due = append(due, lease.Watch)
	}
	n.Equal("watches that are due", due, []checkout.Watch{{Attempt: 1, StartedAt: paying.Sale.Now, Reference: "pay-1", Live: true}})
}

func TestWatchesSurviveAFailover(t *testing.T) {
	primary := startServer(t)
	seller := open(t, primary.URL, Options{}) // retains nothing
	standby := primary.Standby(t)
	standby.Stop(t)
	paying, sold := seller.watched(ledgertest.Fresh("")), seller.watched(ledgertest.Fresh(""))
	sold.Sale.Attempt = 1
	seller.Sell(sold)
	follower := open(t, primary.Either(standby), Options{Lag: time.Hour})
	follower.await("both checkouts are retained", func() bool { return follower.stats().Retained == 2 })
	primary.Kill(t)
	standby.Restart(t)
	standby.Promote(t)
	follower.wantReinserted(paying, sold)
}

func TestWatchesAreSaved(t *testing.T) {
	url := startServer(t).URL
	var paying, sold ledgertest.Offer
	opts := runAndStop(t, url, func(n node) {
		paying, sold = n.watched(ledgertest.Fresh("")), n.watched(ledgertest.Fresh(""))
		sold.Sale.Attempt = 1
		n.Sell(sold)
	})
	execute(t, url, truncateAll+", cartd_ledger_watches")
	open(t, url, opts).wantReinserted(paying, sold)
}

func TestLedgerWithoutTheProcessingTable(t *testing.T) {
	server := startServer(t)
	if _, err := Migrate(t.Context(), server.URL, Options{}); err != nil {
		t.Fatal(err)
	}
	execute(t, server.URL, `CREATE ROLE shop LOGIN; GRANT ALL ON ALL TABLES IN SCHEMA public TO shop;
		REVOKE ALL ON cartd_ledger_processing FROM shop`)
	n := open(t, server.URL+"&user=shop", Options{})
	o := n.watched(offerWithHolds(1))
	n.Check(n.l.RecordProcessing(t.Context(), o.Row.ID, 1, false, o.Sale.Now))
	head, err := n.l.FailUnlessProcessing(t.Context(), o.Row.ID, 1)
	n.Check(err)
	n.Equal("pending", head.Pending(o.Sale.Now), true)

	o.Sale.Now = o.Sale.Now.Add(2 * checkout.LatePayment)
	_, err = n.l.Purge(t.Context(), o.Sale.Now, 10)
	n.Check(err)
	head, _ = n.Sell(o)
	n.Equal("state after a late payment", head.State, checkout.Completed)
}

package postgres

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/checkout/ledgertest"
	"cartd/cart/checkout/sqlledger"
	"cartd/internal/testutil/pgtest"
)

// cancelWaits ends every wait for the standby, as a client's timeout does, until the returned function is called.
func cancelWaits(t *testing.T, url string) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for ; ctx.Err() == nil; <-time.After(5 * time.Millisecond) {
			_ = pgtest.Exec(url, "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'") // fails in a restart
		}
	})
	return sync.OnceFunc(func() { cancel(); running.Wait() })
}

func TestReadsWaitForSynchronousStandby(t *testing.T) {
	primary := startServer(t, "wal_keep_size=64MB") // the restarts would remove segments that the stopped standby needs
	standby := primary.Standby(t)
	n := open(t, primary.URL, Options{})
	paid, cancelled, erased, opened := ledgertest.Fresh("ann"), ledgertest.Fresh("bob"), ledgertest.Fresh("eve"), ledgertest.Fresh("")
	rival := paid.Rival()
	opened.Key = ledgertest.NewID()
	for _, o := range []ledgertest.Offer{paid, cancelled, erased, rival} {
		n.Open(o)
	}
	standby.Stop(t)
	execute(t, primary.URL, "ALTER SYSTEM SET synchronous_standby_names = '*'")
	// A health check that fails late would make the ledger reject the calls below without running them.
	restart := func() {
		n.await("the health check fails", func() bool { _, err := n.l.ID(t.Context()); return err != nil })
		primary.Restart(t)
	}
	primary.Stop(t)
	restart()
	n.stats()

	ctx, now := t.Context(), time.Now()
	calls := []struct {
		name string
		call func() error
	}{
		{"sale", func() error { _, _, err := n.l.Sell(ctx, paid.Sale); return err }},
		{"cancellation", func() error { _, err := n.l.Cancel(ctx, cancelled.Row.ID, now); return err }},
		{"erasure", func() error { return n.l.Erase(ctx, "eve", nil, now) }},
		{"opening", func() error { _, err := n.l.Insert(ctx, opened.Opening); return err }},
		{"read of the sale", func() error { _, err := n.l.Get(ctx, paid.Row.ID); return err }},
		{"read of the erased checkout", func() error { _, err := n.l.Get(ctx, erased.Row.ID); return err }},
		{"list", func() error { _, _, err := n.l.List(ctx, checkout.Query{Limit: 9}); return err }},
		{"second sale", func() error { _, _, err := n.l.Sell(ctx, rival.Sale); return err }},
		{"rival", func() error { _, err := n.l.SoldBy(ctx, []checkout.Row{rival.Row}); return err }},
		{"sold entries", func() error { _, err := n.l.Survey(ctx, checkout.Inquiry{Keys: paid.Sale.Keys, Now: now}); return err }},
		{"replay", func() error { _, err := n.l.Survey(ctx, checkout.Inquiry{Key: opened.Key, Now: now}); return err }},
		{"webhook", func() error { _, err := n.l.Lease(ctx, now.Add(time.Hour), now, 9, 9); return err }},
	}
	answered := func(err error) bool { return err == nil || errors.Is(err, checkout.ErrNotFound) }
	stop := cancelWaits(t, primary.URL)
	defer stop()
	for _, when := range []string{"at first", "after a restart of the primary"} {
		for _, c := range calls {
			if err := c.call(); answered(err) {
				t.Errorf("%s %s: got %v without the standby", c.name, when, err)
			}
		}
		if audit, err := n.l.Audit(ctx, now.Add(time.Hour), 0); err != nil || audit.Found.Witness != (sqlledger.Witness{}) {
			t.Errorf("an unconfirmed checkout is taken as the witness: %+v, %v", audit, err)
		}
		primary.Kill(t)
		restart()
		n.Equal("sales that are visible on the primary", n.stats().Uncleared, int64(1))
	}
	stop()

	standby.Restart(t)
	for _, c := range calls {
		n.await(c.name+" succeeds", func() bool { return answered(c.call()) })
	}
}

package postgres

import (
	"strings"
	"testing"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/checkout/internal/salesfile"
	"cartd/cart/checkout/ledgertest"
	"cartd/cart/checkout/sqlledger"
	"cartd/cart/hold"
	"cartd/cart/rules"
	"cartd/internal/testutil/holdtest"
)

const truncateAll = truncate + ", cartd_ledger_payments, cartd_ledger_reservations, cartd_ledger_holds, cartd_ledger_hold_counters"

// runAndStop runs work in a process that then stops, and returns the options with which it starts again.
func runAndStop(t *testing.T, url string, work func(node)) Options {
	t.Helper()
	opts := Options{Lag: time.Hour, RetainDir: t.TempDir()}
	l, err := Open(t.Context(), url, opts)
	n := node{ledgertest.Shop{TB: t, Ledger: l}, l}
	n.Check(err)
	defer func() { n.Check(l.Close()) }()
	work(n)
	return opts
}

func (n node) files(opts Options) []string {
	paths, err := salesfile.List(opts.RetainDir)
	n.Check(err)
	return paths
}

func TestSavedSales(t *testing.T) {
	server := startServer(t)
	shoe := holdtest.Of("sku:SHOE")
	scenario := func(name string, test func(t *testing.T, url string)) {
		t.Run(name, func(t *testing.T) { test(t, server.Database(t, name)) })
	}

	scenario("reinserted", func(t *testing.T, url string) {
		sold, paying := holdtest.Fresh("ann", shoe(2, 3)), holdtest.Fresh("", shoe(1, 3))
		var want []checkout.Row
		opts := runAndStop(t, url, func(n node) { want = []checkout.Row{n.Get(n.Buy(sold)), n.Get(n.Reserve(paying))} })
		execute(t, url, truncateAll)
		n := open(t, url, opts)
		n.Equal("checkouts", []checkout.Row{n.Get(sold), n.Get(paying)}, want)
		usage, err := n.l.HoldUsage(t.Context(), hold.HashOf("sku:SHOE"))
		n.Check(err)
		n.Equal("usage", usage, hold.Usage{Sold: 2, Pending: 1})
		n.Equal("losses and files", []int{len(n.audit().Missing), len(n.files(opts))}, []int{0, 0})
		n.await("both are retained again", func() bool { return n.stats().Retained == 2 })
	})

	scenario("witness", func(t *testing.T, url string) {
		opts := runAndStop(t, url, node.sellWitness)
		execute(t, url, truncateAll)
		n := open(t, url, opts)
		n.Equal("losses", len(n.audit().Missing), 1)
	})

	scenario("erased", func(t *testing.T, url string) {
		before, cancelled, meanwhile := ledgertest.Fresh("eve"), ledgertest.Fresh("eve"), ledgertest.Fresh("bob")
		opts := runAndStop(t, url, func(n node) {
			n.Buy(before)
			n.Buy(meanwhile)
			n.Open(cancelled)
			n.Cancel(cancelled)
			n.Erase("eve")
		})
		execute(t, url, truncateAll)
		peer := open(t, url, Options{})
		peer.Erase("bob", meanwhile.Row.Cart)
		saved, err := salesfile.Read[sqlledger.Fingerprint](peer.files(opts)[0])
		peer.Check(err)
		for _, row := range saved.Checkouts {
			peer.Equal("personal data in the file", row.Customer == "eve" || row.Personal != nil, row.ID == meanwhile.Row.ID)
		}
		n := open(t, url, opts)
		n.WantAnonymous(before)
		n.WantAnonymous(meanwhile)
		n.Equal("the erased customer's unsold checkout", n.Get(cancelled), checkout.Row{})
	})

	scenario("marker", func(t *testing.T, url string) {
		key := &rules.CustomerKey{1}
		offerOf := func(customer string, generation int) ledgertest.Offer {
			return ledgertest.NewOffer(customer, checkout.Turn{Cart: key.CartID(customer, "EUR", generation)}, ledgertest.NewID())
		}
		erased, returned := offerOf("eve", 1), offerOf("bob", 1)
		var want checkout.Row
		opts := runAndStop(t, url, func(n node) {
			n.Buy(erased)
			want = n.Get(n.Buy(returned))
		})
		execute(t, url, truncateAll)

		// The erasures find no cart, and so leave only markers.
		peer := open(t, url, Options{})
		peer.Erase("eve", key.MarkerID("eve", 0), key.MarkerID("eve", 1))
		peer.Erase("bob", key.MarkerID("bob", 0))

		opts.CustomerKey = key
		n := open(t, url, opts)
		n.WantAnonymous(erased)
		n.Equal("a sale after an erasure", n.Get(returned), want)
	})

	scenario("options", func(t *testing.T, url string) {
		const goods = "without options"
		peer := open(t, url, Options{})
		opts := runAndStop(t, url, func(n node) {
			for _, eraser := range []node{n, peer} {
				row := n.Buy(ledgertest.Fresh("eve")).Row
				row.Goods = []byte(goods)
				n.Check(eraser.l.EraseOptions(t.Context(), row))
				eraser.Erase("eve")
			}
			n.await("both sales and erasures are retained", func() bool { return n.stats().Retained == 4 })
		})
		saved, err := salesfile.Read[sqlledger.Fingerprint](peer.files(opts)[0])
		peer.Check(err)
		for _, row := range saved.Checkouts {
			peer.Equal("the saved options are erased", string(row.Goods) == goods, true)
		}
	})

	scenario("moved", func(t *testing.T, url string) {
		opts := runAndStop(t, url, func(n node) { n.Buy(ledgertest.Fresh("")) })
		execute(t, url, truncateAll)
		n := open(t, server.Database(t, "other"), opts)
		n.Equal("sales in another ledger", n.stats().Uncleared, int64(0))
		_, err := n.l.Join(t.Context(), open(t, url, Options{}).l.Ledger, nil)
		n.Check(err)
		n.await("the file is deleted", func() bool { return len(n.files(opts)) == 0 })
		n.Equal("sales after the restore", n.stats().Uncleared, int64(1))
	})

	scenario("accepted", func(t *testing.T, url string) {
		opts := runAndStop(t, url, func(n node) { n.Buy(ledgertest.Fresh("")) })
		execute(t, url, truncateAll)
		operator := open(t, url, Options{})
		_, err := operator.l.Accept(t.Context(), time.Now())
		operator.Check(err)
		n := open(t, url, opts)
		n.Equal("sales and files", []int{int(n.stats().Uncleared), len(n.files(opts))}, []int{0, 0})
	})

	scenario("unmigrated", func(t *testing.T, url string) {
		opts := runAndStop(t, url, func(n node) { n.Reserve(ledgertest.Fresh("")) })
		execute(t, url, truncateAll+`; DROP TABLE cartd_ledger_payments, cartd_ledger_reservations;
			CREATE ROLE shop LOGIN; GRANT ALL ON ALL TABLES IN SCHEMA public TO shop`)
		n := open(t, strings.Replace(url, "cartd@", "shop@", 1), opts)
		n.Buy(ledgertest.Fresh(""))
		_, err := Migrate(t.Context(), url, Options{})
		n.Check(err)
		n.await("the attempt is back", func() bool { return n.stats().PendingPayments == 1 })
	})
}

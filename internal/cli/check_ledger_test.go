package cli

import (
	"os"
	"slices"
	"testing"

	"cartd/cart/checkout/ledgertest"
	pgledger "cartd/cart/checkout/postgres"
	fileledger "cartd/cart/checkout/sqlite"
	"cartd/cart/checkout/sqlledger"
	"cartd/cart/hold"
	"cartd/cart/rules"
	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/pgtest"
)

// withEachLedger runs test with an open ledger of each kind, and the flags that select it.
func withEachLedger(t *testing.T, test func(t *testing.T, flags string, shop ledgertest.Shop)) {
	run := func(t *testing.T, flags string, l *sqlledger.Ledger, err error) {
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		test(t, flags, ledgertest.Shop{TB: t, Ledger: l})
	}
	t.Run("SQLite", func(t *testing.T) {
		dir := t.TempDir()
		l, err := fileledger.Open(t.Context(), dir, sqlledger.Options{})
		run(t, "--data-dir "+dir, l, err)
	})
	t.Run("PostgreSQL", func(t *testing.T) {
		url := pgtest.Start(t).URL
		l, err := pgledger.OpenCommon(t.Context(), url, pgledger.Options{})
		run(t, "--database-url "+url, l, err)
	})
}

// offerOf returns a guest's offer for one unit of a product.
func offerOf(t *testing.T, sku string) ledgertest.Offer {
	t.Helper()
	o := ledgertest.Fresh("")
	c, err := o.Row.Checkout()
	if err != nil {
		t.Fatal(err)
	}
	c.Lines = []rules.OfferLine{{SKU: sku, Quantity: 1}}
	o.Row = c.Row()
	return o
}

func TestCheckNotesUncountedSales(t *testing.T) {
	t.Parallel()
	products := " --products " + filetest.New(t, "sku,title,price,currency,sales_limit\nMUG,Mug,14.00,EUR,\n"+
		"PRINT,Print,90.00,EUR,10\nVASE,Vase,50.00,EUR,10\n")
	withEachLedger(t, func(t *testing.T, flags string, shop ledgertest.Shop) {
		wantCheck(t, flags+products, 0)

		shop.Buy(offerOf(t, "MUG"))
		shop.Buy(offerOf(t, "VASE").WithHolds(hold.Hold{Key: hold.SKUKey("VASE"), Quantity: 1, Limit: 10}))
		shop.Open(offerOf(t, "PRINT"))
		wantCheck(t, flags+products, 0)

		shop.Buy(offerOf(t, "PRINT"))
		wantCheck(t, flags+products, 0, "note: the sales_limit of PRINT does not count")
		wantCheck(t, flags+products+" --offline", 0)
		wantCheck(t, flags, 0)

		shop.Buy(offerOf(t, "PRINT").WithHolds(hold.Hold{Key: hold.SKUKey("PRINT"), Quantity: 1, Limit: 10}))
		wantCheck(t, flags+products, 0)
	})
}

func TestCheckNotesMistakenCustomers(t *testing.T) {
	t.Parallel()
	withEachLedger(t, func(t *testing.T, flags string, shop ledgertest.Shop) {
		for _, customer := range []string{"", "Nonesuch", "none"} {
			shop.Buy(ledgertest.Fresh(customer))
		}
		wantCheck(t, flags, 0)

		shop.Buy(ledgertest.Fresh("None"))
		wantCheck(t, flags, 0, `note: the ledger has checkouts of the customer "None"`)
	})
}

func TestCheckAddsNoFileBesideAClosedLedger(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	l, err := fileledger.Open(t.Context(), dir, sqlledger.Options{})
	if err != nil {
		t.Fatal(err)
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}

	before, _ := os.ReadDir(dir)
	wantCheck(t, "--data-dir "+dir, 0)
	after, _ := os.ReadDir(dir)
	if !slices.EqualFunc(before, after, func(a, b os.DirEntry) bool { return a.Name() == b.Name() }) {
		t.Errorf("got the files %v, want %v", after, before)
	}
}

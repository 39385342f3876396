package restore

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/checkout/ledgertest"
	pgledger "cartd/cart/checkout/postgres"
	fileledger "cartd/cart/checkout/sqlite"
	"cartd/cart/checkout/sqlledger"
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
	if _, err := pgledger.Migrate(t.Context(), pg.URL, pgledger.Options{}); err != nil {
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
	if !errors.Is(err, checkout.ErrNoWatchTable) || !strings.Contains(err.Error(), "run cartd migrate") {
		t.Errorf("got %v", err)
	}
}

// TestBackupKeepsALedgerIncomplete restores the backup of a ledger with each kind of loss.
func TestBackupKeepsALedgerIncomplete(t *testing.T) {
	lost := ledgertest.Fresh("").Row
	at := time.Now().Add(-time.Hour).UnixMilli()
	for name, test := range map[string]struct {
		sells bool
		lose  func(*sqlledger.Fingerprint)
	}{
		"replaced and still empty": {false, func(f *sqlledger.Fingerprint) { f.ID = "another" }},
		"replaced":                 {true, func(f *sqlledger.Fingerprint) { f.ID = "another" }},
		"rolled back": {true, func(f *sqlledger.Fingerprint) {
			f.Witness = sqlledger.Witness{Checkout: lost.ID, Cart: lost.Cart, Created: at}
		}},
		"without its last sale": {true, func(f *sqlledger.Fingerprint) { f.Receipt = fmt.Sprintf("%015d/%s/sold", at, lost.ID) }},
	} {
		t.Run(name, func(t *testing.T) {
			log := slog.New(slog.DiscardHandler)
			original := Target{DataDir: t.TempDir()}
			carts, _, err := original.open(t.Context(), log)
			shop := ledgertest.Shop{TB: t}
			shop.Check(err)
			shop.Check(carts.Close())

			l, err := original.OpenLedger(t.Context(), log)
			shop.Check(err)
			defer l.Close()
			shop.Ledger = l
			if test.sells {
				shop.Buy(ledgertest.Fresh(""))
			}

			backUp := func() string {
				file := filepath.Join(t.TempDir(), "backup.db")
				_, err := Backup(t.Context(), original, file, log)
				shop.Check(err)
				return file
			}
			incompleteAfter := func(file string, into Target) bool {
				shop.Check(Run(t.Context(), file, into, io.Discard, log))
				restored, err := into.OpenLedger(t.Context(), log)
				shop.Check(err)
				defer restored.Close()
				audit, err := restored.Audit(t.Context(), time.Now(), 0)
				shop.Check(err)
				return len(audit.Missing) > 0
			}

			f := sqlledger.Fingerprint{Latest: at}
			f.ID, err = l.ID(t.Context())
			shop.Check(err)
			test.lose(&f)
			l.Expect(sqlledger.Fingerprint{}) // forget the sale, which is dated a second ahead
			l.Expect(f)
			_, err = l.Audit(t.Context(), time.Now(), 0)
			shop.Check(err)

			incomplete := backUp()
			shop.Equal("incomplete in a new directory", incompleteAfter(incomplete, Target{DataDir: t.TempDir()}), true)
			shop.Equal("incomplete in its own directory", incompleteAfter(incomplete, original), true)

			_, err = l.Accept(t.Context(), time.Now())
			shop.Check(err)
			shop.Equal("incomplete after the acceptance", incompleteAfter(incomplete, original), false)
			shop.Equal("incomplete with a later backup", incompleteAfter(backUp(), Target{DataDir: t.TempDir()}), false)
		})
	}
}

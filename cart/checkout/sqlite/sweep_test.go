package sqlite

import (
	"context"
	"database/sql"
	"errors"
	"path/filepath"
	"testing"

	"cartd/cart/checkout/sqlledger"
	"cartd/internal/testutil/purchasetest"
	"cartd/internal/testutil/sqlfault"
)

func TestEachStatementOfAPurchaseFails(t *testing.T) {
	dir := t.TempDir()
	_, observer := open(t, dir)
	ledger, injector := openWithInjector(t, filepath.Join(dir, FileName))

	fault := func(name string, mode sqlfault.Mode) purchasetest.Fault {
		during := func(ctx context.Context, run func(context.Context), fails func(string) bool) {
			injector.During(func() { run(ctx) }, mode, fails)
		}
		return purchasetest.Fault{Name: name, During: during}
	}
	faults := []purchasetest.Fault{fault("an error", sqlfault.Early), fault("an error after the effect", sqlfault.Late)}

	purchasetest.Sweep{Ledger: ledger, Observer: observer, Faults: faults}.Run(t)
}

// openWithInjector opens a ledger whose statements pass through an injector. It replaces only the driver, so that the code
// that begins and commits transactions is under test.
func openWithInjector(t *testing.T, file string) (*sqlledger.Ledger, *sqlfault.Injector) {
	t.Helper()
	d, err := openFile(t.Context(), file)
	if err != nil {
		t.Fatal(err)
	}

	original := d.db.DB
	injector := sqlfault.New(original.Driver(), file+"?_txlock=immediate&_pragma=synchronous(off)&_pragma=busy_timeout(60000)")
	d.db.DB = sql.OpenDB(injector)
	d.db.SetMaxOpenConns(1)

	t.Cleanup(func() {
		if err := errors.Join(original.Close(), d.Close()); err != nil {
			t.Error(err)
		}
	})
	return sqlledger.New(d, sqlledger.Options{Webhooks: true}, nil), injector
}

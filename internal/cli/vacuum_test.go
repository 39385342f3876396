package cli

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"

	ledger "cartd/cart/checkout/sqlite"
	"cartd/cart/checkout/sqlledger"
	"cartd/cart/sqlite"
	"cartd/internal/testutil/filetest"
)

func TestVacuum(t *testing.T) {
	dir := t.TempDir()
	want := func(code int, wantText string) {
		t.Helper()
		if got, stdout, stderr := cartd(t, "vacuum", "--data-dir", dir); got != code || !strings.Contains(stdout+stderr, wantText) {
			t.Fatalf("exit code %d, %s%s; want %d and %q", got, stdout, stderr, code, wantText)
		}
	}
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	want(1, "no store in")
	store, err := sqlite.Open(t.Context(), dir, sqlite.Options{})
	check(err)
	want(1, "stop the node first")
	check(store.Close())
	want(0, "cartd.db: rebuilt")

	l, err := ledger.Open(t.Context(), dir, sqlledger.Options{})
	check(err)
	check(l.Close())
	file := filepath.Join(dir, ledger.FileName)
	db, err := sqlite.OpenSidecar(file)
	check(err)
	_, err = db.Exec("PRAGMA secure_delete = off; CREATE TABLE t AS SELECT 'rem' || 'nant'; DELETE FROM t")
	check(errors.Join(err, db.Close()))
	if !strings.Contains(filetest.Content(t, file), "remnant") {
		t.Fatal("the test created no remnant")
	}
	want(0, "ledger.db: rebuilt")
	if strings.Contains(filetest.Content(t, file), "remnant") {
		t.Error("the ledger still holds the deleted row")
	}
}

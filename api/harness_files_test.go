package api

import (
	"io"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"testing/fstest"

	ledger "cartd/cart/checkout/sqlite"
	"cartd/cart/checkout/sqlledger"
	"cartd/cart/sqlite"
)

var (
	emptyStore = databaseTemplate{create: func(t testing.TB, dir string) (io.Closer, error) {
		return sqlite.Open(t.Context(), dir, sqlite.Options{})
	}}
	emptyLedger = databaseTemplate{create: func(t testing.TB, dir string) (io.Closer, error) {
		return ledger.Open(t.Context(), dir, sqlledger.Options{})
	}}
)

// databaseTemplate holds the files of a new database, because its migrations take longer than most tests.
// All copies have the same database id.
type databaseTemplate struct {
	create func(t testing.TB, dir string) (io.Closer, error)
	once   sync.Once
	files  fstest.MapFS
}

// tempDir returns a temporary directory with a copy of the database.
func (d *databaseTemplate) tempDir(t testing.TB) string {
	t.Helper()
	d.once.Do(func() { d.load(t) })
	dir := t.TempDir()
	if err := os.CopyFS(dir, d.files); err != nil {
		t.Fatal(err)
	}
	return dir
}

func (d *databaseTemplate) load(t testing.TB) {
	dir := t.TempDir()
	db := must(d.create(t, dir))
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
	d.files = make(fstest.MapFS)
	for _, entry := range must(os.ReadDir(dir)) {
		data := must(os.ReadFile(filepath.Join(dir, entry.Name())))
		d.files[entry.Name()] = &fstest.MapFile{Data: data}
	}
}

package sqlite

import (
	"bytes"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"go.uber.org/goleak"

	"cartd/cart/checkout"
	"cartd/cart/checkout/ledgertest"
	"cartd/cart/checkout/sqlledger"
	store "cartd/cart/sqlite"
	"cartd/internal/testutil/filetest"
)

// The conformance tests are in package sqlledger.

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func open(t *testing.T, dir string) (ledgertest.Shop, *sqlledger.Ledger) {
	t.Helper()
	l, err := Open(t.Context(), dir, sqlledger.Options{Webhooks: true})
	if err != nil {
		t.Fatal(err)
	}
	s := ledgertest.Shop{TB: t, Ledger: l}
	t.Cleanup(func() { s.Check(l.Close()) })
	return s, l
}

func execute(t *testing.T, dir, statements string) {
	t.Helper()
	db, err := store.OpenSidecar(filepath.Join(dir, FileName))
	if err != nil {
		t.Fatal(err)
	}
	_, err = db.Exec(statements)
	if err = errors.Join(err, db.Close()); err != nil {
		t.Fatal(err)
	}
}

func TestIdentityAndVersion(t *testing.T) {
	idOf := func(dir string) string {
		s, l := open(t, dir)
		id, err := l.ID(t.Context())
		s.Check(errors.Join(err, l.Close()))
		return id
	}
	dir := filepath.Join(t.TempDir(), "a new?one")
	if id := idOf(dir); id != idOf(dir) || id == idOf(t.TempDir()) {
		t.Errorf("the ledger id %q is not stable or not unique", id)
	}
	execute(t, dir, "INSERT INTO cartd_ledger_db_version (version_id, is_applied) VALUES (999, TRUE)")
	if _, err := Open(t.Context(), dir, sqlledger.Options{}); !errors.Is(err, store.ErrNewerSchema) {
		t.Errorf("got error %v for a newer schema, want ErrNewerSchema", err)
	}
}

func TestErasureLeavesNothingInFiles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := filepath.Join(t.TempDir(), "data") // a new directory also gets an empty store, which Vacuum needs
		s, l := open(t, dir)
		inFiles := func(pattern, customer string) bool {
			files, _ := filepath.Glob(filepath.Join(dir, pattern))
			return slices.ContainsFunc(files, func(f string) bool { return strings.Contains(filetest.Content(t, f), customer) })
		}
		for range 10 {
			for _, customer := range []string{"annabelle", "bartholomew", "cornelia"} {
				o := ledgertest.Fresh(customer)
				o.Row.Personal = bytes.Repeat(o.Row.Personal, 1000) // large enough for overflow pages
				s.Abandon(s.Buy(o))
				s.Open(ledgertest.Fresh(customer))
			}
		}
		// Leave a copy of the data in free space, as SQLite's page balancing sometimes does.
		execute(t, dir, `PRAGMA secure_delete = off; INSERT INTO cartd_ledger_searches VALUES ('a copy of annabelle', 0);
			DELETE FROM cartd_ledger_searches WHERE through = 0`)
		s.Erase("annabelle")
		s.Equal("in the log before the scrub", inFiles("*-wal", "annabelle"), true)
		synctest.Sleep(scrubEvery)
		s.Equal("in the log after the scrub", inFiles("*-wal", "annabelle"), false)
		s.Erase("bartholomew")
		s.Check(l.Close())
		s.Equal("in the log after closing", inFiles("*-wal", "bartholomew"), false)
		_, err := store.Vacuum(t.Context(), dir, FileName)
		s.Check(err)
		s.Equal("in any file after a vacuum", inFiles("*", "annabelle") || inFiles("*", "bartholomew"), false)

		_, l = open(t, dir)
		rows, _, err := l.List(t.Context(), checkout.Query{Customer: "cornelia", Limit: 99})
		s.Check(err)
		s.Equal("another customer's checkouts", len(rows), 20)
	})
}

func TestBackupWhileSelling(t *testing.T) {
	dir, file := t.TempDir(), filetest.New(t, "")
	_, err := OpenBackup(t.Context(), file)
	if other := Backup(t.Context(), dir, file); !errors.Is(err, sqlledger.ErrNone) || !errors.Is(other, sqlledger.ErrNone) {
		t.Errorf("without a ledger: %v, %v", err, other)
	}
	s, _ := open(t, dir)
	before := s.Buy(ledgertest.Fresh("ann"))
	done := make(chan error, 1)
	go func() { done <- Backup(t.Context(), dir, file) }()
	for len(done) == 0 {
		s.Buy(ledgertest.Fresh(""))
	}
	s.Check(<-done)

	backup, err := OpenBackup(t.Context(), file)
	if err != nil {
		t.Fatal(err)
	}
	stats, err := backup.Stats(t.Context())
	s.Check(err)
	restored, l := open(t, t.TempDir())
	joined, err := l.Join(t.Context(), backup, nil)
	s.Check(errors.Join(err, backup.Close()))
	s.Equal("events: one for each opening and each sale", stats.Unsent, int64(joined.Checkouts)+stats.Uncleared)
	restored.Refuse(before.Rival(), before)
}

func TestBackupsWithAndWithoutPaymentTables(t *testing.T) {
	dir, newer, older := t.TempDir(), filetest.New(t, ""), filetest.New(t, "")
	s, l := open(t, dir)
	sold, paying := s.Buy(ledgertest.Fresh("")), s.Reserve(ledgertest.Fresh(""))
	s.Check(errors.Join(Backup(t.Context(), dir, newer), l.Close()))
	execute(t, dir, "DROP TABLE cartd_ledger_payments; DROP TABLE cartd_ledger_reservations") // as an older release has it
	s.Check(Backup(t.Context(), dir, older))

	restored, l := open(t, t.TempDir())
	for _, file := range []string{older, newer, older} {
		backup, err := OpenBackup(t.Context(), file)
		if err != nil {
			t.Fatal(err)
		}
		_, err = l.Join(t.Context(), backup, nil)
		s.Check(errors.Join(err, backup.Close()))
		restored.Refuse(sold.Rival(), sold)
	}
	restored.WantBlocked(paying.Rival(), paying, 1)

	upgraded, _ := open(t, dir)
	upgraded.Reserve(ledgertest.Fresh(""))
}

package sqlite

import (
	"path/filepath"
	"testing"

	"cartd/cart/checkout/ledgertest"
	store "cartd/cart/sqlite"
	"cartd/internal/testutil/filetest"
	"cartd/migrations/additions"
)

// asThirdRelease removes what release 0.3.0 did not create.
const asThirdRelease = `DROP TABLE cartd_ledger_attempts; DROP TABLE cartd_ledger_deferred_erasures;
	DROP TABLE cartd_ledger_holds; DROP TABLE cartd_ledger_hold_counters; DROP TABLE cartd_ledger_additions;
	DROP TABLE cartd_ledger_customer_merges; DROP TABLE cartd_ledger_watches; DROP TABLE cartd_ledger_processing;
	DROP INDEX cartd_ledger_offers_email;`

func count(t *testing.T, dir, from string) (n int) {
	t.Helper()
	db, err := store.OpenSidecarCopy(filepath.Join(dir, FileName), true)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	if err := db.QueryRowContext(t.Context(), "SELECT count(*) FROM "+from).Scan(&n); err != nil {
		t.Fatal(err)
	}
	return n
}

func TestOnlyANodeIndexesALargeLedger(t *testing.T) {
	const index = "sqlite_schema WHERE name = 'cartd_ledger_checkouts_order'"
	dir := t.TempDir()
	s, l := open(t, dir)
	s.Check(l.Close())
	execute(t, dir, asThirdRelease+`DROP INDEX cartd_ledger_checkouts_order;
		WITH RECURSIVE n (i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM n WHERE i <= 2000)
		INSERT INTO cartd_ledger_checkouts (id, cart, state, created_at, expires_at) SELECT randomblob(16), x'00', 'expired', i, i FROM n`)

	command, err := OpenExisting(t.Context(), dir)
	if err != nil {
		t.Fatal(err)
	}
	s.Check(command.Close())
	s.Equal("rows of an added table", count(t, dir, "cartd_ledger_attempts"), 0)
	s.Equal("indexes after a command", count(t, dir, index), 0)
	s.Equal("additions after a command", count(t, dir, "cartd_ledger_additions"), len(additions.Ledger.Additions)-1)

	open(t, dir)
	s.Equal("indexes after a node", count(t, dir, index), 1)
	s.Equal("additions after a node", count(t, dir, "cartd_ledger_additions"), len(additions.Ledger.Additions))
}

func TestBackupWithOnlyThePaymentTables(t *testing.T) {
	dir, file := t.TempDir(), filetest.New(t, "")
	s, l := open(t, dir)
	paying := s.Reserve(ledgertest.Fresh(""))
	s.Check(l.Close())
	execute(t, dir, asThirdRelease)
	s.Check(Backup(t.Context(), dir, file))

	backup, err := OpenBackup(t.Context(), file)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { s.Check(backup.Close()) }()
	restored, l := open(t, t.TempDir())
	_, err = l.Join(t.Context(), backup, nil)
	s.Check(err)
	restored.WantBlocked(paying.Rival(), paying, 1)
}

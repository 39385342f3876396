package sqlite

import (
	"context"
	"database/sql"
	"path/filepath"
	"strings"
	"testing"

	"cartd/cart/checkout/ledgertest"
	"cartd/cart/checkout/sqlledger"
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
	_, err = l.Join(t.Context(), backup)
	s.Check(err)
	restored.WantBlocked(paying.Rival(), paying, 1)
}

// outside is a sqlledger.Database as a program outside this module may have written it for release 0.3.0.
type outside struct {
	*database
	dialect *sqlledger.Dialect
}

func (o outside) Run(ctx context.Context, t sqlledger.Transaction) error {
	return o.db.Transact(ctx, t.ReadOnly(), func(tx *sql.Tx) (err error) {
		for _, s := range t {
			text, args := o.dialect.Translate(s)
			for i, arg := range args {
				if list, ok := arg.([][]byte); ok {
					args[i] = jsonList(list)
				}
			}
			s.Rows, err = collect(tx.Query(text, args...))
			if err != nil {
				return err
			}
		}
		return nil
	})
}

func TestDatabaseOutsideTheModule(t *testing.T) {
	d := openDatabase(t)
	_, err := d.db.ExecContext(t.Context(), asThirdRelease+"DROP TABLE cartd_ledger_payments; DROP TABLE cartd_ledger_reservations;"+
		strings.Join(sqlledger.CreatePaymentTables("BLOB", "TEXT"), ";"))
	if err != nil {
		t.Fatal(err)
	}
	db := outside{d, &sqlledger.Dialect{Parameter: syntax.Parameter, In: syntax.In, From: syntax.From}}
	s := ledgertest.Shop{TB: t, Ledger: sqlledger.New(db, sqlledger.Options{}, nil)}
	paying := s.Reserve(ledgertest.Fresh(""))
	s.SetReference(paying, 1, "pi_1")
	s.Sell(paying)
	s.Equal("reference", s.Get(paying).Attempts.Reference, "pi_1")
	s.Check(db.Run(t.Context(), sqlledger.Transaction{
		{SQL: "DELETE FROM cartd_ledger_attempts"},
		{SQL: "SELECT cart FROM cartd_ledger_deferred_erasures"},
	}))
}

package sqlite

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"

	"cartd/cart/internal/stored"
)

// Sidecar is another database in a data directory, such as the checkout ledger. It is as private and as durable as that of the
// carts, and can be scrubbed like it. It has one connection; other processes may use the file too.
type Sidecar struct{ *sql.DB }

// OpenSidecar opens a database, and creates it and the data directory where they are missing. The caller closes it.
func OpenSidecar(file string) (Sidecar, error) {
	dir := filepath.Dir(file)
	// Only what is missing: closing a file releases the locks that this process has on it.
	if _, err := os.Stat(dir); err != nil {
		if err := createDirectory(dir); err != nil {
			return Sidecar{}, err
		}
	}
	if _, err := os.Stat(file); err != nil {
		f, err := openFile(file)
		if err != nil {
			return Sidecar{}, err
		}
		if err := errors.Join(f.Close(), stored.SyncDirectory(dir)); err != nil {
			return Sidecar{}, err
		}
	}
	return connectSidecar(file, url.Values{
		"_txlock": {"immediate"},
		"_pragma": {"journal_mode(wal)", "synchronous(full)", "fullfsync(1)", "checkpoint_fullfsync(1)", "secure_delete(on)"},
	})
}

// OpenSidecarCopy opens a backup with a sidecar's tables, or one that is to get them. The caller closes it, and syncs the file.
func OpenSidecarCopy(file string, readOnly bool) (Sidecar, error) {
	if readOnly {
		return connectSidecar(file, url.Values{"mode": {"ro"}})
	}
	return connectSidecar(file, url.Values{"mode": {"rw"}, "_pragma": {"journal_mode(memory)", "synchronous(off)"}})
}

func connectSidecar(file string, q url.Values) (Sidecar, error) {
	q.Add("_pragma", fmt.Sprintf("busy_timeout(%d)", busyTimeout.Milliseconds()))
	name, err := fileURI(file, q)
	if err != nil {
		return Sidecar{}, err
	}
	db, err := sql.Open("sqlite", name)
	if err != nil {
		return Sidecar{}, err
	}
	db.SetMaxOpenConns(1)
	return Sidecar{db}, nil
}

// Attach lets statements read another file, under the name of a schema.
func (s Sidecar) Attach(ctx context.Context, file, schema string) error {
	name, err := fileURI(file, url.Values{"mode": {"ro"}})
	if err == nil {
		_, err = s.ExecContext(ctx, "ATTACH ? AS ?", name, schema)
	}
	return err
}

// Transact runs f in a transaction, which is committed if f returns nil.
func (s Sidecar) Transact(ctx context.Context, readOnly bool, f func(*sql.Tx) error) error {
	tx, err := s.BeginTx(ctx, &sql.TxOptions{ReadOnly: readOnly})
	if err != nil {
		return err
	}
	defer tx.Rollback()
	if err := f(tx); err != nil {
		return err
	}
	return tx.Commit()
}

// Scrub truncates the write-ahead log, which holds old versions of deleted rows, and reports whether it succeeded. Stale copies
// in the unused space of database pages may remain until [Vacuum].
func (s Sidecar) Scrub(ctx context.Context) (certain bool, err error) {
	var busy bool
	if err = s.QueryRowContext(ctx, "PRAGMA wal_checkpoint(TRUNCATE)").Scan(&busy, new(int), new(int)); busy {
		err = errLogInUse
	}
	return err == nil, err
}

package sqlite

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"

	"cartd/internal/base/fileutil"
)

// Sidecar is an additional database in a data directory, such as the checkout ledger. It has the same permissions and
// durability as the cart database, and can also be scrubbed. It uses one connection, and other processes may open the
// file too.
type Sidecar struct{ *sql.DB }

// OpenSidecar opens the database in file, and creates it and its directory if they are missing. The caller must close
// it.
func OpenSidecar(file string) (Sidecar, error) {
	dir := filepath.Dir(file)
	// Do not open files that already exist: closing a file releases all of this process's locks on it.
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
		if err := errors.Join(f.Close(), fileutil.SyncDir(dir)); err != nil {
			return Sidecar{}, err
		}
	}
	return connectSidecar(file, url.Values{
		"_txlock": {"immediate"},
		"_pragma": {"journal_mode(wal)", "synchronous(full)", "fullfsync(1)", "checkpoint_fullfsync(1)", "secure_delete(on)"},
	})
}

// OpenSidecarCopy opens a backup to read a sidecar's tables from it or to add them. Writes are not synced, so the
// caller must close the database and then sync the file.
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

// Attach attaches another database file read-only, under the given schema name.
func (s Sidecar) Attach(ctx context.Context, file, schema string) error {
	name, err := fileURI(file, url.Values{"mode": {"ro"}})
	if err == nil {
		_, err = s.ExecContext(ctx, "ATTACH ? AS ?", name, schema)
	}
	return err
}

// Transact calls f in a transaction, and commits it if f returns nil.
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

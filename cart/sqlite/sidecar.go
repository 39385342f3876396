package sqlite

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"time"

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

// Scrub removes from the files what is left of deleted rows, in steps between which other transactions go on. It is not
// certain of that where one of them wrote: a page may have moved behind the sweep.
func (s Sidecar) Scrub(ctx context.Context) (certain bool, err error) {
	w := sidecarSweep{next: 2, last: 2}
	for w.next <= w.last {
		worked := time.Now()
		if err := s.Transact(ctx, false, w.step); err != nil {
			return false, err
		}
		if w.next <= w.last {
			select {
			case <-time.After(time.Since(worked)):
			case <-ctx.Done():
			}
		}
	}
	var busy bool
	if err = s.QueryRowContext(ctx, "PRAGMA wal_checkpoint(TRUNCATE)").Scan(&busy, new(int), new(int)); busy {
		err = errLogInUse
	}
	return w.surveys == 1, err
}

// sidecarSweep is a sweep that shares its connection.
type sidecarSweep struct {
	next, last uint32
	survey     *survey
	surveys    int
	edition    edition
}

func (w *sidecarSweep) step(tx *sql.Tx) error {
	reader, err := tx.Prepare(selectPage)
	if err != nil {
		return err
	}
	defer reader.Close() //nolint:errcheck // it only read
	before := w.edition
	if err = w.readEdition(tx); err == nil && (w.survey == nil || w.edition != before) {
		w.surveys++
		w.survey, err = newSurvey(reader)
	}
	if err != nil {
		return err
	}
	w.survey.reader, w.last = reader, w.survey.pages
	clear(w.survey.zeroed)
	for end := w.next + pagesPerStep; w.next < end && w.next <= w.last; w.next++ {
		if err := w.survey.visit(w.next); err != nil {
			return err
		}
	}
	for number, p := range w.survey.zeroed {
		if _, err := tx.Exec(updatePage, []byte(p), number); err != nil {
			return err
		}
	}
	return w.readEdition(tx)
}

func (w *sidecarSweep) readEdition(tx *sql.Tx) error {
	return tx.QueryRow("SELECT total_changes(), data_version FROM pragma_data_version").Scan(&w.edition.here, &w.edition.elsewhere)
}

package sqlite

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"

	"github.com/cespare/xxhash/v2"
	"github.com/pressly/goose/v3"

	"cartd/cart/internal/stored"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/base/fileutil"
)

// Saved describes the contents of a backup.
type Saved struct {
	Carts   int64      // including erased carts
	Bytes   int64      // size of the file
	Damaged []rules.ID // carts that fail their checksum, in the store as well as in the copy
	Newer   []rules.ID // carts written by a later release, which are copied unchanged
}

// Backup writes a point-in-time copy of the store in dir to file, which must not exist. The store may be closed, or in
// use by another process, which is not interrupted. The copy is a single SQLite file that only its owner can read. It
// contains all committed changes, from both the snapshots and the journal, and the extras. It is verified and synced
// before it gets its final name, so file does not exist if Backup fails or ctx is done. Backup first removes the partial
// files that interrupted backups have left beside file.
//
// The error wraps
//   - [fs.ErrNotExist] if dir has no store, or file's directory does not exist,
//   - [fs.ErrExist] if file exists,
//   - [store.ErrNewer] if a later release wrote the journal, or
//   - [store.ErrDamaged] if the damage goes beyond individual carts.
func Backup(ctx context.Context, dir, file string, extras Extras) (Saved, error) {
	saved, err := backup(ctx, dir, file, extras)
	if err != nil {
		return Saved{}, fmt.Errorf("sqlite: backup of %s: %w", dir, err)
	}
	return saved, nil
}

func backup(ctx context.Context, dir, file string, extras Extras) (saved Saved, err error) {
	if _, err := os.Stat(filepath.Join(dir, databaseName)); err != nil {
		return saved, fmt.Errorf("no store found: %w", err)
	}
	if _, err := os.Lstat(file); err == nil {
		return saved, existsError(file)
	}
	removeAbandoned(file)
	f, err := createPartial(file) // VACUUM INTO accepts an existing file if it is empty
	if err != nil {
		return saved, err
	}
	defer func() { err = errors.Join(err, f.remove()) }()
	journal, err := readJournal(dir) // read it before the snapshots, so that no batch is missed if a round runs in between
	if err != nil {
		return saved, err
	}
	if err := vacuumInto(ctx, dir, f.Name()); err != nil {
		return saved, err
	}
	if err := addJournal(ctx, f.Name(), journal); err != nil {
		return saved, err
	}
	if err := extras.addTo(ctx, f.Name()); err != nil {
		return saved, err
	}
	saved, err = checkBackup(ctx, f.Name(), extras)
	if errors.Is(err, store.ErrNewer) {
		return saved, err
	} else if err != nil {
		return saved, fmt.Errorf("the copy failed verification: %w", err)
	}
	info, err := f.Stat()
	if err != nil {
		return saved, err
	}
	saved.Bytes = info.Size()
	if err := f.Sync(); err != nil {
		return saved, err
	}
	if err := f.publish(file); errors.Is(err, fs.ErrExist) {
		return saved, existsError(file)
	} else if err != nil {
		return saved, err
	}
	return saved, fileutil.SyncDir(filepath.Dir(file))
}

func existsError(file string) error {
	return fmt.Errorf("%s: %w and is not overwritten", file, fs.ErrExist)
}

// vacuumInto copies the store's database to file. It reads in one transaction, which does not block commits.
func vacuumInto(ctx context.Context, dir, file string) (err error) {
	db, err := connect(dir, readOnly, 1)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	_, err = db.ExecContext(ctx, "VACUUM INTO ?", file)
	if isCorrupt(err) {
		err = fmt.Errorf("%w: %w", store.ErrDamaged, err)
	}
	return err
}

// addJournal inserts the batches that the copy's snapshots do not cover into the copy's journal table.
func addJournal(ctx context.Context, file string, contents [2]fileContent) error {
	return withUnsyncedDB(file, func(db *sql.DB) error {
		var covered int64
		if err := db.QueryRowContext(ctx, "SELECT coalesce(max(seq), 0) FROM journal").Scan(&covered); err != nil {
			return err
		}
		batches, err := uncovered(contents, covered)
		if err != nil {
			return err
		}
		tx, err := db.BeginTx(ctx, nil)
		if err != nil {
			return err
		}
		for _, f := range batches {
			if _, err := tx.ExecContext(ctx, insertBatch, f.number, f.batch, int64(xxhash.Sum64(f.batch))); err != nil {
				return errors.Join(err, tx.Rollback())
			}
		}
		return tx.Commit()
	})
}

// checkBackup reads and verifies a whole copy. Damaged and newer carts are listed in the result and are not errors.
func checkBackup(ctx context.Context, file string, extras Extras) (saved Saved, err error) {
	err = withImmutableDB(file, func(db *sql.DB) error {
		if err := checkFile(ctx, db, "integrity_check"); err != nil {
			return err
		}
		if err := checkCarts(ctx, db, &saved, extras); err != nil {
			return err
		}
		return checkJournal(ctx, db, &saved, extras)
	})
	return saved, err
}

// withImmutableDB opens file read-only and calls f with it. Nothing may modify the file meanwhile.
func withImmutableDB(file string, f func(*sql.DB) error) error {
	name, err := fileURI(file, url.Values{"mode": {"ro"}, "immutable": {"1"}})
	if err != nil {
		return err
	}
	return withDB(name, f)
}

// withDB opens the database with the given URI, calls f with it, and closes it.
func withDB(name string, f func(*sql.DB) error) error {
	db, err := sql.Open("sqlite", name)
	if err != nil {
		return err
	}
	return errors.Join(f(db), db.Close())
}

// checkFile returns an error if db is not a store, has a newer schema, or fails the integrity check named by pragma.
func checkFile(ctx context.Context, db *sql.DB, pragma string) error {
	var tables int
	if err := db.QueryRowContext(ctx, "SELECT count(*) FROM sqlite_master WHERE name = ?", goose.DefaultTablename).Scan(&tables); err != nil {
		return err
	}
	if tables == 0 {
		return errors.New("no cartd tables found: the database is empty or belongs to another application")
	}
	if _, _, _, err := schemaOf(ctx, db); err != nil {
		return err
	}
	var verdict string
	if err := db.QueryRowContext(ctx, "PRAGMA "+pragma+"(1)").Scan(&verdict); err != nil {
		return err
	}
	if verdict != "ok" {
		return fmt.Errorf("%w: %s", store.ErrDamaged, verdict)
	}
	return nil
}

// checkCarts decodes and counts the snapshots of a copy.
func checkCarts(ctx context.Context, db *sql.DB, saved *Saved, extras Extras) error {
	rows, err := db.QueryContext(ctx, "SELECT id, state, checksum FROM carts")
	if err != nil {
		return err
	}
	defer rows.Close()
	for rows.Next() {
		var id, state sql.RawBytes
		var checksum int64
		if err := rows.Scan(&id, &state, &checksum); err != nil {
			return err
		}
		var named rules.ID
		copy(named[:], id)
		saved.Carts++
		switch decoded, err := stored.Decode(named, "snapshot", state, checksum, crdt.DecodeState); {
		case errors.Is(err, store.ErrNewer):
			saved.Newer = append(saved.Newer, named)
		case err != nil:
			saved.Damaged = append(saved.Damaged, named)
		case extras.See != nil:
			extras.See(named, decoded)
		}
	}
	return rows.Err()
}

// checkJournal decodes the journal table of a copy, and counts the carts that have no snapshot yet.
func checkJournal(ctx context.Context, db *sql.DB, saved *Saved, extras Extras) error {
	found := make(folds)
	if _, _, err := found.readTable(ctx, db); err != nil {
		return err
	}
	for id, f := range found {
		var rows int64
		if err := db.QueryRowContext(ctx, "SELECT count(*) FROM carts WHERE id = ?", id[:]).Scan(&rows); err != nil {
			return err
		}
		saved.Carts += 1 - rows
		if rows == 0 && extras.See != nil {
			extras.See(id, &f.deltas()[0].State)
		}
	}
	return nil
}

// Extras is additional data for a backup. It goes into tables that a store ignores.
type Extras struct {
	CustomerKey []byte                  // may be nil
	Add         func(file string) error // adds further tables to the copy; may be nil
	// See, if not nil, is called for each cart while the copy is verified. The state may lack the cart's latest
	// changes.
	See func(rules.ID, *rules.State)
}

func (x Extras) addTo(ctx context.Context, file string) error {
	if x.Add != nil {
		if err := x.Add(file); err != nil {
			return err
		}
	}
	if x.CustomerKey == nil {
		return nil
	}
	return withUnsyncedDB(file, func(db *sql.DB) error {
		_, err := db.ExecContext(ctx, "DROP TABLE IF EXISTS customer_key; CREATE TABLE customer_key AS SELECT ? AS secret", x.CustomerKey)
		return err
	})
}

// withUnsyncedDB opens file for writing, without syncs or an on-disk journal, and calls f with it. It is for copies
// that are not in use yet.
func withUnsyncedDB(file string, f func(*sql.DB) error) error {
	name, err := fileURI(file, url.Values{"_pragma": {"journal_mode(memory)", "synchronous(off)"}})
	if err != nil {
		return err
	}
	return withDB(name, f)
}

// BackedUpCustomerKey returns the customer key in a backup, or nil if the backup has none.
func BackedUpCustomerKey(ctx context.Context, file string) (key []byte, err error) {
	err = withImmutableDB(file, func(db *sql.DB) error {
		var there bool
		if err := db.QueryRowContext(ctx, "SELECT count(*) FROM sqlite_master WHERE name = 'customer_key'").Scan(&there); err != nil || !there {
			return err
		}
		return db.QueryRowContext(ctx, "SELECT secret FROM customer_key").Scan(&key)
	})
	if err != nil {
		return nil, fmt.Errorf("sqlite: read the customer key from %s: %w", file, err)
	}
	return key, nil
}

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
	"slices"
	"strconv"
	"time"

	"github.com/pressly/goose/v3"
	_ "modernc.org/sqlite" // the driver

	"cartd/internal/base/fileutil"
	"cartd/migrations"
)

const (
	databaseName = "cartd.db"
	lockName     = "cartd.lock"

	// busyTimeout is how long SQLite waits for another process's lock. This package's connections do not wait for each
	// other.
	busyTimeout = time.Second
	// readersTimeout is how long a checkpoint, and so the snapshots, wait for readers before the write-ahead log can
	// restart. It is enough for this process's readers. A slower reader is a backup.
	readersTimeout = 50 * time.Millisecond

	writerCache = 16 << 10 // page cache of the writing connection, in KiB
	readerCache = 4 << 10  // page cache of each reading connection, in KiB
)

// createDirectory creates dir and an empty database file in it, if they are missing. SQLite copies that file's
// permissions to the files that it adds.
func createDirectory(dir string) error {
	var missing []string
	for d := filepath.Clean(dir); filepath.Dir(d) != d; d = filepath.Dir(d) {
		if _, err := os.Stat(d); !errors.Is(err, fs.ErrNotExist) {
			break
		}
		missing = append(missing, d)
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	for _, d := range slices.Backward(missing) {
		if err := errors.Join(inheritDirectoryOwner(d), fileutil.SyncDir(filepath.Dir(d))); err != nil {
			return err
		}
	}
	f, err := openFile(filepath.Join(dir, databaseName))
	if err != nil {
		return err
	}
	return f.Close()
}

// writePID writes the process id to the lock file, so that other processes can name it in their errors. It ignores a
// full or read-only disk, which can still be read.
func writePID(f *os.File) error {
	line := fmt.Appendln(nil, os.Getpid())
	_, err := f.WriteAt(line, 0)
	if err == nil {
		err = f.Truncate(int64(len(line)))
	}
	if isDiskUnavailable(err) {
		return nil
	}
	return err
}

// accessMode says whether a connection may write.
type accessMode uint8

const (
	readOnly accessMode = iota
	readWrite
)

// dataSource returns the driver's data source name for the database in dir.
func dataSource(dir string, mode accessMode) (string, error) {
	q := url.Values{"_txlock": {"immediate"}}
	pragma := func(name, value string) { q.Add("_pragma", name+"("+value+")") }
	pragma("busy_timeout", strconv.FormatInt(busyTimeout.Milliseconds(), 10))
	if mode == readOnly {
		q.Set("mode", "ro")
		pragma("cache_size", strconv.Itoa(-readerCache))
	} else {
		pragma("journal_mode", "wal")
		pragma("synchronous", "full")
		pragma("fullfsync", "1") // on Apple systems, a plain fsync does not flush the drive's cache
		pragma("checkpoint_fullfsync", "1")
		pragma("secure_delete", "on")
		pragma("wal_autocheckpoint", "0")
		pragma("cache_size", strconv.Itoa(-writerCache))
	}
	return fileURI(filepath.Join(dir, databaseName), q)
}

// fileURI returns the SQLite URI for a file, with the parameters q.
func fileURI(path string, q url.Values) (string, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return "", err
	}
	path = filepath.ToSlash(path)
	if path[0] != '/' {
		path = "/" + path // a Windows path with a drive letter
	}
	return (&url.URL{Scheme: "file", Path: path, RawQuery: q.Encode()}).String(), nil
}

func connect(dir string, mode accessMode, conns int) (*sql.DB, error) {
	name, err := dataSource(dir, mode)
	if err != nil {
		return nil, err
	}
	db, err := sql.Open("sqlite", name)
	if err != nil {
		return nil, err
	}
	db.SetMaxOpenConns(conns)
	db.SetMaxIdleConns(conns)
	return db, nil
}

// migrate brings the schema up to date.
func migrate(ctx context.Context, db *sql.DB) error {
	p, current, known, err := schemaOf(ctx, db)
	if err == nil && current < known {
		_, err = p.Up(ctx)
	}
	return err
}

// schemaOf returns the database's current schema version and the latest version that this release knows. The error
// wraps ErrNewerSchema if current is greater.
func schemaOf(ctx context.Context, db *sql.DB) (p *goose.Provider, current, known int64, err error) {
	schema, err := fs.Sub(migrations.SQLite, "sqlite")
	if err != nil {
		return nil, 0, 0, err
	}
	p, err = goose.NewProvider(goose.DialectSQLite3, db, schema, goose.WithDisableGlobalRegistry(true))
	if err != nil {
		return nil, 0, 0, err
	}
	current, known, err = p.GetVersions(ctx)
	if err != nil {
		return nil, 0, 0, fmt.Errorf("read the schema version: %w", err)
	}
	if current > known {
		err = fmt.Errorf("%w: the schema version is %d, but this release supports only up to %d", ErrNewerSchema, current, known)
	}
	return p, current, known, err
}

// Exists reports whether a data directory has a store.
func Exists(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, databaseName))
	return err == nil
}

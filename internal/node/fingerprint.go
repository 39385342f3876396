package node

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

	"cartd/cart/postgres"
	"cartd/internal/base/fileutil"
)

// What this file has watches the database, whether anybody writes or not. A node with a data directory keeps there what it
// knows the database by, and so notices too when that was emptied while no node ran.

const (
	inspectEvery            = time.Second
	databaseFingerprintFile = "cartd-database.json"
	maxDatabaseFingerprint  = 64 << 10 // bytes of that file
	// landmarksAge is when the file is written though it names the same rows: they expire later by now.
	resaveDatabaseFingerprintEvery = time.Hour
)

// watchDatabase inspects the database until ctx is done, and once more then: its first carts may just have come.
func (n *Node) watchDatabase(ctx context.Context, db *postgres.Store, c *Config) {
	var saved postgres.Landmarks
	var savedAt time.Time
	var warn sync.Once
	inspect := func(ctx context.Context) {
		_ = db.Inspect(ctx) // the store tells why it cannot be read, or written to
		seen := db.Landmarks()
		if seen.Foreign() { // the file stays as it is, so that a restart does not hide the mistake
			warn.Do(func() { n.log.Error("the node is not ready", "reason", n.foreignDataDir()) })
			return
		}
		if !c.HasDataDir || seen.Like(&saved) && time.Since(savedAt) < resaveDatabaseFingerprintEvery {
			return
		}
		saved, savedAt = *seen, time.Now()
		if err := replaceJSON(c.DataDir, databaseFingerprintFile, seen); err != nil {
			n.log.Warn("cannot save the database fingerprint; the next start may not detect an emptied database", "error", err)
		}
	}
	ticker := time.NewTicker(inspectEvery)
	defer ticker.Stop()
	for ctx.Err() == nil {
		inspect(ctx)
		select {
		case <-ticker.C:
		case <-ctx.Done():
		}
	}
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), inspectEvery/2)
	defer cancel()
	inspect(last)
}

// foreignLandmarks returns a message for the operator if the data directory was last used with another database, or "".
func (n *Node) foreignDataDir() string {
	if db, ok := n.store.(*postgres.Store); !ok || !db.Landmarks().Foreign() {
		return ""
	}
	return filepath.Join(n.config.DataDir, databaseFingerprintFile) +
		" belongs to another database: check --database-url, and if it is right, delete the file and restart the node"
}

// keptLandmarks returns what the database was known by when a node ran here last.
func (n *Node) savedDatabaseFingerprint() *postgres.Landmarks {
	if !n.config.HasDataDir {
		return nil
	}
	var saved *postgres.Landmarks
	f, err := os.Open(filepath.Join(n.config.DataDir, databaseFingerprintFile))
	if err == nil {
		err = errors.Join(json.NewDecoder(io.LimitReader(f, maxDatabaseFingerprint)).Decode(&saved), f.Close())
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		n.log.Warn("cannot read the saved database fingerprint; accepting the current database", "file", databaseFingerprintFile, "error", err)
		return nil
	}
	return saved
}

// replaceJSON writes a file so that a crash leaves either the old one or the new one.
func replaceJSON(dir, name string, content any) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	f, err := os.CreateTemp(dir, "."+name+".*")
	if err != nil {
		return err
	}
	if err = errors.Join(json.NewEncoder(f).Encode(content), f.Sync(), f.Close()); err == nil {
		err = os.Rename(f.Name(), filepath.Join(dir, name))
	}
	if err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return fileutil.SyncDir(dir)
}

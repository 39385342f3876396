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
	"cartd/cart/store"
	"cartd/internal/base/fileutil"
)

const (
	inspectEvery            = time.Second
	databaseFingerprintFile = "cartd-database.json"
	maxDatabaseFingerprint  = 64 << 10 // size limit of the file, in bytes
	// resaveDatabaseFingerprintEvery is how often the file is rewritten even if it lists the same rows, because their
	// expiry times move forward.
	resaveDatabaseFingerprintEvery = time.Hour
)

// watchDatabase inspects the database every second, even without writes, to detect that it was emptied. If the node has
// a data directory, it saves the database's fingerprint there, so that it also detects a database that was emptied
// while no node ran.
//
// When ctx is done, it inspects the database one last time, because the first carts may just have been saved.
func (n *Node) watchDatabase(ctx context.Context, db *postgres.Store, c *Config) {
	var saved postgres.Landmarks
	var savedAt time.Time
	var warn sync.Once
	inspect := func(ctx context.Context) {
		_ = db.Inspect(ctx) // the store's status reports the error
		seen := db.Landmarks()
		if seen.Foreign() { // keep the file unchanged, so that a restart does not hide the mistake
			warn.Do(func() { n.log.Error("the node is not ready", "reason", n.foreignDataDir()) })
			return
		}
		if !c.HasDataDir || seen.Like(&saved) && time.Since(savedAt) < resaveDatabaseFingerprintEvery {
			return
		}
		saved, savedAt = *seen, time.Now()
		if err := replaceJSON(c.DataDir, databaseFingerprintFile, seen); err != nil {
			n.log.Warn("cannot save the database fingerprint; the next start may not detect an emptied database; check that --data-dir is writable and has free space", "error", err)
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

// foreignDataDir returns a message for the operator if the data directory was last used with another database.
// Otherwise it returns "".
func (n *Node) foreignDataDir() string {
	if db, ok := store.As[*postgres.Store](n.store); !ok || !db.Landmarks().Foreign() {
		return ""
	}
	return filepath.Join(n.config.DataDir, databaseFingerprintFile) +
		" belongs to another database: check --database-url, and if it is right, delete the file and restart the node"
}

// savedDatabaseFingerprint returns the fingerprint that an earlier run saved in the data directory, or nil if it is
// missing or unreadable.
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
		n.log.Warn("cannot read the saved database fingerprint; accepting the current database; check that --database-url names the right one", "file", databaseFingerprintFile, "error", err)
		return nil
	}
	return saved
}

// replaceJSON atomically replaces the file name in dir with the JSON encoding of content. A crash leaves either the old
// file or the new one.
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

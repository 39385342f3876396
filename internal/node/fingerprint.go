package node

import (
	"bytes"
	"context"
	"encoding/json"
	"path/filepath"
	"sync"
	"time"

	"cartd/cart/postgres"
	"cartd/cart/store"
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
		upToDate := seen.Like(&saved) && time.Since(savedAt) < resaveDatabaseFingerprintEvery
		if !c.HasDataDir || upToDate {
			return
		}
		saved, savedAt = *seen, time.Now()
		if err := writeNote(c.DataDir, databaseFingerprintFile, seen); err != nil {
			n.log.Warn("cannot save the database fingerprint; the next start may not detect an emptied database; "+
				"check that --data-dir is writable and has free space", "error", err)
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
	note, err := readNote(n.config.DataDir, databaseFingerprintFile, maxDatabaseFingerprint)
	if err == nil && note != nil {
		err = json.NewDecoder(bytes.NewReader(note)).Decode(&saved)
	}
	if err != nil {
		n.log.Warn("cannot read the saved database fingerprint; accepting the current database; check that --database-url names the right one",
			"file", databaseFingerprintFile, "error", err)
		return nil
	}
	return saved
}

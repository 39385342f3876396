// Package memstore is a complete [store.Shared] in memory, for tests. It passes the suites of package storetest.
//
// A test double embeds a [Store], and overrides only the methods whose faults or timing it controls. The package is
// separate from storetest, which imports the cart service, so that the service's own tests can use it.
package memstore

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// Database is the storage that several stores may share. A test may read and change it behind their backs.
type Database struct {
	// Server identifies the run of the server, and starts at 1. Increment it to simulate a restart or a failover.
	Server atomic.Int64
	// Lost makes the stores report that the database was emptied.
	Lost atomic.Bool
	// Now is the server's clock. A test with a clock of its own replaces it before the first call.
	Now func() time.Time

	sync.Mutex // guards the rest
	Contents
	serial int64 // the last number given to a log entry or a queue entry; a restore does not take it back
}

// Contents is what a backup of a [Database] holds. States and byte slices are replaced, never modified.
type Contents struct {
	Carts       map[rules.ID]*crdt.State
	Fragments   map[rules.ID][]*crdt.Delta // deltas whose base is missing
	Queues      [store.Queues][]store.QueueEntry
	Bookmarks   map[string][]byte
	Erased      []Erasure // oldest first
	Timers      []byte    // see [Store.PurgeTimers]
	LeaseRecord []byte    // see [Store.Lease]
	Note        []byte    // see [Store.RegionsNote]

	log changeLog
}

// NewDatabase returns an empty Database.
func NewDatabase() *Database {
	db := &Database{Now: time.Now}
	db.Server.Store(1)
	db.Carts = make(map[rules.ID]*crdt.State)
	db.Fragments = make(map[rules.ID][]*crdt.Delta)
	db.Bookmarks = make(map[string][]byte)
	return db
}

// Backup returns a copy of the contents.
func (db *Database) Backup() Contents {
	db.Lock()
	defer db.Unlock()

	c := db.Contents
	c.Carts = maps.Clone(c.Carts)
	c.Fragments = maps.Clone(c.Fragments)
	c.Bookmarks = maps.Clone(c.Bookmarks)
	c.Erased = slices.Clone(c.Erased)
	c.log.commits = slices.Clone(c.log.commits)
	for q := range c.Queues {
		c.Queues[q] = slices.Clone(c.Queues[q])
	}
	return c
}

// Restore replaces the contents with a backup, on a new server. The caller must not use the backup afterward.
func (db *Database) Restore(backup Contents) {
	db.Lock()
	defer db.Unlock()
	db.Contents = backup
	db.Server.Add(1)
}

func (db *Database) nextSerialLocked() int64 {
	db.serial++
	return db.serial
}

// Store is one process's connection to a [Database].
type Store struct {
	*Database

	// Before, if not nil, runs at the start of each method that does I/O in a real store, and gets that method's name. It
	// may block. If it returns an error, the method fails with it and has no effect. Set it before the first call.
	Before func(ctx context.Context, method string) error

	closed   atomic.Bool
	logs     atomic.Bool
	enqueued [store.Queues]atomic.Int64
}

var _ store.Shared = (*Store)(nil)

// New returns a Store on a new Database.
func New() *Store { return NewDatabase().Open() }

// Open returns a new connection.
func (db *Database) Open() *Store { return &Store{Database: db} }

// Close implements [store.Store]. The database keeps its contents.
func (s *Store) Close() error {
	s.closed.Store(true)
	return nil
}

var errClosed = errors.New("memstore: the store is closed")

// begin starts a call of the named method. It locks the database unless it returns an error.
func (s *Store) begin(ctx context.Context, method string) error {
	if s.closed.Load() {
		return errClosed
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	if s.Before != nil {
		if err := s.Before(ctx, method); err != nil {
			return err
		}
	}

	s.Lock()
	return nil
}

package cart

import (
	"context"
	"sync/atomic"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/cart/storetest/memstore"
	"cartd/crdt"
	"cartd/internal/base/retry"
)

// condition says how a database responds.
type condition string

const (
	databaseUp   condition = "up"
	databaseDead condition = "dead" // every call fails at once
	databaseHung condition = "hung" // every call blocks
)

// regionDatabase is the shared database of a region in a mesh. It may have a standby.
type regionDatabase struct {
	*fakeStore
	standbyReads atomic.Int64
	pullsFail    atomic.Bool  // keeps the region behind the others
	latency      atomic.Int64 // of each call, as a time.Duration

	// The fakeStore's lock guards these.
	condition condition
	changed   chan struct{}   // closed when the condition changes
	standby   *regionDatabase // nil if there is none
}

func newRegionDatabase() *regionDatabase {
	return &regionDatabase{fakeStore: newFakeStore(), condition: databaseUp, changed: make(chan struct{})}
}

func (db *regionDatabase) set(c condition) {
	db.Lock()
	defer db.Unlock()
	db.condition = c
	close(db.changed)
	db.changed = make(chan struct{})
}

// forkStandby gives the database a standby that has all commits so far, and receives no later ones.
func (db *regionDatabase) forkStandby() (standby *regionDatabase) {
	standby = newRegionDatabase()
	standby.Restore(db.Backup())

	db.Lock()
	defer db.Unlock()
	db.standby = standby
	return standby
}

// promote replaces the primary with the standby.
func (db *regionDatabase) promote() {
	db.Lock()
	standby := db.standby
	db.standby = nil
	db.Unlock()

	db.Restore(standby.Backup())
	db.set(databaseUp)
}

// forgetErasures makes the log stop listing the erasures so far, as it does after store.ErasureLogAge.
func (db *regionDatabase) forgetErasures() {
	db.Lock()
	defer db.Unlock()
	db.Erased = nil
}

// respond returns nil if the database is up. It blocks while the database hangs, for at most a statement's timeout.
func (db *regionDatabase) respond(ctx context.Context) error {
	const statementTimeout = 2 * time.Second
	db.Lock()
	now, changed := db.condition, db.changed
	db.Unlock()
	switch now {
	case databaseUp:
		if latency := time.Duration(db.latency.Load()); latency > 0 && !retry.Sleep(ctx, latency) {
			return ctx.Err()
		}
		return nil
	case databaseHung:
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-changed:
		case <-time.After(statementTimeout):
		}
	}
	return store.ErrUnavailable
}

// regionStore is a node's connection to a regionDatabase.
type regionStore struct {
	*memstore.Store
	db     *regionDatabase
	cutOff atomic.Bool  // the node cannot reach the database, or was killed
	server atomic.Int64 // the last one that responded
}

func (db *regionDatabase) connect() *regionStore {
	c := &regionStore{Store: db.Open(), db: db}
	c.Before = func(ctx context.Context, method string) error {
		if method == "Bookmark" && db.pullsFail.Load() {
			return store.ErrUnavailable
		}
		return c.reach(ctx)
	}
	return c
}

func (c *regionStore) reach(ctx context.Context) error {
	if c.cutOff.Load() {
		return store.ErrUnavailable
	}
	if err := c.db.respond(ctx); err != nil {
		return err
	}
	c.server.Store(c.db.Server.Load())
	return nil
}

func (c *regionStore) Incarnation() int64 { return c.server.Load() }

// The carts pass through the database's fakeStore, so that its hooks apply.

func (c *regionStore) EnableLog() { c.db.EnableLog() }

func (c *regionStore) Enqueued(q store.Queue) int64 { return c.db.Enqueued(q) + c.Store.Enqueued(q) }

func (c *regionStore) Load(ctx context.Context, id rules.ID) (*crdt.State, error) {
	if err := c.reach(ctx); err != nil {
		return nil, err
	}
	return c.db.Load(ctx, id)
}

func (c *regionStore) LoadFromStandby(ctx context.Context, id rules.ID) (*crdt.State, error) {
	c.db.Lock()
	standby := c.db.standby
	c.db.Unlock()
	if standby == nil {
		return nil, store.ErrUnavailable
	}
	c.db.standbyReads.Add(1)
	if err := standby.respond(ctx); err != nil {
		return nil, err
	}
	return standby.Load(ctx, id)
}

func (c *regionStore) Commit(ctx context.Context, changes []store.Change) error {
	if err := c.reach(ctx); err != nil {
		return err
	}
	return c.db.Commit(ctx, changes)
}

package cart

import (
	"bytes"
	"context"
	"maps"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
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

// regionDatabase is the shared database of a region in a mesh. It has a change log, and may have a standby.
type regionDatabase struct {
	*fakeStore
	standbyReads atomic.Int64
	emptied      atomic.Bool
	pullsFail    atomic.Bool  // keeps the region behind the others
	latency      atomic.Int64 // of each call, as a time.Duration

	// fakeStore.mu guards these.
	condition condition
	changed   chan struct{} // closed when the condition changes
	server    int64
	serial    int // of the last log entry; a failover does not take it back
	log       []logEntry
	bookmarks map[string][]byte
	standby   *regionDatabase // nil if there is none
}

type logEntry struct {
	store.StoredVersion
	serial int
	erased bool
}

func newRegionDatabase() *regionDatabase {
	return &regionDatabase{
		fakeStore: newFakeStore(), condition: databaseUp, changed: make(chan struct{}), server: 1, bookmarks: make(map[string][]byte),
	}
}

func (db *regionDatabase) set(c condition) {
	db.mu.Lock()
	defer db.mu.Unlock()
	db.condition = c
	close(db.changed)
	db.changed = make(chan struct{})
}

// forkStandby gives the database a standby that has all commits so far, and receives no later ones.
func (db *regionDatabase) forkStandby() (standby *regionDatabase) {
	db.mu.Lock()
	defer db.mu.Unlock()
	standby = newRegionDatabase()
	standby.carts, standby.log, standby.bookmarks = maps.Clone(db.carts), slices.Clone(db.log), maps.Clone(db.bookmarks)
	db.standby = standby
	return standby
}

// promote replaces the primary with the standby.
func (db *regionDatabase) promote() {
	db.mu.Lock()
	db.carts, db.log, db.bookmarks = maps.Clone(db.standby.carts), db.standby.log, db.standby.bookmarks
	db.standby = nil
	db.server++
	db.mu.Unlock()
	db.set(databaseUp)
}

// forgetErasures makes the log stop listing the erasures so far, as it does after store.ErasureLogAge.
func (db *regionDatabase) forgetErasures() {
	db.mu.Lock()
	defer db.mu.Unlock()
	for i := range db.log {
		db.log[i].erased = false
	}
}

// respond returns nil if the database is up. It blocks while the database hangs, for at most a statement's timeout.
func (db *regionDatabase) respond(ctx context.Context) error {
	const statementTimeout = 2 * time.Second
	db.mu.Lock()
	now, changed := db.condition, db.changed
	db.mu.Unlock()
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
	db     *regionDatabase
	cutOff atomic.Bool  // the node cannot reach the database, or was killed
	server atomic.Int64 // the last one that responded
}

var _ store.ChangeLog = (*regionStore)(nil)

func (c *regionStore) reach(ctx context.Context) error {
	if c.cutOff.Load() {
		return store.ErrUnavailable
	}
	if err := c.db.respond(ctx); err != nil {
		return err
	}
	c.db.mu.Lock()
	defer c.db.mu.Unlock()
	c.server.Store(c.db.server)
	return nil
}

func (c *regionStore) Incarnation() int64 { return c.server.Load() }
func (c *regionStore) Emptied() bool      { return c.db.emptied.Load() }

func (c *regionStore) RuleOut(ctx context.Context, _ rules.ID) error {
	if c.Emptied() {
		return store.ErrEmptied
	}
	return c.reach(ctx)
}

func (c *regionStore) Load(ctx context.Context, id rules.ID) (*crdt.State, error) {
	if err := c.reach(ctx); err != nil {
		return nil, err
	}
	return c.db.Load(ctx, id)
}

func (c *regionStore) LoadFromStandby(ctx context.Context, id rules.ID) (*crdt.State, error) {
	c.db.mu.Lock()
	standby := c.db.standby
	c.db.mu.Unlock()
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
	db := c.db
	if err := db.Commit(ctx, changes); err != nil {
		return err
	}
	db.mu.Lock()
	defer db.mu.Unlock()
	for _, change := range changes {
		if state := db.carts[change.ID]; state != nil {
			db.serial++
			version := store.StoredVersion{ID: change.ID, Version: store.VersionHash(change.ID, state)}
			db.log = append(db.log, logEntry{version, db.serial, state.Erased})
		}
	}
	return nil
}

func (c *regionStore) Versions(ctx context.Context, after, last rules.ID, limit int) ([]store.StoredVersion, error) {
	if err := c.reach(ctx); err != nil {
		return nil, err
	}
	return c.db.Versions(ctx, after, last, limit)
}

func (c *regionStore) List(ctx context.Context, q store.Query) ([]store.Listed, *store.Position, error) {
	if err := c.reach(ctx); err != nil {
		return nil, nil, err
	}
	return onePageStore{c.db.fakeStore}.List(ctx, q)
}

// Changes uses the serial of the last entry that the reader has seen as its position.
func (c *regionStore) Changes(ctx context.Context, after store.LogPosition, _ int) (page store.LogPage, _ error) {
	if err := c.reach(ctx); err != nil {
		return page, err
	}
	c.db.mu.Lock()
	defer c.db.mu.Unlock()
	seen, err := strconv.Atoi(string(after))
	page.Gap = err != nil
	page.Rewound = seen > 0 && !slices.ContainsFunc(c.db.log, func(e logEntry) bool { return e.serial == seen })
	last := 0
	for _, e := range c.db.log {
		last = e.serial
		if !page.Gap && e.serial > seen {
			page.Changes = append(page.Changes, e.StoredVersion)
		}
	}
	page.Next = []byte(strconv.Itoa(last))
	return page, nil
}

func (c *regionStore) Erasures(ctx context.Context, _ store.LogPosition, _ int) (ids []rules.ID, _ store.LogPosition, _ error) {
	if err := c.reach(ctx); err != nil {
		return nil, nil, err
	}
	c.db.mu.Lock()
	defer c.db.mu.Unlock()
	for _, e := range c.db.log {
		if e.erased {
			ids = append(ids, e.ID)
		}
	}
	return ids, nil, nil
}

func (c *regionStore) VersionsOf(ctx context.Context, ids []rules.ID) (found []store.StoredVersion, _ error) {
	if err := c.reach(ctx); err != nil {
		return nil, err
	}
	for _, id := range ids {
		if state := c.db.state(id); state != nil {
			found = append(found, store.StoredVersion{ID: id, Version: store.VersionHash(id, state)})
		}
	}
	return found, nil
}

func (c *regionStore) States(ctx context.Context, ids []rules.ID, _ int) (states []*crdt.State, _ error) {
	if err := c.reach(ctx); err != nil {
		return nil, err
	}
	for _, id := range ids {
		states = append(states, c.db.state(id))
	}
	return states, nil
}

func (c *regionStore) Bookmark(ctx context.Context, name string) (store.Bookmark, error) {
	if c.db.pullsFail.Load() {
		return store.Bookmark{}, store.ErrUnavailable
	}
	if err := c.reach(ctx); err != nil {
		return store.Bookmark{}, err
	}
	c.db.mu.Lock()
	defer c.db.mu.Unlock()
	return store.Bookmark{Name: name, Value: c.db.bookmarks[name], Server: c.db.server}, nil
}

func (c *regionStore) SwapBookmark(ctx context.Context, old store.Bookmark, value []byte) (store.Bookmark, bool, error) {
	if err := c.reach(ctx); err != nil {
		return old, false, err
	}
	c.db.mu.Lock()
	defer c.db.mu.Unlock()
	if old.Server != c.db.server || !bytes.Equal(old.Value, c.db.bookmarks[old.Name]) {
		return old, false, nil
	}
	next := store.Bookmark{Name: old.Name, Value: slices.Clone(value), Server: old.Server}
	c.db.bookmarks[old.Name] = next.Value
	return next, true, nil
}

func (*regionStore) EnableLog()                                                {}
func (*regionStore) TrimLog(context.Context, time.Duration) error              { return nil }
func (*regionStore) Purge(context.Context, crdt.Timestamp) (int, error)        { return 0, nil }
func (*regionStore) Expired(context.Context, crdt.Timestamp) (int, int, error) { return 0, 1, nil }
func (*regionStore) Close() error                                              { return nil }

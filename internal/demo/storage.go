package demo

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/demo/database"
	"cartd/internal/demo/history"
	"cartd/internal/node"
)

// storage is where one process of a node keeps its data.
//
// On SQLite, that is the node's directory, which outlives the process. On PostgreSQL, it is the region's database, and a
// directory that ends with the process. Stopping a killed process writes its unsaved changes to a spill file there, which a
// real kill would not, so no later process may find that file.
type storage struct {
	dir   string
	proxy *database.Proxy // nil on SQLite
	store killableStore
}

// openStorage returns the storage for a new process of n. The caller must close it after that process has ended.
func (c *Cluster) openStorage(ctx context.Context, n *machine) (*storage, error) {
	s := &storage{dir: filepath.Join(c.options.DataDir, n.name)}
	s.store.node, s.store.history = n.name, c.history
	if c.options.Databases == nil {
		return s, nil
	}

	var err error
	s.proxy, err = c.options.Databases.Of(n.region).Connect(ctx)
	if err != nil {
		return nil, err
	}
	s.dir, err = os.MkdirTemp(c.options.DataDir, n.name+"-")
	if err != nil {
		s.proxy.Close()
		return nil, err
	}
	return s, nil
}

// statelessFlushTime is how long a node on PostgreSQL tries to save when it stops. It was either killed, or its database is
// about to be dropped.
const statelessFlushTime = time.Second

func (s *storage) configure(c *node.Config) {
	c.DataDir = s.dir
	if s.proxy != nil {
		c.DatabaseURL = s.proxy.URL
		c.HasDataDir = true // the spill file would otherwise go to the directory that all nodes search
		c.Cluster.FlushTime = statelessFlushTime
	}
}

// kill keeps the process from writing to its store.
func (s *storage) kill() {
	if s.proxy != nil {
		s.proxy.Cut()
	}
	s.store.dead.Store(true)
}

func (s *storage) close() error {
	if s.proxy == nil {
		return nil
	}
	s.proxy.Close()
	return os.RemoveAll(s.dir)
}

var errDead = errors.New("the process was killed")

// killableStore wraps a node's store and rejects writes once the process has been killed. Earlier commits stay in the store.
// The methods that only a shared store has need no wrapper, because a kill also cuts the connections to the database.
type killableStore struct {
	store.Store
	dead atomic.Bool

	node    string
	history *history.Recorder // sees each load and commit
}

func (m *killableStore) wrap(s store.Store) store.Store {
	m.Store = s
	return m
}

// Commit commits the changes, or fails permanently if the process has been killed.
func (m *killableStore) Commit(ctx context.Context, changes []store.Change) error {
	if m.dead.Load() {
		return errDead
	}

	began := time.Now()
	err := m.Store.Commit(ctx, changes)
	m.history.Committed(m.node, began, changes, err)
	return err
}

// Load reads from the wrapped store.
func (m *killableStore) Load(ctx context.Context, id rules.ID) (*crdt.State, error) {
	state, err := m.Store.Load(ctx, id)
	if err == nil {
		m.history.Loaded(m.node, id, state)
	}
	return state, err
}

// PutPurgeTimers fails if the process has been killed, because the service also saves its timers while it stops.
func (m *killableStore) PutPurgeTimers(ctx context.Context, timers []byte) error {
	if m.dead.Load() {
		return errDead
	}
	return m.Store.PutPurgeTimers(ctx, timers)
}

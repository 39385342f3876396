package sim

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/cart/storetest/memstore"
	"cartd/crdt"
)

// database models a region's shared database or one machine's local store. Like the real stores, it joins each commit
// into the stored cart.
type database struct {
	world       *world
	name        string
	rows        map[rules.ID][]row // commit history of each cart, oldest first
	latency     time.Duration
	down        bool          // every call fails with store.ErrUnavailable
	hung        bool          // every call blocks until it times out
	clockError  time.Duration // how far its clock is ahead
	changed     time.Duration // when it last failed or recovered
	lostAckRate float64       // fraction of commits that succeed but return an error
	staleRate   float64       // fraction of loads that return an earlier version
	staleBy     time.Duration // if not 0, how old that version is; otherwise random

	standby     standby
	written     time.Duration // time of the last commit
	incarnation int64         // starts at 1 and is incremented by each failover or restart

	// notes has what the simulation does not model: the purge's timers and the lease. They take no time, and a failover
	// does not take them back.
	notes *memstore.Database

	transactions transactions
	history      []records // oldest first
	files        int64     // changes whenever the server restarts or the tables are replaced
}

// row is a cart's stored value after one commit.
type row struct {
	at        time.Duration
	state     *crdt.State   // nil if the cart was purged or its first event is missing
	fragments []*crdt.Delta // deltas that cannot be joined yet because their base is missing
}

func newDatabase(w *world, name string) *database {
	d := &database{world: w, name: name, rows: make(map[rules.ID][]row), latency: time.Millisecond, history: []records{{}}}
	d.notes = memstore.NewDatabase()
	d.restart()
	return d
}

// last returns a cart's current row.
func (d *database) last(id rules.ID) row {
	rows := d.rows[id]
	if len(rows) == 0 {
		return row{}
	}
	return rows[len(rows)-1]
}

// load returns a copy of the row's state. A row with only fragments is reported as damaged.
func (r row) load() (*crdt.State, error) {
	switch {
	case r.state == nil && len(r.fragments) > 0:
		return nil, fmt.Errorf("%w: %d fragments build on changes that are missing", store.ErrDamaged, len(r.fragments))
	case r.state == nil:
		return nil, rules.ErrNotFound
	}
	return crdt.DecodeState(crdt.AppendState(nil, r.state))
}

// join joins a change into the stored cart.
func (d *database) join(c store.Change) {
	was := d.last(c.ID)
	state := was.state
	left := slices.Clone(was.fragments)
	if c.Delta != nil {
		left = append(left, c.Delta)
	} else {
		if state == nil {
			state = new(crdt.State)
		}
		state = crdt.Join(state, c.State)
	}
	for n := -1; n != len(left); {
		n = len(left)
		left = slices.DeleteFunc(left, func(delta *crdt.Delta) bool {
			base := state
			if base == nil {
				base = new(crdt.State)
			}
			next, err := base.Apply(delta)
			if err == nil {
				state = next
			}
			return err == nil
		})
	}
	d.rows[c.ID] = append(d.rows[c.ID], row{d.world.now, state, left})
	d.written = d.world.now
	d.world.check.state(c.ID, state, d.name)
}

// simStore is one process's connection to a database. It models every method that involves carts, the change log or
// the server. The others are those of a store on the database's notes.
type simStore struct {
	*memstore.Store
	*database
	node      *node
	connected int64 // incarnation of the server that last responded

	logs     bool // its commits write the change log
	enqueued [store.Queues]int64
}

// connect returns a connection for a new process.
func (d *database) connect(n *node) *simStore {
	s := &simStore{Store: d.notes.Open(), database: d, node: n}
	s.Before = func(context.Context, string) error {
		if n.dead {
			return errGone
		}
		return nil
	}
	return s
}

// commit joins the changes. It logs and enqueues the carts whose stored state changes.
func (s *simStore) commit(x transaction, changes []store.Change) {
	var written []rules.ID
	for _, c := range changes {
		before := s.last(c.ID).state
		s.join(c)
		after := s.last(c.ID).state
		if sameVersion(before, after) {
			continue
		}
		written = append(written, c.ID)
		s.enqueue(store.Reviews(c.ID, before, after))
	}
	if s.logs {
		s.appendLog(x, written)
	}
	s.checkJoined(changes)
}

// checkJoined checks that a local store could join the changes. With a higher tolerance, a base may wait in memory until it is safe.
func (s *simStore) checkJoined(changes []store.Change) {
	w := s.world
	if w.plan.shared || w.plan.tolerate > 1 {
		return
	}
	for _, c := range changes {
		if len(s.last(c.ID).fragments) > 0 {
			w.fail("stranded", "%s saved a change of %s without its base", s.node.name(), w.label(c.ID))
		}
	}
}

const (
	timeout  = 1900 * time.Millisecond // for one load or commit
	maxStale = 2 * time.Second

	// lateCommitWindow is how long after a crash the process's last commit may still take effect. The window must close
	// before a replacement process indexes the store, because that process does not read it again.
	lateCommitWindow = 50 * time.Millisecond
)

var (
	errTimeout = errors.New("sim: the database did not answer")
	errDown    = fmt.Errorf("%w: the database is down", store.ErrUnavailable)
)

// oneWay simulates one direction of the round trip of a statement that started at began. It fails if the database is
// down, the statement times out or the process dies.
func (s *simStore) oneWay(began time.Duration) error {
	w := s.world
	if s.node.dead {
		return errGone
	}
	incarnation := s.incarnation
	d := s.latency/4 + time.Duration(w.rand.Int64N(int64(s.latency)))
	if w.rand.IntN(200) == 0 {
		d *= 50
	}
	w.sleep(min(d, began+timeout-w.now), s.node.gone)
	for s.hung && w.now < began+timeout && !s.node.dead {
		w.sleep(20*time.Millisecond, s.node.gone)
	}
	switch {
	case s.node.dead:
		return errGone
	case w.now >= began+timeout:
		return fmt.Errorf("%w: %w", store.ErrUnavailable, errTimeout)
	case s.down, s.incarnation != incarnation: // a failover breaks the connection
		return errDown
	}
	s.connected = incarnation
	return nil
}

// unavailable reports whether the process would have noticed by now that the database is down or hung.
func (s *simStore) unavailable() bool { return s.down || s.hung && s.world.now-s.changed > timeout }

// Load returns the cart as committed when the query reaches the database. A fraction of loads return an earlier
// version.
func (s *simStore) Load(_ context.Context, id rules.ID) (*crdt.State, error) {
	w := s.world
	w.count["loads"]++
	began := w.now
	if err := s.oneWay(began); err != nil {
		w.trace("%s load %s: %v", s.node.name(), w.label(id), err)
		return nil, err
	}
	read := s.last(id)
	if w.rand.Float64() < s.staleRate {
		before := w.now - cmp.Or(s.staleBy, time.Duration(w.rand.Int64N(int64(maxStale))))
		for i := len(s.rows[id]) - 1; i >= 0; i-- {
			read = s.rows[id][i]
			if read.at <= before {
				break
			}
			read = row{}
		}
		if len(s.rows[id]) > 0 && read.at != s.last(id).at {
			w.count["stale"]++
			w.trace("%s load %s: stale", s.node.name(), w.label(id))
			w.check.noteStaleLoad(s.node, id, s.last(id))
		}
	}
	if err := s.oneWay(began); err != nil {
		w.trace("%s load %s: %v", s.node.name(), w.label(id), err)
		return nil, err
	}
	state, err := read.load()
	if len(read.fragments) > 0 {
		w.count["gaps"]++
	}
	w.trace("%s load %s: %v %v", s.node.name(), w.label(id), w.vector(state), err)
	return state, err
}

// Absent returns the ids that have neither a state nor fragments.
func (s *simStore) Absent(_ context.Context, ids []rules.ID) ([]rules.ID, error) {
	return query(s, func() []rules.ID {
		return slices.DeleteFunc(slices.Clone(ids), func(id rules.ID) bool {
			r := s.last(id)
			return r.state != nil || len(r.fragments) > 0
		})
	})
}

// Commit joins the changes into the database. If it returns an error, the commit may still have taken effect, or may do
// so later.
func (s *simStore) Commit(_ context.Context, changes []store.Change) error {
	w := s.world
	if s.node.dead {
		return errGone
	}
	w.count["commits"]++
	changes = slices.Clone(changes) // a delayed commit uses the changes after Commit has returned
	err := s.write("commit", func(x transaction) { s.commit(x, changes) })
	for _, c := range changes {
		state := c.State
		if state == nil {
			state = &c.Delta.State
		}
		w.trace("%s commit %s to %s: %v%s %v", s.node.name(), w.label(c.ID), s.name, w.vector(state), w.above(c), err)
	}
	return err
}

// above formats the base of a delta for the trace. It returns "" for a whole state.
func (w *world) above(c store.Change) string {
	if c.State != nil {
		return ""
	}
	return " above " + w.vector(&crdt.State{VV: c.Delta.Base})
}

// expired returns the sorted ids of the carts that expired before the given time and are not erased.
func (d *database) expired(before crdt.Timestamp) (ids []rules.ID) {
	for id := range d.rows {
		if state := d.last(id).state; state != nil {
			if expired, ok := rules.PurgeTime(state); ok && expired < before {
				ids = append(ids, id)
			}
		}
	}
	slices.SortFunc(ids, func(a, b rules.ID) int { return bytes.Compare(a[:], b[:]) })
	return ids
}

// Purge deletes expired carts. It fails the run if a session has seen one of them, because no such run lasts as long as
// a cart's lifetime.
func (s *simStore) Purge(_ context.Context, before crdt.Timestamp) (int, error) {
	w := s.world
	if err := s.oneWay(w.now); err != nil {
		return 0, err
	}
	w.count["purges"]++
	ids := s.expired(before)
	for _, id := range ids {
		s.rows[id] = append(s.rows[id], row{at: w.now})
		if c := w.check.byID[id]; c != nil && len(c.shown) > 0 {
			w.fail("purged", "%s purged %s from %s before it expired", s.node.name(), c.label, s.name)
		}
	}
	w.trace("%s purges %s: %d", s.node.name(), s.name, len(ids))
	return len(ids), nil
}

// Expired returns the number of carts that Purge would delete, and the total number of carts. With customers it
// reports none, so that no purge is postponed for being unusually large.
func (s *simStore) Expired(_ context.Context, before crdt.Timestamp) (expired, all int, err error) {
	if s.world.customers != nil {
		return 0, 1, nil
	}
	if err := s.oneWay(s.world.now); err != nil {
		return 0, 0, err
	}
	return len(s.expired(before)), len(s.rows), nil
}

// Incarnation identifies the server that last responded to this process.
func (s *simStore) Incarnation() int64 { return s.connected }

// Time reads the clock of a shared database, which runs on its own machine.
func (s *simStore) Time(context.Context) (time.Time, error) {
	if err := s.oneWay(s.world.now); err != nil {
		return time.Time{}, err
	}
	return s.clock(), nil
}

// Versions returns the version hashes of the stored states in an id range, ignoring fragments.
func (s *simStore) Versions(_ context.Context, after, last rules.ID, limit int) ([]store.StoredVersion, error) {
	if err := s.oneWay(s.world.now); err != nil {
		s.world.trace("%s versions: %v", s.node.name(), err)
		return nil, err
	}
	s.world.trace("%s versions", s.node.name())
	versions := s.versionsOf(s.between(after, last))
	return versions[:min(limit, len(versions))], nil
}

// Incomplete returns the sorted ids of the carts that have only fragments.
func (s *simStore) Incomplete() (ids []rules.ID) {
	for id := range s.rows {
		if r := s.last(id); r.state == nil && len(r.fragments) > 0 {
			ids = append(ids, id)
		}
	}
	slices.SortFunc(ids, func(a, b rules.ID) int { return bytes.Compare(a[:], b[:]) })
	return ids
}

// List returns a page of the stored states, ignoring fragments.
func (s *simStore) List(_ context.Context, q store.Query) ([]store.Listed, *store.Position, error) {
	if err := s.oneWay(s.world.now); err != nil {
		return nil, nil, err
	}
	states := make(map[rules.ID]*crdt.State)
	for id := range s.rows {
		states[id] = s.last(id).state
	}
	return memstore.Page(states, q)
}

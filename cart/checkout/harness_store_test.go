package checkout_test

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// database holds the stored carts of a region.
type database map[rules.ID]*crdt.State

func compareCarts(a, b rules.ID) int { return bytes.Compare(a[:], b[:]) }

func (d database) ids() []rules.ID { return slices.SortedFunc(maps.Keys(d), compareCarts) }

// fakeStore is one process's connection to a database. It implements store.Store and store.Lister.
type fakeStore struct {
	database
	alive context.Context
}

var errDead = errors.New("the process was killed")

func (s fakeStore) Load(_ context.Context, id rules.ID) (*crdt.State, error) {
	if state := s.database[id]; state != nil {
		return state, nil
	}
	return nil, rules.ErrNotFound
}

func (s fakeStore) Commit(_ context.Context, changes []store.Change) error {
	if s.alive.Err() != nil {
		return errDead
	}
	for _, c := range changes {
		if c.State == nil {
			c.State = &c.Delta.State // regions exchange whole states here
		}
		s.database[c.ID] = crdt.Join(cmp.Or(s.database[c.ID], new(crdt.State)), c.State)
	}
	return nil
}

func (s fakeStore) Versions(_ context.Context, after, last rules.ID, limit int) (all []store.StoredVersion, _ error) {
	for _, id := range s.ids() {
		if len(all) < limit && compareCarts(after, id) < 0 && compareCarts(id, last) <= 0 {
			all = append(all, store.StoredVersion{ID: id, Version: store.VersionHash(id, s.database[id])})
		}
	}
	return all, nil
}

func (s fakeStore) List(_ context.Context, q store.Query) (page []store.Listed, next *store.Position, _ error) {
	place := func(c store.Listed) store.Position {
		return store.Position{Updated: c.State.Lifetime.Updated.Time().UnixMilli(), ID: c.ID}
	}
	compare := func(a, b store.Position) int {
		if q.NewestFirst {
			a, b = b, a
		}
		return cmp.Or(cmp.Compare(a.Updated, b.Updated), compareCarts(a.ID, b.ID))
	}
	for id, state := range s.database {
		c, at := store.Listed{ID: id, State: state}, state.Lifetime.Updated.Time()
		if !state.Erased && rules.KindOf(state) == q.Kind && at.After(q.UpdatedAfter) &&
			(q.UpdatedBefore.IsZero() || at.Before(q.UpdatedBefore)) && (q.After == nil || compare(place(c), *q.After) > 0) {
			page = append(page, c)
		}
	}
	slices.SortFunc(page, func(a, b store.Listed) int { return compare(place(a), place(b)) })
	if len(page) > q.Limit {
		page, next = page[:q.Limit], new(place(page[q.Limit-1]))
	}
	return page, next, nil
}

func (fakeStore) Purge(context.Context, crdt.Timestamp) (int, error) { return 0, nil }
func (fakeStore) Close() error                                       { return nil }

// catchingUp is a cart.CatchUpReporter with a fixed answer.
type catchingUp struct {
	noPeers
	caughtUp bool
}

func (c catchingUp) CaughtUp() bool { return c.caughtUp }

// noPeers is the cart.Replicator of the only node of a region.
type noPeers struct{ *scheduler }

func (noPeers) Replicate([16]byte, []byte, func(uint64))   {}
func (noPeers) Spread([16]byte, []byte, func(uint64))      {}
func (noPeers) Mark([16]byte, []byte)                      {}
func (noPeers) Cross([16]byte, []byte, bool, func(uint64)) {}
func (noPeers) Abroad() int                                { return 0 }
func (noPeers) Peers() int                                 { return 0 }
func (noPeers) HandedOver() bool                           { return false }
func (noPeers) ClockSkew() (time.Duration, bool)           { return 0, false }
func (noPeers) Alive(uint64) bool                          { return false }
func (noPeers) Home() int                                  { return -1 }
func (noPeers) Rank([16]byte) int                          { return 0 }
func (noPeers) Synced() bool                               { return true }

func (n noPeers) Fetch(_ [16]byte, _ bool, answer func([][]byte, bool)) {
	n.after(0, func() { answer(nil, true) })
}

// timedStore is a store that keeps the purge's timers across restarts.
type timedStore struct {
	fakeStore
	timers *[]byte
}

func (s timedStore) PurgeTimers(context.Context) ([]byte, error) { return *s.timers, nil }

func (s timedStore) PutPurgeTimers(_ context.Context, timers []byte) error {
	*s.timers = timers
	return nil
}

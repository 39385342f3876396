package checkout_test

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"cartd/cart"
	"cartd/cart/rules"
	"cartd/crdt"
)

// database holds the stored carts of a region.
type database map[cart.ID]*cart.State

func compareCarts(a, b cart.ID) int { return bytes.Compare(a[:], b[:]) }

func (d database) ids() []cart.ID { return slices.SortedFunc(maps.Keys(d), compareCarts) }

// store is one process's connection to a database. It implements cart.Store and cart.Lister.
type store struct {
	database
	alive context.Context
}

var errDead = errors.New("the process was killed")

func (s store) Load(_ context.Context, id cart.ID) (*cart.State, error) {
	if state := s.database[id]; state != nil {
		return state, nil
	}
	return nil, cart.ErrNotFound
}

func (s store) Commit(_ context.Context, changes []cart.Change) error {
	if s.alive.Err() != nil {
		return errDead
	}
	for _, c := range changes {
		if c.State == nil {
			c.State = &c.Delta.State // regions exchange whole states here
		}
		s.database[c.ID] = crdt.Join(cmp.Or(s.database[c.ID], new(cart.State)), c.State)
	}
	return nil
}

func (s store) Versions(_ context.Context, after, last cart.ID, limit int) (all []cart.StoredVersion, _ error) {
	for _, id := range s.ids() {
		if len(all) < limit && compareCarts(after, id) < 0 && compareCarts(id, last) <= 0 {
			all = append(all, cart.StoredVersion{ID: id, Version: cart.VersionHash(id, s.database[id])})
		}
	}
	return all, nil
}

func (s store) List(_ context.Context, q cart.Query) (page []cart.Listed, next *cart.Position, _ error) {
	place := func(c cart.Listed) cart.Position {
		return cart.Position{Updated: c.State.Lifetime.Updated.Time().UnixMilli(), ID: c.ID}
	}
	compare := func(a, b cart.Position) int {
		if q.NewestFirst {
			a, b = b, a
		}
		return cmp.Or(cmp.Compare(a.Updated, b.Updated), compareCarts(a.ID, b.ID))
	}
	for id, state := range s.database {
		c, at := cart.Listed{ID: id, State: state}, state.Lifetime.Updated.Time()
		if !state.Erased && rules.KindOf(state) == q.Kind && at.After(q.UpdatedAfter) &&
			(q.UpdatedBefore.IsZero() || at.Before(q.UpdatedBefore)) && (q.After == nil || compare(place(c), *q.After) > 0) {
			page = append(page, c)
		}
	}
	slices.SortFunc(page, func(a, b cart.Listed) int { return compare(place(a), place(b)) })
	if len(page) > q.Limit {
		page, next = page[:q.Limit], new(place(page[q.Limit-1]))
	}
	return page, next, nil
}

func (store) Purge(context.Context, crdt.Timestamp) (int, error) { return 0, nil }
func (store) Close() error                                       { return nil }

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
	store
	timers *[]byte
}

func (s timedStore) PurgeTimers(context.Context) ([]byte, error) { return *s.timers, nil }

func (s timedStore) PutPurgeTimers(_ context.Context, timers []byte) error {
	*s.timers = timers
	return nil
}

package checkout_test

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"cartd/cart"
	"cartd/cart/rules"
	"cartd/cart/storetest/memstore"
	"cartd/crdt"
	"cartd/internal/base/lookup"
)

// database holds the stored carts of a region.
type database map[rules.ID]*crdt.State

func compareCarts(a, b rules.ID) int { return bytes.Compare(a[:], b[:]) }

func (d database) ids() []rules.ID { return slices.SortedFunc(maps.Keys(d), compareCarts) }

// connect returns a process's connection to the region's database. Its commits fail once alive has ended.
func (r *region) connect(alive context.Context) *memstore.Store {
	if r.stored == nil {
		r.stored = memstore.NewDatabase()
		r.stored.Now = func() time.Time { return r.w.now().Add(r.w.ahead) }
	}
	r.stored.Carts = r.database

	db := r.stored.Open()
	db.Before = func(_ context.Context, method string) error {
		if method == "Commit" && alive.Err() != nil {
			return errDead
		}
		return nil
	}
	return db
}

var errDead = errors.New("the process was killed")

// noPeers is the cart.Replicator of the only node of a region. Its callbacks run on the scheduler.
type noPeers struct {
	cart.NoPeers
	*scheduler
	caughtUp bool
}

func (n noPeers) CaughtUp() bool { return n.caughtUp }

func (noPeers) UsesLog() bool { return false }

func (n noPeers) FetchFromHolders(_ [16]byte, answer func([][]byte, bool)) {
	n.after(0, func() { answer(nil, true) })
}

func (n noPeers) AskPeers(_ [16]byte, _ lookup.Reach, done func(lookup.Result)) {
	n.after(0, func() { done(lookup.Result{}) })
}

func (n noPeers) Fetch(_ [16]byte, _ bool, answer func([][]byte, bool)) {
	n.after(0, func() { answer(nil, true) })
}

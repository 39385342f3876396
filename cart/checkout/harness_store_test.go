package checkout_test

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"cartd/cart/rules"
	"cartd/cart/storetest/memstore"
	"cartd/crdt"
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

package cart

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// newerStore treats all carts as written by a later release once newer is set. Newer reports that only after a load.
type newerStore struct {
	*fakeStore
	newer, found atomic.Bool
}

func (o *newerStore) Newer(rules.ID) bool { return o.found.Load() }

func (o *newerStore) Load(ctx context.Context, id rules.ID) (*crdt.State, error) {
	if o.newer.Load() {
		o.found.Store(true)
		return nil, store.ErrNewer
	}
	return o.fakeStore.Load(ctx, id)
}

// A cart that a later release wrote is not served, even if an older copy is available. Peers' changes to it are still
// saved, and it can be evicted.
func TestNewerCart(t *testing.T) {
	for _, olderCopy := range []string{"nowhere", "with a peer", "in memory"} {
		t.Run(olderCopy, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				db, peers := &newerStore{fakeStore: newFakeStore()}, newFakeReplicator()
				x := newPeerCart(t, time.Now(), 2)
				db.put(x.id, x.states[1])
				o := sharedOptions(db.fakeStore, peers)
				o.Store = db
				s := start(t, o)
				synctest.Wait()
				c := x.client(t, s)
				switch olderCopy {
				case "with a peer":
					peers.serveFetch(x.id, x.states[1])
				case "in memory":
					c.want("A=1")
				}
				db.newer.Store(true)
				for _, seen := range []*rules.Context{c.contextOf(x.states[2]), nil} {
					if _, err := s.Read(t.Context(), x.id, c.access(), seen); !errors.Is(err, store.ErrNewer) {
						t.Errorf("got %v, want %v", err, store.ErrNewer)
					}
				}
				if got := c.errorOf(rules.Unavailable, addN("B", 1)); got.Detail != errNewerCart.Detail {
					t.Errorf("write: got %v, want errNewerCart", got)
				}
				if _, _, err := s.Vector(t.Context(), x.id); err != nil {
					t.Errorf("the cart blocks repair: %v", err)
				}
				deliver(t, s, x.id, payload(x.deltas[2]))
				time.Sleep(30 * time.Second)
				synctest.Wait()
				if !extentOf(db.state(x.id)).covers(x.states[2]) {
					t.Error("a peer's change was not saved")
				}
				if sh := s.shard(x.id); sh.get(x.id) != nil && !s.memory.evictOne(sh) {
					t.Error("the cart cannot be evicted")
				}
			})
		})
	}
}

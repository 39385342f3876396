package cart

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
)

// emptyHolders are peers whose carts only a fetch from all of them finds.
type emptyHolders struct{ *fakeReplicator }

func (emptyHolders) FetchFromHolders(_ [16]byte, answer func([][]byte, bool)) { go answer(nil, true) }

func TestLoadAsksAllPeersOnlyIfTheStoreFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), emptyHolders{fakeReplicator: newFakeReplicator()}
		s := start(t, Options{Store: db, Shared: db, Replicator: peers})
		x := newPeerCart(t, time.Now(), 1)
		peers.serveFetch(x.id, x.states[1])
		_, err := s.Read(t.Context(), x.id, Access{Trusted: true}, nil)
		wantReason(t, err, rules.NotFound)

		db.hookLoad(func(context.Context, rules.ID) error { return store.ErrUnavailable })
		x.client(t, s).want("A=1")
	})
}

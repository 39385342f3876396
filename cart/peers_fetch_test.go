package cart

import (
	"bytes"
	"context"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
)

// Messages from peers are handled on the goroutine that reads their link, so they must never wait for the store.
func TestPeersDoNotWaitForADisk(t *testing.T) {
	for _, shared := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			db := newFakeStore()
			_, release := db.blockCommits()
			defer release()
			o := sharedOptions(db, newFakeReplicator())
			o.Shared = shared
			s := start(t, o)
			hang := func(ctx context.Context, _ rules.ID) error {
				<-ctx.Done()
				return ctx.Err()
			}
			x, y, writing := newPeerCart(t, time.Now(), 3), newPeerCart(t, time.Now(), 3), newPeerCart(t, time.Now(), 3)
			deliver(t, s, writing.id, whole(writing.states[1]))
			writing.client(t, s).begin("", addN("A", 1)) // its commit blocks
			db.hookLoad(hang)
			go func() { _, _ = s.Read(t.Context(), x.id, Access{Trusted: true}, nil) }() // its load blocks
			synctest.Wait()
			began := time.Now()
			for _, id := range []rules.ID{rules.NewID(), x.id, y.id, writing.id} {
				s.Recall(id)
				s.Reload(id)
				s.Mark(9, id, watermark{stored: extentOf(x.states[0])}.encode())
			}
			s.Deliver(9, x.id, payload(x.deltas[0]))
			s.Arrive("us", true, y.id, payload(y.deltas[0]))
			s.Digests()
			s.Seeded()
			s.EachVersion(x.id, func([16]byte, uint64) bool { return true })
			if waited := time.Since(began); waited != 0 {
				t.Errorf("shared %t: the calls blocked for %v", shared, waited)
			}
		})
	}
}

// Reload finds a cart in the local store, and skips the store if a complete index lacks the cart.
func TestReload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, x := newFakeStore(), newPeerCart(t, time.Now(), 3)
		if err := db.Commit(t.Context(), []store.Change{{ID: x.id, State: x.states[2], New: true}}); err != nil {
			t.Fatal(err)
		}
		peers := newFakeReplicator()
		o := sharedOptions(db, peers)
		o.Shared = false
		s := New(o)
		if s.Reload(rules.NewID()) == nil {
			t.Error("Reload ruled out a cart before the store was indexed")
		}
		s.Keep(allSlots, noSlots)
		synctest.Wait()
		if s.Reload(rules.NewID()) != nil {
			t.Error("Reload would load a cart that the index lacks")
		}
		if _, known := s.Recall(x.id); known {
			t.Error("Recall returned a cart that is not in memory")
		}
		load := s.Reload(x.id)
		if load == nil {
			t.Fatal("Reload ruled out a stored cart")
		}
		if p, known := load(t.Context()); !known || !bytes.Equal(p, whole(x.states[2])) {
			t.Errorf("got %x, %t; want the stored state and true", p, known)
		}
		if err := s.Close(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

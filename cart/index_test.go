package cart

import (
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/store"
	"cartd/internal/testutil"
)

// Two nodes receive the same deltas and states in different orders, with evictions, loads and saves in between. They
// end with equal digests, because a comparison corrects any wrong index entries. A node that starts later agrees with
// them.
func TestIndexesOfEqualCartsAreEqual(t *testing.T) {
	seed := testutil.Seed(t)
	rounds := testutil.Size(10, 60)
	synctest.Test(t, func(t *testing.T) {
		random := rand.New(rand.NewPCG(seed, 0))
		for range rounds {
			const carts = 4
			var peerCarts [carts]peerCart
			for i := range peerCarts {
				peerCarts[i] = newPeerCart(t, time.Now(), 5)
			}
			db := newFakeStore()
			if random.IntN(2) == 0 {
				db.put(peerCarts[0].id, peerCarts[0].states[random.IntN(6)])
			}
			nodes := []*Service{New(sharedOptions(db, newFakeReplicator())), New(sharedOptions(db, newFakeReplicator()))}
			for _, s := range nodes {
				scatter(t, random, s, peerCarts[:])
			}
			compare := func() {
				for i := range peerCarts {
					a, b := nodes[0], nodes[1]
					id := peerCarts[i].id
					vector, known, err := a.Vector(t.Context(), id)
					if err != nil || !known {
						t.Fatalf("Vector: got known %v, %v; want true", known, err)
					}
					if ahead, behind, err := b.Compare(t.Context(), id, vector); ahead || behind || err != nil {
						t.Fatalf("Compare: got ahead %v, behind %v, %v; want equal carts", ahead, behind, err)
					}
				}
			}
			compare()
			if *nodes[0].Digests() != *nodes[1].Digests() {
				t.Error("equal carts have different digests")
			}
			for _, s := range nodes {
				for i := range peerCarts {
					x := &peerCarts[i]
					want := store.VersionHash(x.id, x.states[5])
					s.EachVersion(x.id, func(id [16]byte, version uint64) bool {
						if id == x.id && version != want {
							t.Error("the indexed version differs from the cart's")
						}
						return true
					})
				}
				checkIndex(t, s)
				if err := s.Flush(t.Context()); err != nil {
					t.Fatal(err)
				}
			}
			third := New(sharedOptions(db, newFakeReplicator()))
			synctest.Wait()
			if !third.Indexed() || *third.Digests() != *nodes[0].Digests() {
				t.Error("a new node's digests differ from those of the running nodes")
			}
			for _, s := range append(nodes, third) {
				if err := s.Close(t.Context()); err != nil {
					t.Fatal(err)
				}
			}
		}
	})
}

// scatter delivers the carts' deltas in random order, and a whole state if a delta's base is missing. In between it
// randomly loads, evicts and saves the carts, or makes them idle.
func scatter(t *testing.T, random *rand.Rand, s *Service, peerCarts []peerCart) {
	type part struct {
		x *peerCart
		b []byte
	}
	var parts []part
	for i := range peerCarts {
		x := &peerCarts[i]
		for k, d := range x.deltas {
			parts = append(parts, part{x, payload(d)})
			if random.IntN(6) == 0 {
				parts = append(parts, part{x, whole(x.states[k])})
			}
		}
	}
	random.Shuffle(len(parts), func(i, k int) { parts[i], parts[k] = parts[k], parts[i] })
	for _, p := range parts {
		if _, lacks := s.Deliver(9, p.x.id, p.b); lacks {
			deliver(t, s, p.x.id, whole(p.x.states[random.IntN(6)]))
		}
		switch random.IntN(8) {
		case 0:
			_, _ = s.Read(t.Context(), p.x.id, Access{Trusted: true}, nil)
		case 1:
			evictOne(s, p.x.id)
		case 2:
			synctest.Sleep(time.Duration(random.IntN(600)) * time.Millisecond)
		case 3:
			makeAllIdle(s)
		}
		checkIndex(t, s)
	}
	for i := range peerCarts {
		deliver(t, s, peerCarts[i].id, whole(peerCarts[i].states[5]))
	}
}

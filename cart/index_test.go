package cart

import (
	"context"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/testutil"
)

// Two nodes receive the same deltas and states in different orders, with evictions, loads and saves in between. They
// end with equal digests, because a comparison corrects any wrong index entries. A node that starts later agrees with
// them.
func TestIndexesOfEqualCartsAreEqual(t *testing.T) {
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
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
			s.memory.evictOne(s.shard(p.x.id))
		case 2:
			time.Sleep(time.Duration(random.IntN(600)) * time.Millisecond)
		case 3:
			s.janitor.tick.Add(idleTicks)
			s.janitor.tendIdle(0, shards)
		}
		checkIndex(t, s)
	}
	for i := range peerCarts {
		deliver(t, s, peerCarts[i].id, whole(peerCarts[i].states[5]))
	}
}

// The index has the locally stored version of a cart, even if a peer sent an older state before the first scan.
func TestLocalStoreHasMoreThanAPeerSent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		x := newPeerCart(t, time.Now(), 3)
		db.put(x.id, x.states[3])
		db.setUnreachable(true)
		s := start(t, Options{Store: db, Replicator: newFakeReplicator()})
		deliver(t, s, x.id, whole(x.states[1]))
		synctest.Wait() // until the peer's state is saved
		db.setUnreachable(false)
		time.Sleep(2 * scanRetry)
		s.EachVersion(x.id, func(id [16]byte, version uint64) bool {
			if want := store.VersionHash(x.id, x.states[3]); id == x.id && version != want {
				t.Errorf("the index has version %x, want the stored %x", version, want)
			}
			return true
		})
	})
}

// Updating a version with stepHash or spanHash gives the version of the resulting state.
func TestStepAndSpanHashes(t *testing.T) {
	id := rules.NewID()
	x := newPeerCart(t, time.Now(), 4)
	b := author{t, 3, time.Now()}
	d, last := b.step(x.states[4], remove("A"), addN("B", 1))
	states, deltas := append(x.states, last), append(x.deltas, d)
	for i := range states {
		for k := i; k < len(states); k++ {
			got := store.VersionHash(id, states[i]) ^ stepHash(id, states[i].VV, states[k].VV)
			if got != store.VersionHash(id, states[k]) {
				t.Errorf("stepHash is wrong from state %d to %d", i, k)
			}
			if k == i {
				continue
			}
			m := deltas[i+1]
			for _, d := range deltas[i+2 : k+1] {
				m = crdt.Merge(m, d)
			}
			if store.VersionHash(id, states[i])^spanHash(id, m) != store.VersionHash(id, states[k]) {
				t.Errorf("spanHash is wrong from state %d to %d", i, k)
			}
		}
	}
}

// Anti-entropy removes a purged cart from the index, whether or not it is resident.
func TestRepairUnindexesPurgedCarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		o, clock := sharedOptions(db, newFakeReplicator()), newClock()
		o.Now, o.Elapsed = clock.Now, clock.elapsed
		s := start(t, o)
		now := clock.Now()
		x, y := newPeerCart(t, now, 1), newPeerCart(t, now, 1)
		deliver(t, s, x.id, whole(x.states[1]))
		deliver(t, s, y.id, whole(y.states[1]))
		if err := s.Flush(t.Context()); err != nil {
			t.Fatal(err)
		}
		x.client(t, s).want("A=1")
		clock.advance(rules.TimeToLive + rules.TimeToPurge + time.Second)
		s.purger.purge() // starts the delay for a large purge
		clock.advance(largePurgeDelay)
		s.purger.purge()
		if len(db.carts) > 0 || *s.Digests() == [shards * slotsPerShard]uint64{} {
			t.Fatalf("got %d stored carts, want none and a non-empty index", len(db.carts))
		}
		for _, id := range []rules.ID{x.id, y.id} {
			if p, _, err := s.State(t.Context(), id); p != nil || err != nil {
				t.Errorf("State returned a purged cart or an error: %v", err)
			}
		}
		if *s.Digests() != [shards * slotsPerShard]uint64{} || s.Stats().Resident != 0 {
			t.Errorf("the index is not empty, or %d carts are resident", s.Stats().Resident)
		}
		checkMemory(t, s)
	})
}

// rollBack replaces a stored cart with an earlier state, or deletes it if s is nil.
func (f *fakeStore) rollBack(id rules.ID, s *crdt.State) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.carts[id] = s; s == nil {
		delete(f.carts, id)
	}
}

// setUnreachable sets whether Versions fails, which is how the service probes its store.
func (f *fakeStore) setUnreachable(away bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.unreachable = away
}

// After a database rollback, a node saves again everything that it still has: the states of awake and idle carts, and
// the tombstones of erased carts, resident or not. For other carts, the index follows the database.
func TestDatabaseRollback(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		s := start(t, sharedOptions(db, newFakeReplicator()))
		const carts = 3
		var used, idle, evicted, erased, gone [carts]peerCart
		for _, kind := range []*[carts]peerCart{&used, &idle, &evicted, &erased, &gone} {
			for i := range kind {
				x := newPeerCart(t, time.Now(), 4)
				kind[i] = x
				deliver(t, s, x.id, whole(x.states[4]))
				if kind != &evicted {
					x.client(t, s).want(linesOf(x.states[4]))
				}
				if kind == &erased || kind == &gone {
					deliver(t, s, x.id, whole(&crdt.State{Erased: true}))
				}
			}
		}
		if err := s.Flush(t.Context()); err != nil {
			t.Fatal(err)
		}
		for i := range gone {
			for sh := s.shard(gone[i].id); sh.get(gone[i].id) != nil; {
				s.memory.evictOne(sh)
			}
		}
		for i := range idle { // reload any that were evicted with the others
			idle[i].client(t, s).want(linesOf(idle[i].states[4]))
		}
		time.Sleep(2 * idleTicks * tick)
		for i := range used {
			used[i].client(t, s).want(linesOf(used[i].states[4]))
			if !isIdle(s, idle[i].id) {
				t.Error("an unused cart is not idle")
			}
		}

		for i, n := range [carts]int{3, 1, 0} {
			for _, x := range []peerCart{used[i], idle[i], evicted[i], erased[i], gone[i]} {
				if n > 0 {
					db.rollBack(x.id, x.states[n])
				} else {
					db.rollBack(x.id, nil)
				}
			}
		}
		time.Sleep(2*scanEvery + 10*time.Second)
		synctest.Wait()
		for i, n := range [carts]int{3, 1, 0} {
			for _, x := range []peerCart{used[i], idle[i]} {
				if got := db.state(x.id); got == nil || store.VersionHash(x.id, got) != store.VersionHash(x.id, x.states[4]) {
					t.Errorf("a resident cart was not saved again; the store has %v", got)
				}
			}
			for _, x := range []peerCart{erased[i], gone[i]} {
				if got := db.state(x.id); got == nil || !got.Erased {
					t.Errorf("a tombstone was not saved again; the store has %v", got)
				}
			}
			x := evicted[i]
			version, known := s.shard(x.id).slot(x.id).versions.Get(x.id)
			if known != (n > 0) || known && version != store.VersionHash(x.id, x.states[n]) {
				t.Errorf("the index has version %x, which the store has lost", version)
			}
		}
		wantNothingUnsaved(t, s)
		checkIndex(t, s)
		checkMemory(t, s)
	})
}

// A purged cart is not mistaken for one that the database lost, and so is not saved again.
func TestPurgedCartIsNotSavedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		o, clock := sharedOptions(db, newFakeReplicator()), newClock()
		o.Now, o.Elapsed = clock.Now, clock.elapsed
		s := start(t, o)
		x := newPeerCart(t, clock.Now(), 1)
		deliver(t, s, x.id, whole(x.states[1]))
		x.client(t, s).want("A=1")
		if err := s.Flush(t.Context()); err != nil {
			t.Fatal(err)
		}
		clock.advance(rules.TimeToLive + rules.TimeToPurge + time.Second)
		s.purger.purge() // starts the delay for a large purge
		clock.advance(largePurgeDelay)
		s.purger.purge()
		time.Sleep(scanEvery + 10*time.Second)
		synctest.Wait()
		if len(db.carts) > 0 || s.Stats().Resident > 0 || *s.Digests() != [shards * slotsPerShard]uint64{} {
			t.Errorf("got %d stored and %d resident carts, want none and an empty index", len(db.carts), s.Stats().Resident)
		}
	})
}

// A database is scanned as soon as an outage ends, because it may have been rolled back.
func TestOutageTriggersAScan(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		s := start(t, sharedOptions(db, newFakeReplicator()))
		x := newPeerCart(t, time.Now(), 4)
		deliver(t, s, x.id, whole(x.states[4]))
		x.client(t, s).want(linesOf(x.states[4]))
		if err := s.Flush(t.Context()); err != nil {
			t.Fatal(err)
		}
		db.setUnreachable(true)
		time.Sleep(2 * probeEvery)
		db.rollBack(x.id, x.states[1])
		db.setUnreachable(false)
		time.Sleep(10 * time.Second)
		synctest.Wait()
		if got := db.state(x.id); store.VersionHash(x.id, got) != store.VersionHash(x.id, x.states[4]) {
			t.Errorf("a resident cart was not saved again; the store has %v", got)
		}
	})
}

// rollbackStore is a store.RollbackDetector whose incarnation the test sets.
type rollbackStore struct {
	*fakeStore
	incarnation atomic.Int64
}

func (r *rollbackStore) Incarnation() int64 { return r.incarnation.Load() }

// A store is scanned immediately if its incarnation changes, and otherwise within a minute.
func TestNewIncarnationTriggersAScan(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := &rollbackStore{fakeStore: newFakeStore()}
		db.incarnation.Store(1)
		o := sharedOptions(db.fakeStore, newFakeReplicator())
		o.Store = db
		s := start(t, o)
		x := newPeerCart(t, time.Now(), 1)
		deliver(t, s, x.id, whole(x.states[1]))
		x.client(t, s).want(linesOf(x.states[1]))
		backAfter := func(what string, incarnation int64, earliest, latest time.Duration) {
			t.Helper()
			if err := s.Flush(t.Context()); err != nil {
				t.Fatal(err)
			}
			db.rollBack(x.id, nil)
			db.incarnation.Store(incarnation)
			began := time.Now()
			for db.state(x.id) == nil && time.Since(began) < 2*scanEvery {
				time.Sleep(flushTick)
			}
			if took := time.Since(began); took < earliest || took > latest {
				t.Errorf("%s: saved again after %v", what, took)
			}
		}
		time.Sleep(scanEvery / 2)
		backAfter("new incarnation", 2, 0, 2*probeEvery)
		backAfter("same incarnation", 2, scanEvery/2, scanEvery+2*probeEvery)
	})
}

// A cart that is dirty during a rollback is saved whole. Other nodes' watermarks do not prevent that, because they
// build on changes that the database has lost.
func TestDirtyCartIsSavedWholeAfterRollback(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		peers.rank = 2
		s := start(t, sharedOptions(db, peers))
		x := newPeerCart(t, time.Now(), 3)
		deliver(t, s, x.id, whole(x.states[2]))
		x.client(t, s).want(linesOf(x.states[2]))
		if err := s.Flush(t.Context()); err != nil {
			t.Fatal(err)
		}
		db.rollBack(x.id, x.states[1])
		time.Sleep(scanEvery - time.Second)
		deliver(t, s, x.id, whole(x.states[3]))
		time.Sleep(time.Second + 100*time.Millisecond)
		synctest.Wait()
		last := crdt.VV{{Replica: 77, Seq: x.states[3].VV.Get(77)}}
		s.Mark(9, x.id, watermark{base: x.states[2].VV, stored: extent{vv: last}}.encode()) // from a node that saved only the last delta
		if err := s.Flush(t.Context()); err != nil {
			t.Fatal(err)
		}
		if got := db.state(x.id); store.VersionHash(x.id, got) != store.VersionHash(x.id, x.states[3]) {
			t.Errorf("the database has %s, want %s", linesOf(got), linesOf(x.states[3]))
		}
	})
}

// A cart whose stored version differs is not evicted until it has been read from the store.
func TestDifferingCartIsNotEvicted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		o := sharedOptions(db, peers)
		s := start(t, o)
		x := newPeerCart(t, time.Now(), 2)
		deliver(t, s, x.id, whole(x.states[2]))
		x.client(t, s).want(linesOf(x.states[2]))
		if err := s.Flush(t.Context()); err != nil {
			t.Fatal(err)
		}
		db.rollBack(x.id, x.states[1])
		db.hookLoad(func(context.Context, rules.ID) error { return context.DeadlineExceeded })
		time.Sleep(2*scanEvery + 10*time.Second)
		for range 3 {
			s.memory.evictOne(s.shard(x.id))
		}
		db.hookLoad(nil)
		time.Sleep(2 * idleTicks * tick)
		if err := s.Flush(t.Context()); err != nil {
			t.Fatal(err)
		}
		if got := db.state(x.id); store.VersionHash(x.id, got) != store.VersionHash(x.id, x.states[2]) {
			t.Errorf("the database has %s, want %s", linesOf(got), linesOf(x.states[2]))
		}
		checkMemory(t, s)
	})
}

package cart

import (
	"math/rand/v2"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/crdt"
	"cartd/internal/base/slots"
)

func isIdle(s *Service, id rules.ID) bool {
	sh := s.shard(id)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	return sh.idleLocked(id) != nil
}

func makeAllIdle(s *Service) {
	s.janitor.tick.Add(idleTicks)
	s.janitor.tendIdle(0, shards)
}

// insertIdle makes state resident as an idle cart.
func insertIdle(tb testing.TB, s *Service, id rules.ID, state *crdt.State) {
	r := &resident{id: id, replica: newReplicaID(), service: s, sequence: sequence{latest: state, durable: state}}
	r.stored = extentOf(state)
	if err := s.loader.insert(s.shard(id), r); err != nil {
		tb.Fatal(err)
	}
	defer r.mu.Unlock()
	s.shard(id).makeIdleLocked(r)
}

func TestIdleCartsAreOffHeap(t *testing.T) {
	s := start(t, Options{})
	state := create(t, s).request(Request{Steps: fiveLines(0)}).State
	objects := func() int {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int(m.HeapObjects)
	}
	const carts = 10_000
	before := objects()
	for range carts {
		insertIdle(t, s, slots.Into(rules.NewID(), 0), state)
	}
	if more := objects() - before; more > carts/10 || s.Stats().Resident != 1+carts {
		t.Errorf("got %d new heap objects for %d resident carts", more, s.Stats().Resident)
	}
	checkMemory(t, s)
}

func TestIdleCartsAreEvictedFirstAndInOrder(t *testing.T) {
	s := start(t, Options{})
	state := create(t, start(t, Options{})).read()
	var ids []rules.ID
	for i := range 40 {
		s.janitor.tick.Add(1)
		ids = append(ids, slots.Into(rules.NewID(), i*7%slotsPerShard))
		insertIdle(t, s, ids[i], state)
	}
	sh := &s.shards[0]
	sh.get(ids[0])
	for i, id := range append(ids[1:], ids[0]) {
		if !s.memory.evictOne(sh) || sh.peek(id) != nil {
			t.Fatalf("eviction %d did not remove the expected cart", i)
		}
	}
	checkMemory(t, s)
}

func TestLimitAwake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := start(t, Options{})
		used := create(t, s)
		for range 9 {
			create(t, s)
		}
		synctest.Wait()
		s.janitor.tick.Add(crowdedIdleTicks)
		used.read()
		for _, limit := range []int{10, 4, 0} {
			if s.janitor.limitAwake(int64(limit)); len(residentsOf(s)) != max(limit, 1) || isIdle(s, used.id) {
				t.Errorf("got %d awake carts for a limit of %d; the cart in use is idle: %v", len(residentsOf(s)), limit, isIdle(s, used.id))
			}
		}
		checkMemory(t, s)
	})
}

func TestCorruptIdleCartIsReloaded(t *testing.T) {
	s := start(t, Options{})
	c := create(t, s, addN("A", 1))
	makeAllIdle(s)
	sh := s.shard(c.id)
	sh.mu.Lock()
	clear(sh.idleLocked(c.id)[idleHeader:])
	sh.mu.Unlock()
	c.want("A=1")
	checkMemory(t, s)
}

// A node misses changes while it does not own a slot. An idle cart must remember that, and be refreshed before its next
// use.
func TestIdleCartIsRefreshedAfterItsSlotIsRegained(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		s := start(t, sharedOptions(db, newFakeReplicator()))
		x := newPeerCart(t, time.Now(), 4)
		db.put(x.id, x.states[1])
		x.client(t, s).want("A=1")
		synctest.Wait()
		makeAllIdle(s)
		sh := s.shard(x.id)
		sh.assign(0, allOfShard)
		db.put(x.id, x.states[2])
		sh.assign(allOfShard, 0)
		sh.get(x.id) // wake it as a peer's delta would, without a refresh
		if makeAllIdle(s); !isIdle(s, x.id) {
			t.Fatal("the cart is not idle")
		}
		x.client(t, s).want("A=2")
		makeAllIdle(s)
		if _, nonOwned := sh.find(x.id); nonOwned {
			t.Error("the cart is still a non-owned copy after its refresh")
		}
		makeAllIdle(s)
		if sh.assign(0, 0); s.Stats().Resident != 0 || sh.isIndexed(x.id) {
			t.Error("the cart is still resident or indexed after its slot was lost")
		}
		checkMemory(t, s)
		checkIndex(t, s)
	})
}

// BenchmarkWake wakes five-line carts in random order, from a set too large for the CPU caches.
func BenchmarkWake(b *testing.B) {
	s := start(b, Options{Store: nullStore{}, Memory: 1 << 40})
	state := create(b, s).request(Request{Steps: fiveLines(0)}).State
	ids := make([]rules.ID, max(b.N, 1_000_000))
	for i := range ids {
		ids[i] = rules.NewID()
		insertIdle(b, s, ids[i], state)
	}
	rand.Shuffle(len(ids), func(i, k int) { ids[i], ids[k] = ids[k], ids[i] })
	b.ResetTimer()
	for _, id := range ids[:b.N] {
		s.shard(id).get(id)
	}
}

package resident

import (
	"math/rand/v2"
	"runtime"
	"testing"

	"cartd/cart/internal/source"
	"cartd/cart/rules"
	"cartd/cart/storetest/memstore"
	"cartd/crdt"
	"cartd/internal/base/slots"
	"cartd/internal/testutil"
)

func TestDefaultBudget(t *testing.T) {
	if budget := start(t, source.Options{}, Options{}).memory.budget; budget != 1<<30 {
		t.Errorf("the budget is %d bytes, want 1 GiB", budget)
	}
}

// Eviction follows LRU order exactly if the sample covers the whole shard.
func TestEvictionTakesTheLeastRecentlyUsed(t *testing.T) {
	table := start(t, source.Options{}, Options{})
	sh := &table.shards[0]
	var residents []*Cart
	for i := range evictionSample {
		r := insertClean(t, table, rules.ID{0, byte(i)}, new(crdt.State))
		r.used = int64((i * 5) % evictionSample)
		r.mu.Unlock()
		residents = append(residents, r)
	}
	for want := range evictionSample {
		if !table.evictOne(sh) {
			t.Fatal("nothing was evicted")
		}
		for _, r := range residents {
			if (r.phase == evicted) != (r.used <= int64(want)) {
				t.Fatalf("after %d evictions, the cart last used at tick %d has evicted = %v", want+1, r.used, r.phase == evicted)
			}
		}
	}
	if table.evictOne(sh) {
		t.Error("something was evicted from an empty shard")
	}
	table.Inspect().CheckMemory(t.Errorf)
}

func TestIdleCartsAreOffHeap(t *testing.T) {
	table := start(t, source.Options{}, Options{})
	state := fiveLines(t)
	objects := func() int {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int(m.HeapObjects)
	}
	const carts = 10_000
	before := objects()
	for range carts {
		insertIdle(t, table, slots.Into(rules.NewID(), 0), state)
	}
	if more := objects() - before; more > carts/10 || table.Stats().Resident != carts {
		t.Errorf("got %d new heap objects for %d resident carts", more, table.Stats().Resident)
	}
	table.Inspect().CheckMemory(t.Errorf)
}

func TestIdleCartsAreEvictedFirstAndInOrder(t *testing.T) {
	table := start(t, source.Options{}, Options{})
	state := firstOutcome(t, 1).State
	var ids []rules.ID
	for i := range 40 {
		table.ticks.Add(1)
		ids = append(ids, slots.Into(rules.NewID(), i*7%slotsPerShard))
		insertIdle(t, table, ids[i], state)
	}
	sh := &table.shards[0]
	sh.get(ids[0])
	for i, id := range append(ids[1:], ids[0]) {
		if !table.evictOne(sh) || sh.peek(id) != nil {
			t.Fatalf("eviction %d did not remove the expected cart", i)
		}
	}
	table.Inspect().CheckMemory(t.Errorf)
}

func TestCorruptIdleCartIsReloaded(t *testing.T) {
	state := fiveLines(t)
	table := start(t, source.Options{Store: &stubStore{Store: memstore.New(), state: state}}, Options{})
	id := rules.NewID()
	insertIdle(t, table, id, state)
	sh := table.shard(id)
	sh.mu.Lock()
	clear(sh.idleLocked(id)[idleHeader:])
	sh.mu.Unlock()
	r, err := table.Acquire(t.Context(), id, source.StoreAndPeers)
	if err != nil {
		t.Fatal(err)
	}
	if r.Durable() != state {
		t.Error("the cart does not have its stored state")
	}
	r.Unlock()
	table.Inspect().CheckMemory(t.Errorf)
}

func TestLimitAwake(t *testing.T) {
	table := start(t, source.Options{}, Options{})
	state := firstOutcome(t, 1).State
	for range 9 {
		insertClean(t, table, rules.NewID(), state).Unlock()
	}
	used := rules.NewID()
	insertClean(t, table, used, state).Unlock()
	table.ticks.Add(crowdedIdleTicks)
	r, err := table.Acquire(t.Context(), used, source.StoreOnly)
	if err != nil {
		t.Fatal(err)
	}
	r.Unlock()
	in := table.Inspect()
	for _, limit := range []int{10, 4, 0} {
		table.limitAwake(int64(limit))
		if awake, idle := len(in.Awake()), in.Cart(used).Idle; awake != max(limit, 1) || idle {
			t.Errorf("got %d awake carts for a limit of %d; the cart in use is idle: %v", awake, limit, idle)
		}
	}
	in.CheckMemory(t.Errorf)
}

func TestOldCartTakesLittleMemory(t *testing.T) {
	loads := 2000
	if testutil.Race {
		loads = 500
	}
	state := firstOutcome(t, 1).State
	reloadAndWrite := func() {
		by := editor(NewReplicaID())
		by.ContextSize = rules.DefaultContextSize
		_, state = step(t, by, state, rules.Set{Line: rules.LineRef{SKU: "A"}, Quantity: 1})
	}
	reloadAndWrite()
	before := sizeOfState(state)
	for range loads {
		reloadAndWrite()
	}
	limit := int64(loads) * (64 << 10) / 2000
	if more := sizeOfState(state) - before; more > limit {
		t.Errorf("the cart grew by %d bytes in %d loads, want at most %d", more, loads, limit)
	}
}

// BenchmarkWake wakes five-line carts in random order, from a set too large for the CPU caches.
func BenchmarkWake(b *testing.B) {
	table := start(b, source.Options{}, Options{Memory: 1 << 40})
	state := fiveLines(b)
	ids := make([]rules.ID, max(b.N, 1_000_000))
	for i := range ids {
		ids[i] = rules.NewID()
		insertIdle(b, table, ids[i], state)
	}
	rand.Shuffle(len(ids), func(i, k int) { ids[i], ids[k] = ids[k], ids[i] })
	b.ResetTimer()
	for _, id := range ids[:b.N] {
		table.shard(id).get(id)
	}
}

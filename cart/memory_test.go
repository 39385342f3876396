package cart

import (
	"context"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/base/slots"
	"cartd/internal/testutil"
)

func TestEviction(t *testing.T) {
	db := newFakeStore()
	size := create(t, start(t, Options{Store: db}), addN("A", 1)).sizeOf()
	s := start(t, Options{Store: db, Memory: 10 * size})
	var clients []*client
	for range 100 {
		clients = append(clients, create(t, s, addN("A", 1)))
		if got := s.Stats(); got.Memory > 11*size || got.Resident > 11 {
			t.Fatalf("%d carts use %d bytes of a budget of %d", got.Resident, got.Memory, 10*size)
		}
	}
	checkMemory(t, s)
	for range 3 {
		for _, c := range clients {
			c.do(addN("A", 1))
		}
		checkMemory(t, s)
	}
	for _, c := range clients {
		c.want("A=4")
		// Each load that wrote has its own replica id.
		if n := len(c.read().VV); n < 3 || n > 4 {
			t.Fatalf("got %d entries in the version vector, want 3 or 4", n)
		}
	}
	if got := s.Stats(); got.Evicted < 300 || got.Resident+got.Evicted < 400 {
		t.Errorf("%+v", got)
	}
}

// A reloaded cart writes under a new replica id. Reads alone add no entry to the version vector.
func TestReloadedCartHasAFreshReplica(t *testing.T) {
	db := newFakeStore()
	s := start(t, Options{Store: db, Memory: 1})
	c := create(t, s, addN("A", 1))
	other := create(t, s)
	for range 5 {
		c.want("A=1")
		other.want("")
	}
	if n := len(c.read().VV); n != 1 {
		t.Fatalf("got %d entries in the version vector after reloads, want 1", n)
	}
	before := c.read().VV
	other.want("")
	after := c.do(addN("A", 1)).State.VV
	if len(after) != 2 || !after.Has(before[0]) || after.Has(crdt.Dot{Replica: before[0].Replica, Seq: before[0].Seq + 1}) {
		t.Errorf("the vector went from %v to %v, want one new replica", before, after)
	}
	checkMemory(t, s)
}

// Eviction follows LRU order exactly if the sample covers the whole shard.
func TestEvictionTakesTheLeastRecentlyUsed(t *testing.T) {
	s := start(t, Options{})
	sh := &s.shards[0]
	var residents []*resident
	for i := range evictionSample {
		r := &resident{id: rules.ID{0, byte(i)}, sequence: sequence{latest: new(crdt.State), durable: new(crdt.State)}}
		if err := s.loader.insert(sh, r); err != nil {
			t.Fatal(err)
		}
		r.used = int64((i * 5) % evictionSample)
		r.mu.Unlock()
		residents = append(residents, r)
	}
	for want := range evictionSample {
		if !s.memory.evictOne(sh) {
			t.Fatal("nothing was evicted")
		}
		for _, r := range residents {
			if (r.phase == evicted) != (r.used <= int64(want)) {
				t.Fatalf("after %d evictions, the cart last used at tick %d has evicted = %v", want+1, r.used, r.phase == evicted)
			}
		}
	}
	if s.memory.evictOne(sh) {
		t.Error("something was evicted from an empty shard")
	}
	checkMemory(t, s)
}

func TestDirtyCartsAreNotEvicted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		size := create(t, start(t, Options{Store: db})).sizeOf()
		s := start(t, Options{Store: db, Memory: 5 * size})
		absent, clean := create(t, s), create(t, s)
		_, release := db.blockCommits()
		defer release()
		responses := make(chan error, 100)
		for range 20 {
			go func() {
				_, _, _, err := s.Create(t.Context(), Access{}, "EUR", nil, store.Default)
				responses <- err
			}()
			synctest.Wait()
		}
		if n := s.Stats().Resident; n != 6 {
			t.Fatalf("got %d resident carts with a budget for 5, want 6", n)
		}
		for len(responses) > 0 {
			wantReason(t, <-responses, rules.ServiceOverCapacity)
		}
		for _, c := range []*client{absent, clean} { // both have been evicted
			_, err := s.Read(t.Context(), c.id, c.access(), nil)
			wantReason(t, err, rules.ServiceOverCapacity)
			_, err = c.try(Request{Steps: stepsOf([]rules.Command{addN("A", 1)})})
			wantReason(t, err, rules.ServiceOverCapacity)
		}
		checkMemory(t, s)
		release()
		synctest.Wait()
		for range len(responses) {
			if err := <-responses; err != nil {
				t.Error(err)
			}
		}
		absent.do(addN("A", 1))
		clean.want("")
		checkMemory(t, s)
	})
}

func TestARequestKeepsTheCartItWaitsFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := start(t, Options{Memory: 1})
		c := create(t, s, addN("A", 1))
		x := contextAhead(c)
		responses := make(chan error)
		go func() {
			_, err := s.Read(t.Context(), c.id, c.access(), x)
			responses <- err
		}()
		synctest.Wait()
		r := s.shard(c.id).get(c.id)
		r.used = -100
		s.janitor.tendIdle(0, shards)
		if s.memory.trim() || r.phase == evicted {
			t.Fatal("a cart that a request waits for was evicted or made idle")
		}
		c.do(addN("A", 1))
		if err := <-responses; err != nil {
			t.Fatal(err)
		}
		if !s.memory.trim() || r.phase != evicted {
			t.Fatal("the cart was not evicted after the request returned")
		}
		checkMemory(t, s)
	})
}

// A cart whose changes are safe on peers stays in memory until all of them are saved.
func TestSafeButUnsavedCartsAreNotEvicted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		s := start(t, Options{Store: db, Shared: true, Replicator: peers, Memory: 1})
		c := create(t, s)
		gates := make(chan struct{})
		db.hookCommit(func(context.Context, []store.Change) error { <-gates; return nil })
		first, second := c.begin("", addN("A", 1)), c.begin("", addN("A", 1))
		synctest.Wait()
		peers.acknowledge(1)
		peers.acknowledge(2)
		wantResponse(t, first, "A=1")
		wantResponse(t, second, "A=2")
		for range 1 { // before the commit
			time.Sleep(3 * idleTicks * tick)
			if s.shard(c.id).awake(c.id) == nil {
				t.Fatal("a dirty cart was evicted or made idle")
			}
			gates <- struct{}{}
			synctest.Wait()
		}
		time.Sleep(2 * tick) // past the janitor's next tick
		if s.shard(c.id).get(c.id) != nil {
			t.Error("a clean cart above the budget was not evicted")
		}
		c.want("A=2")
	})
}

// Carts and their accounting stay correct if carts are evicted as fast as they become resident.
func TestEvictionDuringInserts(t *testing.T) {
	db := newFakeStore()
	s := start(t, Options{Store: db})
	done := make(chan struct{})
	evicted := make(chan struct{})
	go func() {
		defer close(evicted)
		for {
			select {
			case <-done:
				return
			default:
				for i := range s.shards {
					s.memory.evictOne(&s.shards[i])
				}
				s.janitor.tendIdle(0, shards)
			}
		}
	}()
	var clients []*client
	for range underRace(500, 2000) {
		clients = append(clients, create(t, s, addN("A", 1)))
		c := clients[len(clients)/2]
		c.do(addN("A", 1))
		c.read()
	}
	close(done)
	<-evicted
	checkMemory(t, s)
	for _, c := range clients {
		if got, want := linesOf(c.read()), linesOf(db.state(c.id)); got != want {
			t.Fatalf("the cart shows %q, the store has %q", got, want)
		}
	}
	checkMemory(t, s)
}

// The memory budget applies to the Service's estimates, so they must be within 25% of the real use.
func TestEstimatesOfMemory(t *testing.T) {
	testutil.SkipUnlessLong(t)
	each := func(n int, request func(i, k int) Request) func(i int) []Request {
		return func(i int) (requests []Request) {
			for k := range n {
				requests = append(requests, request(i, k))
			}
			return requests
		}
	}
	one := func(c rules.Command) Request { return Request{Steps: []rules.Step{{Command: c}}} }
	long := func(n, i int) *string { return new(strings.Repeat("x", n-8) + fmt.Sprintf("%08d", i)) }
	for _, tc := range []struct {
		name     string
		carts    int
		requests func(i int) []Request
	}{
		{"empty", 2000, each(0, nil)},
		{"five lines", underRace(500, 2000), func(i int) []Request { return []Request{{Steps: fiveLines(i)}} }},
		{"many adds", underRace(125, 500), each(100, func(int, int) Request { return one(addN("A", 1)) })},
		{"many keyed adds", underRace(50, 200), each(100, func(_, k int) Request {
			return Request{Key: fmt.Sprint(k), Steps: []rules.Step{{Command: addN("A", 1)}}}
		})},
		{"long details", 200, each(10, func(i, k int) Request {
			return one(rules.Add{Line: bySKU(fmt.Sprint(*long(100, i), k), rules.Pair{Name: "size", Value: "M"}), Quantity: 1, Details: rules.Details{ImageURL: new("https://x.test/" + *long(2000, i))}})
		})},
		{"metadata", 200, each(20, func(i, k int) Request {
			return one(rules.Update{Note: new(long(1000, i)), Metadata: rules.MetadataPatch{Edits: []rules.MetadataEdit{{Name: fmt.Sprint(*long(40, i), k), Value: long(200, k)}}}})
		})},
		{"metadata of a line", 200, each(20, func(i, k int) Request {
			return one(rules.Add{Line: bySKU("A"), Quantity: 1, Details: rules.Details{Metadata: rules.MetadataPatch{Edits: []rules.MetadataEdit{{Name: fmt.Sprint("k", k), Value: long(100, i)}}}}})
		})},
		{"codes", 200, each(40, func(i, k int) Request { return one(rules.PutCode{Code: fmt.Sprint(*long(40, i), k)}) })},
	} {
		t.Run(tc.name, func(t *testing.T) {
			written, idle, woken := measureCarts(t, tc.carts, tc.requests)
			for name, m := range map[string]measured{"written": written, "idle": idle, "woken": woken} {
				ratio := m.estimate / m.real
				t.Logf("%-8s %6.0f B, estimate %6.0f B, %.2f", name, m.real, m.estimate, ratio)
				if ratio < 0.75 || ratio > 1.25 {
					t.Errorf("%s: the estimate is %.2f times the measurement", name, ratio)
				}
			}
		})
	}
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

func TestOldCartTakesLittleMemory(t *testing.T) {
	loads := underRace(500, 2000)
	limit := int64(loads) * (64 << 10) / 2000
	if more := sizeOfState(agedCart(t, 1+loads)) - sizeOfState(agedCart(t, 1)); more > limit {
		t.Errorf("the cart grew by %d bytes in %d loads, want at most %d", more, loads, limit)
	}
}

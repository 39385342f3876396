package cart

import (
	"bytes"
	"context"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// residentsOf returns the awake carts, without locking them.
func residentsOf(s *Service) (all []*resident) {
	for i := range s.shards {
		sh := &s.shards[i]
		sh.mu.Lock()
		for _, r := range sh.carts {
			all = append(all, r)
		}
		sh.mu.Unlock()
	}
	return all
}

// checkMemory checks that the memory accounting matches the resident carts and fragments, and that no load is left
// over.
func checkMemory(t testing.TB, s *Service) {
	t.Helper()
	var residents, memory int64
	for _, r := range residentsOf(s) {
		r.mu.Lock()
		residents++
		memory += r.size
		if r.phase == evicted || s.shard(r.id).get(r.id) != r || r.size != r.measureLocked() {
			t.Errorf("cart %v: evicted %v, recorded size %d, measured size %d", r.id, r.phase == evicted, r.size, r.measureLocked())
		}
		r.mu.Unlock()
	}
	for i := range s.shards {
		sh := &s.shards[i]
		sh.mu.Lock()
		for k := range sh.slots {
			for id, c := range sh.slots[k].idle.All() {
				residents++
				memory += idleCart(c).size()
				if sh.carts[id] != nil || !sh.keptLocked().has(id) {
					t.Errorf("cart %v is idle, but is also awake or in a slot that is not kept", rules.ID(id))
				}
			}
		}
		for id, f := range sh.fragments {
			memory += sizeFragments
			for _, g := range f.deltas {
				memory += g.size()
				if d := g.delta(); !reflect.DeepEqual(g.span, spanOf(d)) {
					t.Errorf("a fragment of %v contains the events %v, but its span is %v", id, spanOf(d), g.span)
				}
			}
			if f.id != id || len(f.deltas) == 0 {
				t.Errorf("the entry with %d fragments of %v is empty or has the wrong id", len(f.deltas), id)
			}
		}
		if len(sh.loads) > 0 {
			t.Errorf("%d loads are left over", len(sh.loads))
		}
		sh.mu.Unlock()
	}
	if got := s.Stats(); got.Memory != memory || got.Resident != residents {
		t.Errorf("Stats reports %d carts and %d bytes, want %d and %d", got.Resident, got.Memory, residents, memory)
	}
}

// sizeOf returns the estimated bytes of the client's cart, which must be resident.
func (c *client) sizeOf() int64 {
	r := c.s.shard(c.id).get(c.id)
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.size
}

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

func TestUnusedCartsBecomeIdle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		s := start(t, Options{Store: db})
		isCartIdle := func(c *client) bool { return isIdle(s, c.id) }
		idle, used, erased := create(t, s), create(t, s), create(t, s)
		idle.keyed("k", rules.Add{Line: bySKU("A", rules.Pair{Name: "size", Value: "M"}), Quantity: 2, Details: rules.Details{UnitPrice: &rules.Money{Amount: 100, Currency: "EUR"}, Title: new("t")}}, rules.PutCode{Code: "X"})
		if _, err := s.Erase(t.Context(), &Request{Cart: erased.id, Access: erased.access()}); err != nil {
			t.Fatal(err)
		}
		before := idle.read()
		memory := s.Stats().Memory
		for range 2 * idleTicks {
			time.Sleep(tick)
			used.read()
		}
		if !isCartIdle(idle) || !isCartIdle(erased) || isCartIdle(used) {
			t.Fatalf("got idle = %v for the unused cart, %v for the erased one and %v for the used one; want true, true, false", isCartIdle(idle), isCartIdle(erased), isCartIdle(used))
		}
		if got := s.Stats().Memory; got >= memory {
			t.Errorf("memory went from %d to %d bytes, want idle carts to use less", memory, got)
		}
		checkMemory(t, s)

		after := idle.read()
		if isCartIdle(idle) || !bytes.Equal(crdt.AppendState(nil, before), crdt.AppendState(nil, after)) || linesOf(after) != linesOf(before) {
			t.Error("the cart did not wake with the state that it had")
		}
		if got := s.Stats().Memory; got >= memory {
			t.Errorf("memory is %d bytes after waking one cart, want less than at the start", got)
		}
		checkMemory(t, s)
		wantReplayed(t, idle.keyed("k", rules.Add{Line: bySKU("A", rules.Pair{Name: "size", Value: "M"}), Quantity: 2, Details: rules.Details{UnitPrice: &rules.Money{Amount: 100, Currency: "EUR"}, Title: new("t")}}, rules.PutCode{Code: "X"}), true)
		if n := len(idle.do(addN("A", 1)).State.VV); n != 1 {
			t.Errorf("got %d entries in the version vector, want 1: an idle cart keeps its replica id", n)
		}
		if _, err := s.Erase(t.Context(), &Request{Cart: erased.id, Access: erased.access()}); !isNotFound(err) {
			t.Error(err)
		}
		if db.loadsOf(idle.id) != 0 {
			t.Error("an idle cart was loaded from the store")
		}
	})
}

func TestDirtyCartsStayAwake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		s := start(t, Options{Store: db})
		c := create(t, s)
		_, release := db.blockCommits()
		defer release()
		pending := c.begin("", addN("A", 1))
		time.Sleep(3 * idleTicks * tick)
		if isIdle(s, c.id) {
			t.Error("a dirty cart is idle")
		}
		release()
		wantResponse(t, pending, "A=1")
		time.Sleep(3 * idleTicks * tick)
		if !isIdle(s, c.id) {
			t.Error("a clean cart is not idle")
		}
		c.want("A=1")
	})
}

// Carts can exceed the budget by growing or waking, which triggers no eviction. The janitor then evicts.
func TestTheJanitorKeepsTheBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := start(t, Options{Memory: 20_000})
		var clients []*client
		for range 5 {
			clients = append(clients, create(t, s))
		}
		for _, c := range clients {
			c.do(rules.Add{Line: bySKU("A"), Quantity: 1, Details: rules.Details{ImageURL: new("https://x.test/" + string(bytes.Repeat([]byte("x"), 2000)))}})
			var commands []rules.Command
			for range 100 {
				commands = append(commands, addN("A", 1))
			}
			c.do(commands...)
		}
		if s.Stats().Memory <= 20_000 || s.Stats().Evicted > 0 {
			t.Fatalf("%+v", s.Stats())
		}
		time.Sleep(2 * tick)
		if s.Stats().Memory > 20_000 {
			t.Fatalf("%+v", s.Stats())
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
	for range 2000 {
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

// textRendering is a Rendering whose size is its length.
type textRendering string

func (r textRendering) Size() int { return len(r) }

// A rendering is cached until its cart changes or becomes idle, and counts as memory meanwhile.
func TestRendering(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := start(t, Options{})
		c := create(t, s, addN("A", 1))
		renderings := 0
		render := func(id rules.ID, state *crdt.State) Rendering {
			if id != c.id {
				t.Errorf("render was called for the wrong cart %v", id)
			}
			renderings++
			return textRendering(strings.Repeat("x", 1000*int(quantityOf(state, "A"))))
		}
		want := func(quantity, times int) {
			t.Helper()
			for range 2 {
				rendering, err := s.Render(t.Context(), c.id, c.access(), nil, render)
				if err != nil || rendering.Size() != 1000*quantity || renderings != times {
					t.Errorf("Render: error %v, size %d, %d renderings so far", err, rendering.Size(), renderings)
				}
			}
			checkMemory(t, s)
		}
		before := s.Stats().Memory
		want(1, 1)
		if more := s.Stats().Memory - before; more != 1000 {
			t.Errorf("the rendering counts as %d bytes, want 1000", more)
		}
		c.do(addN("A", 2))
		checkMemory(t, s)
		want(3, 2)
		time.Sleep(3 * idleTicks * tick)
		checkMemory(t, s)
		want(3, 3)
		if _, err := s.Render(t.Context(), c.id, Access{}, nil, render); !isNotFound(err) {
			t.Errorf("Render without a token: got %v, want ErrNotFound", err)
		}
	})
}

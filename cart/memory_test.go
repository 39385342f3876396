package cart

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"cartd/cart/internal/source"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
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
		makeAllIdle(s)
		if s.table.Inspect().Trim() || !inspect(s, c.id).Awake {
			t.Fatal("a cart that a request waits for was evicted or made idle")
		}
		c.do(addN("A", 1))
		if err := <-responses; err != nil {
			t.Fatal(err)
		}
		if !s.table.Inspect().Trim() || s.table.Wake(c.id) {
			t.Fatal("the cart was not evicted after the request returned")
		}
		checkMemory(t, s)
	})
}

// A cart whose changes are safe on peers stays in memory until all of them are saved.
func TestSafeButUnsavedCartsAreNotEvicted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		s := start(t, Options{Store: db, Shared: db, Replicator: peers, Memory: 1})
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
			synctest.Sleep(3 * idleTicks * tick)
			if !inspect(s, c.id).Awake {
				t.Fatal("a dirty cart was evicted or made idle")
			}
			gates <- struct{}{}
			synctest.Wait()
		}
		synctest.Sleep(2 * tick) // past the janitor's next tick
		if s.table.Wake(c.id) {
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
				for shard := range source.Shards {
					evictOne(s, rules.ID{byte(shard)})
				}
				s.table.Inspect().TendIdle()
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

	// The process can allocate about 40 KB for itself at any time, so each case needs enough carts to dwarf that.
	for _, tc := range []struct {
		name     string
		carts    int
		requests func(i int) []Request
	}{
		{"empty", 2000, each(0, nil)},
		{"five lines", 2000, func(i int) []Request { return []Request{{Steps: fiveLines(i)}} }},
		{"many adds", 1000, each(100, func(int, int) Request { return one(addN("A", 1)) })},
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

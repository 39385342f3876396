package cart

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/base/slots"
)

// slotsWhere returns the set of slots for which in returns true.
func slotsWhere(in func(slot int) bool) (set [slots.Count / 64]uint64) {
	for slot := range slots.Count {
		if in(slot) {
			set[slot/64] |= 1 << (slot % 64)
		}
	}
	return set
}

var (
	allSlots  = slotsWhere(func(int) bool { return true })
	evenSlots = slotsWhere(func(slot int) bool { return slot%2 == 0 })
	noSlots   [slots.Count / 64]uint64
)

// newPeerCartIn is like newPeerCart, for a cart in an even or an odd slot.
func newPeerCartIn(t testing.TB, even bool, now time.Time, n int) peerCart {
	x := newPeerCart(t, now, n)
	if x.id[1] &^= 1 << 4; !even {
		x.id[1] |= 1 << 4
	}
	return x
}

// wantNothingLeft checks that memory and the index are empty.
func wantNothingLeft(t *testing.T, s *Service) {
	t.Helper()
	if stats := s.Stats(); stats.Memory != 0 || stats.Resident != 0 {
		t.Errorf("%d carts and %d bytes are still in memory", stats.Resident, stats.Memory)
	}
	if *s.Digests() != [slots.Count]uint64{} {
		t.Error("the index is not empty")
	}
	checkMemory(t, s)
	checkIndex(t, s)
	wantNothingUnsaved(t, s)
}

// The saved carts of a lost slot leave memory and the index, unless the slot is kept for a handover. When the slot is
// regained, the index covers all its stored carts, including those saved meanwhile.
func TestSlotsThatAreLostAndGained(t *testing.T) {
	for _, shared := range []bool{true, false} {
		t.Run(fmt.Sprint("shared ", shared), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				db := newFakeStore()
				o := sharedOptions(db, newFakeReplicator())
				o.Shared = shared
				s := start(t, o)
				bring := func(even bool) {
					for i := range 40 {
						x := newPeerCartIn(t, even, time.Now(), 2)
						deliver(t, s, x.id, whole(x.states[2]))
						if i%2 == 0 {
							x.client(t, s).want("A=2")
						}
					}
					if err := s.Flush(t.Context()); err != nil {
						t.Fatal(err)
					}
					synctest.Wait()
				}
				bring(true)
				memory, of := s.Stats().Memory, *s.Digests()
				bring(false)
				both, ofBoth := s.Stats().Memory, *s.Digests()

				s.Keep(evenSlots, slotsWhere(func(slot int) bool { return slot%2 == 1 }))
				time.Sleep(3 * tick)
				if got := s.Stats().Memory; got != both || *s.Digests() != ofBoth {
					t.Errorf("during the handover, memory is %d bytes; want %d and unchanged digests", got, both)
				}
				s.Keep(evenSlots, noSlots)
				if got := s.Stats().Memory; got != memory || *s.Digests() != of {
					t.Errorf("after the handover, memory is %d bytes; want %d and only the owned slots' digests", got, memory)
				}
				if s.Seeded() != evenSlots || !s.Indexed() {
					t.Error("the remaining slots are not indexed")
				}
				checkMemory(t, s)
				checkIndex(t, s)
				if len(db.carts) != 80 {
					t.Errorf("got %d stored carts, want 80", len(db.carts))
				}

				late := newPeerCartIn(t, false, time.Now(), 1)
				db.put(late.id, late.states[1])
				s.Keep(allSlots, noSlots)
				synctest.Wait()
				ofBoth[slots.Of(late.id)] ^= store.VersionHash(late.id, late.states[1])
				if *s.Digests() != ofBoth || s.Seeded() != allSlots || !s.Indexed() {
					t.Error("the slots that were gained are not indexed")
				}
			})
		})
	}
}

// An operation that is in progress when its slot is lost completes, and its cart is then dropped from memory.
func TestSlotIsLostDuringAnOperation(t *testing.T) {
	type world struct {
		t     *testing.T
		store *fakeStore
		peers *fakeReplicator
		s     *Service
		x     peerCart
	}
	for _, tc := range []struct {
		name  string
		lines string // the stored cart at the end
		begin func(w *world) (end func())
	}{
		{"a fragment waits", "A=2", func(w *world) func() {
			deliver(w.t, w.s, w.x.id, payload(w.x.deltas[2]))
			return func() {}
		}},
		{"a fragment is being saved", "A=2", func(w *world) func() {
			entered, release := w.store.blockCommits()
			deliver(w.t, w.s, w.x.id, payload(w.x.deltas[2]))
			<-entered
			return release
		}},
		{"a cart is dirty", "A=2", func(w *world) func() {
			w.x.client(w.t, w.s).want("A=1")
			deliver(w.t, w.s, w.x.id, payload(w.x.deltas[2]))
			return func() {}
		}},
		{"a cart is being saved", "A=2", func(w *world) func() {
			w.x.client(w.t, w.s).want("A=1")
			entered, release := w.store.blockCommits()
			deliver(w.t, w.s, w.x.id, payload(w.x.deltas[2]))
			<-entered
			return release
		}},
		{"the store is unavailable", "A=2", func(w *world) func() {
			w.x.client(w.t, w.s).want("A=1")
			w.store.failCommits(store.ErrUnavailable)
			deliver(w.t, w.s, w.x.id, payload(w.x.deltas[2]))
			time.Sleep(time.Minute)
			return func() { w.store.failCommits(nil) }
		}},
		{"a cart is being loaded", "A=1", func(w *world) func() {
			gate := make(chan struct{})
			w.store.hookLoad(func(context.Context, rules.ID) error { <-gate; return nil })
			done := make(chan struct{})
			go func() { defer close(done); w.x.client(w.t, w.s).want("A=1") }()
			synctest.Wait()
			return func() { close(gate); <-done }
		}},
		{"a cart is being loaded, and a fragment waits for it", "A=2", func(w *world) func() {
			gate := make(chan struct{})
			w.store.hookLoad(func(context.Context, rules.ID) error { <-gate; return nil })
			done := make(chan struct{})
			go func() { defer close(done); w.x.client(w.t, w.s).want("A=2") }()
			synctest.Wait()
			deliver(w.t, w.s, w.x.id, payload(w.x.deltas[2]))
			return func() { close(gate); <-done }
		}},
		{"a write waits for the store", "A=5", func(w *world) func() {
			w.peers.setPeers(0)
			_, release := w.store.blockCommits()
			responses := w.x.client(w.t, w.s).begin("", addN("A", 4))
			return func() {
				release()
				wantResponse(w.t, responses, "A=5")
			}
		}},
		{"a write waits for the peers", "A=5", func(w *world) func() {
			responses := w.x.client(w.t, w.s).begin("", addN("A", 4))
			return func() {
				w.peers.acknowledge(0)
				wantResponse(w.t, responses, "A=5")
			}
		}},
		{"a read waits for its context", "A=2", func(w *world) func() {
			c := w.x.client(w.t, w.s)
			done := make(chan struct{})
			go func() {
				defer close(done)
				state, err := w.s.Read(w.t.Context(), c.id, c.access(), c.contextOf(w.x.states[2]))
				if err != nil || linesOf(state) != "A=2" {
					w.t.Errorf("the read did not return A=2; error: %v", err)
				}
			}()
			synctest.Wait()
			return func() {
				deliver(w.t, w.s, w.x.id, payload(w.x.deltas[2]))
				<-done
			}
		}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				db, peers := newFakeStore(), newFakeReplicator()
				w := &world{t, db, peers, start(t, sharedOptions(db, peers)), newPeerCart(t, time.Now(), 2)}
				db.put(w.x.id, w.x.states[1])
				synctest.Wait()
				end := tc.begin(w)
				w.s.Keep(noSlots, noSlots)
				check := func() { checkQueues(t, w.s); checkIndex(t, w.s) }
				check()
				end()
				check()
				time.Sleep(20 * time.Second)
				synctest.Wait()
				if got := linesOf(db.state(w.x.id)); got != tc.lines {
					t.Errorf("the store has %q, want %q", got, tc.lines)
				}
				wantNothingLeft(t, w.s)
			})
		})
	}
}

// A change in a non-owned slot stays indexed for a short time, so that the replicator can start a handover.
func TestChangeInANonOwnedSlotStaysIndexed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		o := sharedOptions(db, newFakeReplicator())
		o.Shared, o.Placed = false, true
		s := start(t, o)
		x := newPeerCart(t, time.Now(), 1)
		want := store.VersionHash(x.id, x.states[1])
		for _, held := range [][slots.Count / 64]uint64{allSlots, noSlots} {
			deliver(t, s, x.id, whole(x.states[1]))
			synctest.Wait()
			if s.Stats().Memory != 0 || db.state(x.id) == nil {
				t.Error("the fragment was not saved")
			}
			s.Keep(noSlots, noSlots) // the replicator has not noticed the change yet
			if got := s.Digests()[slots.Of(x.id)]; got != want {
				t.Errorf("got digest %x, want %x", got, want)
			}
			s.Keep(noSlots, held)
			time.Sleep(3 * tick)
			if held == noSlots {
				want = 0
			}
			if got := s.Digests()[slots.Of(x.id)]; got != want {
				t.Errorf("got digest %x, want %x", got, want)
			}
		}
		wantNothingLeft(t, s)
	})
}

// A non-owned copy is refreshed for requests. If neither the store nor the peers respond, it is served only while its
// slot is kept. It is evicted once it is unused.
func TestNonOwnedCopies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		o := sharedOptions(db, peers)
		o.Placed = true
		s := start(t, o)
		x := newPeerCart(t, time.Now(), 5)
		c := x.client(t, s)
		peersHave := func(state *crdt.State) {
			peers.mu.Lock()
			defer peers.mu.Unlock()
			peers.fetch = func(rules.ID) ([][]byte, bool) {
				if state == nil {
					return nil, false
				}
				return [][]byte{whole(state)}, true
			}
		}
		db.put(x.id, x.states[1])
		peersHave(x.states[2])
		c.want("A=2") // only the peers have this state
		loads := db.loadsOf(x.id)
		for range 100 {
			c.want("A=2")
		}
		if db.loadsOf(x.id) != loads {
			t.Error("the copy was refreshed for each request")
		}
		r := s.shard(x.id).get(x.id)
		inUse := func() { // keeps the cart in use for longer than a refresh stays valid
			for range 8 {
				time.Sleep(tick / 2)
				_, _ = s.Read(t.Context(), x.id, c.access(), nil)
			}
			if s.shard(x.id).get(x.id) != r {
				t.Error("the copy was evicted while in use")
			}
		}
		db.put(x.id, x.states[3])
		inUse()
		c.want("A=3")
		peersHave(x.states[4])
		inUse()
		c.want("A=4")

		db.hookLoad(func(context.Context, rules.ID) error { return errors.New("the database is unreachable") })
		inUse()
		c.want("A=4") // confirmed by the peers
		peersHave(nil)
		s.Keep(noSlots, allSlots)
		inUse()
		c.want("A=4") // served unconfirmed, because the slot is kept
		s.Keep(noSlots, noSlots)
		_, err := s.Read(t.Context(), x.id, c.access(), nil)
		wantReason(t, err, rules.Unavailable)
		db.hookLoad(nil)
		time.Sleep(3 * idleTicks * tick)
		wantNothingLeft(t, s)
	})
}

// A cart that was resident when its slot was gained is refreshed once, because it may have missed earlier changes.
func TestCopyIsRefreshedOnceItsSlotIsGained(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		s := start(t, sharedOptions(db, newFakeReplicator()))
		x := newPeerCart(t, time.Now(), 3)
		c := x.client(t, s)
		db.put(x.id, x.states[1])
		c.want("A=1")
		s.Keep(noSlots, allSlots)
		db.put(x.id, x.states[2])
		time.Sleep(3 * tick)
		db.setUnreachable(true) // so that no scan refreshes the cart
		s.Keep(allSlots, noSlots)
		c.want("A=2")
		loads := db.loadsOf(x.id)
		time.Sleep(3 * tick)
		c.want("A=2")
		if db.loadsOf(x.id) != loads {
			t.Error("an owned cart was refreshed again")
		}
	})
}

// A non-owned copy is evicted only after a tick without use. Otherwise each write would use a new replica id.
func TestNonOwnedCopyStaysWhileItIsWritten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		peers.setPeers(0)
		o := sharedOptions(db, peers)
		o.Placed = true
		s := start(t, o)
		c := create(t, s)
		for range 30 {
			c.do(addN("A", 1))
			time.Sleep(tick / 2)
		}
		if n := len(c.read().VV); n != 1 {
			t.Errorf("got %d replica ids, want 1", n)
		}
		time.Sleep(5 * tick)
		wantNothingLeft(t, s)
	})
}

// With Options.Placed, a node scans nothing before the first call to Keep, and then only its own slots.
func TestPlaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		var want [slots.Count]uint64
		for i := range 60 {
			x := newPeerCartIn(t, i%3 == 0, time.Now(), 1)
			db.put(x.id, x.states[1])
			if i%3 == 0 {
				want[slots.Of(x.id)] ^= store.VersionHash(x.id, x.states[1])
			}
		}
		o := sharedOptions(db, newFakeReplicator())
		o.Placed = true
		s := start(t, o)
		time.Sleep(2*scanEvery + scanEvery/4)
		if s.Indexed() || s.Seeded() != noSlots || *s.Digests() != [slots.Count]uint64{} || db.versionsRead() > 0 {
			t.Errorf("the node read %d versions or indexed slots before Keep", db.versionsRead())
		}
		s.Keep(evenSlots, noSlots)
		synctest.Wait()
		if !s.Indexed() || s.Seeded() != evenSlots || *s.Digests() != want {
			t.Error("the slots are not indexed")
		}
		rows := db.versionsRead()
		time.Sleep(scanEvery / 2)
		if db.versionsRead() != rows {
			t.Error("the slots were scanned again before scanEvery had passed")
		}
	})
}

// versionsRead returns how many versions the store has returned so far.
func (f *fakeStore) versionsRead() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.rows
}

// A node that is assigned no slots counts as indexed.
func TestPlacedWithoutSlots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := sharedOptions(newFakeStore(), newFakeReplicator())
		o.Placed = true
		s := start(t, o)
		s.Keep(noSlots, noSlots)
		if !s.Indexed() {
			t.Error("a node without slots is not indexed")
		}
	})
}

// Slots that are gained during a scan, or lost and regained, get another scan afterward.
func TestSlotsAreGainedDuringAScan(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := &gatedStore{fakeStore: newFakeStore(), gate: make(chan struct{})}
		x := newPeerCartIn(t, true, time.Now(), 1)
		y := newPeerCartIn(t, false, time.Now(), 1)
		db.put(y.id, y.states[1])
		o := sharedOptions(db.fakeStore, newFakeReplicator())
		o.Store, o.Placed = db, true
		s := start(t, o)
		s.Keep(evenSlots, noSlots)
		synctest.Wait() // until the scan has queried the store
		s.Keep(noSlots, noSlots)
		db.put(x.id, x.states[1])
		s.Keep(allSlots, noSlots)
		db.gate <- struct{}{}
		synctest.Wait()
		if s.Seeded() != noSlots {
			t.Error("slots that were lost during the scan count as indexed")
		}
		close(db.gate)
		synctest.Wait()
		d := s.Digests()
		if s.Seeded() != allSlots || d[slots.Of(x.id)] == 0 || d[slots.Of(y.id)] == 0 {
			t.Error("the slots are not indexed")
		}
	})
}

// gatedStore reads a page of versions immediately, but returns it only after receiving from gate.
type gatedStore struct {
	*fakeStore
	gate chan struct{}
}

func (g *gatedStore) Versions(ctx context.Context, after, last rules.ID, limit int) ([]store.StoredVersion, error) {
	page, err := g.fakeStore.Versions(ctx, after, last, limit)
	select {
	case <-g.gate:
	case <-ctx.Done():
	}
	return page, err
}

// After a rollback, a node saves again only the carts that it owns.
func TestRollbackRestoresOnlyOwnedSlots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		s := start(t, sharedOptions(db, newFakeReplicator()))
		own, other := newPeerCartIn(t, true, time.Now(), 2), newPeerCartIn(t, false, time.Now(), 2)
		for _, x := range []peerCart{own, other} {
			deliver(t, s, x.id, whole(x.states[2]))
			x.client(t, s).want("A=2")
		}
		if err := s.Flush(t.Context()); err != nil {
			t.Fatal(err)
		}
		s.Keep(evenSlots, slotsWhere(func(slot int) bool { return slot%2 == 1 }))
		for _, x := range []peerCart{own, other} {
			db.rollBack(x.id, x.states[1])
		}
		db.setUnreachable(true)
		time.Sleep(2 * probeEvery)
		db.setUnreachable(false)
		time.Sleep(5 * time.Second)
		synctest.Wait()
		if got := linesOf(db.state(own.id)); got != "A=2" {
			t.Errorf("the owned cart is stored as %q, want A=2", got)
		}
		if got := linesOf(db.state(other.id)); got != "A=1" {
			t.Errorf("the handover cart is stored as %q, want A=1", got)
		}
	})
}

// The runs of a slotSet cover all its slots, and span exactly the gaps that are within the limit.
func TestRunsOfSlots(t *testing.T) {
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	random := rand.New(rand.NewPCG(seed, 0))
	for range 200 {
		density, gap := 1+random.IntN(20), random.IntN(12)
		set := slotSet(slotsWhere(func(int) bool { return random.IntN(density) == 0 }))
		in, end := 0, -1-gap-1
		for from := 0; ; {
			first, last := set.run(from, gap)
			if first == slots.Count {
				break
			}
			if first-end-1 <= gap || !set.has(first) || !set.has(last) {
				t.Fatalf("got a run from %d to %d after one that ended at %d, with a gap limit of %d", first, last, end, gap)
			}
			hole := 0
			for i := first; i <= last; i++ {
				if hole++; set.has(i) {
					hole = 0
					in++
				}
				if hole > gap {
					t.Fatalf("a run spans too large a gap at slot %d", i)
				}
			}
			from, end = last+1, last
		}
		all := 0
		for i := range slots.Count {
			if set.has(i) {
				all++
			}
		}
		if in != all {
			t.Fatalf("the runs cover %d of %d slots", in, all)
		}
	}
}

// A scan of scattered slots finds all their carts. It uses few queries in a small store, and skips most carts of other
// slots in a large one.
func TestScanOfScatteredSlots(t *testing.T) {
	for _, tc := range []struct{ carts, pages, rows int }{
		{0, 1, 0},
		{1000, 1, 1000},
		{60_000, slots.Count / 8, 24_000},
	} {
		t.Run(fmt.Sprint(tc.carts), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				db := new(sortedStore)
				random := rand.New(rand.NewPCG(1, 2))
				own := slotSet(slotsWhere(func(int) bool { return random.IntN(8) == 0 }))
				var want [slots.Count]uint64
				var versions []store.StoredVersion
				for i := range tc.carts {
					v := store.StoredVersion{ID: rules.NewID(), Version: uint64(i + 1)}
					versions = append(versions, v)
					if own.has(slots.Of(v.ID)) {
						want[slots.Of(v.ID)] ^= v.Version
					}
				}
				db.add(versions)
				o := sharedOptions(db, newFakeReplicator())
				o.Placed = true
				s := start(t, o)
				synctest.Wait()
				s.Keep(own, noSlots)
				synctest.Wait()
				if *s.Digests() != want || s.Seeded() != own {
					t.Error("the slots are not indexed")
				}
				if db.pages > tc.pages || db.rows > tc.rows {
					t.Errorf("the scan read %d versions in %d pages, which is too many", db.rows, db.pages)
				}
			})
		})
	}
}

// A new cart's id is in a slot whose first owner is the creating node.
func TestNewCartIsInAHomeSlot(t *testing.T) {
	peers := newFakeReplicator()
	peers.setPeers(0)
	s := start(t, sharedOptions(newFakeStore(), peers))
	ids := make(map[rules.ID]bool)
	for _, home := range []int{0, 1, 15, 16, 2748, slots.Count - 1} {
		peers.home = home
		for range 20 {
			c := create(t, s)
			if slots.Of(c.id) != home || ids[c.id] {
				t.Fatalf("cart %x is in slot %d, want a new id in slot %d", c.id, slots.Of(c.id), home)
			}
			ids[c.id] = true
		}
	}
}

// Slots are gained and lost while clients and peers write, commits sometimes fail, and carts are read, evicted and made
// idle. Reads must include all acknowledged changes, and each change must count once in the end.
func TestKeepStress(t *testing.T) {
	for _, shared := range []bool{true, false} {
		t.Run(fmt.Sprint("shared ", shared), func(t *testing.T) {
			seed := rand.Uint64()
			t.Logf("seed %d", seed)
			synctest.Test(t, func(t *testing.T) { testKeepStress(t, seed, shared) })
		})
	}
}

func testKeepStress(t *testing.T, seed uint64, shared bool) {
	const (
		workers = 12
		carts   = 8
		rounds  = 120
	)
	db := newFakeStore()
	peers := &promptPeers{fakeReplicator: newFakeReplicator()}
	o := Options{Store: db, Shared: shared, Replicator: peers, Memory: 40_000}
	s := start(t, o)
	var clients []*client
	var peerCarts []peerCart
	for range carts {
		clients = append(clients, create(t, s))
		peerCarts = append(peerCarts, newPeerCart(t, time.Now(), rounds))
	}
	var commits atomic.Int64
	db.hookCommit(func(context.Context, []store.Change) error {
		if commits.Add(1)%20 == 0 {
			return store.ErrUnavailable
		}
		return nil
	})
	var acknowledged [carts]atomic.Int64
	var held [carts]struct {
		sync.Mutex
		upTo int
	}
	var working sync.WaitGroup
	for w := range workers {
		working.Go(func() {
			random := rand.New(rand.NewPCG(seed, uint64(w)))
			for i := range rounds {
				k := random.IntN(carts)
				c, x := clients[k], peerCarts[k]
				switch action := random.IntN(12); {
				case action < 4:
					key := fmt.Sprintf("%d-%d", w, i)
					for {
						ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
						_, err := c.tryContext(ctx, Request{Key: key, Steps: stepsOf([]rules.Command{addN("A", 1)})})
						cancel()
						if err == nil {
							break
						}
						if !errors.Is(err, &rules.Error{Reason: rules.NotDurable}) && !errors.Is(err, &rules.Error{Reason: rules.ServiceOverCapacity}) {
							t.Errorf("unexpected error: %v", err)
							return
						}
						time.Sleep(20 * time.Millisecond)
					}
					acknowledged[k].Add(1)
				case action < 7:
					h := &held[k]
					h.Lock()
					ok, lacks := s.Deliver(9, x.id, payload(x.deltas[h.upTo]))
					if lacks {
						ok, _ = s.Deliver(9, x.id, whole(x.states[h.upTo]))
					}
					if ok && h.upTo < rounds {
						h.upTo++
					}
					h.Unlock()
				case action < 9:
					before := acknowledged[k].Load()
					if state, err := s.Read(t.Context(), c.id, c.access(), nil); err == nil && quantityOf(state, "A") < before {
						t.Errorf("a read shows %d units after %d acknowledged adds", quantityOf(state, "A"), before)
					}
				case action < 11:
					half := func() [slots.Count / 64]uint64 { return slotsWhere(func(int) bool { return random.IntN(2) == 0 }) }
					peers.keeping.Lock()
					s.Keep(half(), half())
					peers.keeping.Unlock()
				default:
					s.janitor.tick.Add(idleTicks)
					s.janitor.tendIdle(0, shards)
					s.memory.trim()
				}
				time.Sleep(time.Duration(random.IntN(300)) * time.Millisecond)
			}
		})
	}
	working.Wait()
	db.hookCommit(nil)
	s.Keep(noSlots, noSlots)
	if err := s.Flush(t.Context()); err != nil {
		t.Error(err)
	}
	time.Sleep(20 * time.Second)
	synctest.Wait()
	wantNothingLeft(t, s)
	for k := range carts {
		if got, want := quantityOf(db.state(clients[k].id), "A"), acknowledged[k].Load(); got != want {
			t.Errorf("cart %d has %d units, want %d", k, got, want)
		}
		if n := held[k].upTo; n > 0 {
			x := peerCarts[k]
			stored := db.state(x.id)
			if stored == nil || !stored.VV.Descends(x.states[n-1].VV) {
				t.Errorf("the store lacks some of the %d changes held for a peer", n)
			}
		}
	}
	s.Keep(allSlots, noSlots)
	synctest.Wait()
	again := start(t, Options{Store: db, Shared: shared, Replicator: newFakeReplicator()})
	synctest.Wait()
	if *s.Digests() != *again.Digests() {
		t.Error("the index differs from the store")
	}
}

// promptPeers acknowledge every delta immediately.
type promptPeers struct {
	*fakeReplicator
	keeping sync.Mutex // serializes the test's calls to Keep
}

func (*promptPeers) Replicate(_ [16]byte, _ []byte, held func(uint64)) { go held(1) }
func (*promptPeers) Mark([16]byte, []byte)                             {}

// sortedStore has only versions, and no carts to load.
type sortedStore struct {
	nullStore
	all         []store.StoredVersion
	pages, rows int // returned so far
}

func (db *sortedStore) add(versions []store.StoredVersion) {
	db.all = append(db.all, versions...)
	slices.SortFunc(db.all, func(a, b store.StoredVersion) int { return bytes.Compare(a.ID[:], b.ID[:]) })
}

func (db *sortedStore) Versions(_ context.Context, after, last rules.ID, limit int) ([]store.StoredVersion, error) {
	upTo := func(id rules.ID) int {
		n, found := slices.BinarySearchFunc(db.all, id, func(v store.StoredVersion, id rules.ID) int { return bytes.Compare(v.ID[:], id[:]) })
		if found {
			n++
		}
		return n
	}
	from := upTo(after)
	page := db.all[from:min(upTo(last), from+limit)]
	db.pages, db.rows = db.pages+1, db.rows+len(page)
	return page, nil
}

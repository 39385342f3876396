package cart

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/base/slots"
)

// A purge must trigger a scan of a local store, because nothing else does.
func TestLocalPurgeUpdatesTheIndex(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		old := newPeerCart(t, time.Now().Add(-rules.TimeToLive-rules.TimeToPurge-time.Hour), 1)
		db.put(old.id, old.states[1])
		for range 10 { // so that the purge is not unusually large
			live := newPeerCart(t, time.Now(), 1)
			db.put(live.id, live.states[1])
		}
		s := start(t, Options{Store: db, Replicator: newFakeReplicator()})
		synctest.Wait()
		for range 2 { // a cart that one scan misses may have been saved during that scan
			s.purge.Round()
			synctest.Wait()
		}
		if stored, indexed := db.state(old.id) != nil, inspect(s, old.id).Indexed; stored || indexed {
			t.Errorf("got stored %v, indexed %v; want neither", stored, indexed)
		}
	})
}

// slowDiskStore is a database that takes time for each row of Versions, and has a statement timeout.
type slowDiskStore struct {
	*fakeStore
	perRow   atomic.Int64 // nanoseconds
	every    atomic.Int64 // if not 0, every nth page times out whatever its size
	pages    atomic.Int64
	timeouts atomic.Int64
	limit    atomic.Int64 // of the last page
}

func (db *slowDiskStore) Versions(ctx context.Context, after, last rules.ID, limit int) ([]store.StoredVersion, error) {
	const timeout = 2 * time.Second
	page, err := db.fakeStore.Versions(ctx, after, last, limit)
	if after == rules.LastID { // the availability probe
		return page, err
	}
	db.limit.Store(int64(limit))
	takes := time.Duration(int64(len(page)) * db.perRow.Load())
	if n, every := db.pages.Add(1), db.every.Load(); takes > timeout || every > 0 && n%every == 0 {
		db.timeouts.Add(1)
		takes, page, err = timeout, nil, store.ErrUnavailable
	}
	select {
	case <-time.After(takes):
	case <-ctx.Done():
	}
	return page, err
}

// startOnSlowDisk returns a node that has indexed more than one full page of carts.
func startOnSlowDisk(t *testing.T) (*Service, *slowDiskStore) {
	db := &slowDiskStore{fakeStore: newFakeStore()}
	state := newPeerCart(t, time.Now(), 1).states[1]
	for range maxVersionPage + 100 {
		db.put(rules.NewID(), state)
	}
	s := start(t, sharedOptions(db, newFakeReplicator()))
	synctest.Sleep(probeEvery)
	return s, db
}

func TestTimeoutsShrinkThePagesOfVersions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, db := startOnSlowDisk(t)
		db.perRow.Store(int64(3 * time.Millisecond))
		db.Server.Add(1)
		synctest.Sleep(30 * time.Second)
		if s.Stats().Recovering {
			t.Fatalf("still recovering after %d timeouts", db.timeouts.Load())
		}
		timeouts := db.timeouts.Load()
		synctest.Sleep(2 * scanEvery)
		if more := db.timeouts.Load() - timeouts; more > 0 {
			t.Errorf("later scans had %d timeouts", more)
		}
		db.perRow.Store(0)
		synctest.Sleep(3 * scanEvery)
		if got := db.limit.Load(); got != maxVersionPage {
			t.Errorf("pages have %d rows on a fast disk, want %d", got, maxVersionPage)
		}
		checkIndex(t, s)
	})
}

func TestTimeoutDoesNotInvalidateAScan(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, db := startOnSlowDisk(t)
		db.every.Store(2)
		db.Server.Add(1)
		synctest.Sleep(20 * time.Second)
		pages := db.pages.Load()
		synctest.Sleep(scanEvery / 2)
		if more := db.pages.Load() - pages; s.Stats().Recovering || more > 0 || db.timeouts.Load() == 0 {
			t.Errorf("recovering: %t; %d more pages were read, after %d timeouts", s.Stats().Recovering, more, db.timeouts.Load())
		}
	})
}

// The part of a scan that was read before a failover says nothing about the new server.
func TestFailoverInvalidatesAScan(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, db := startOnSlowDisk(t)
		x := newPeerCart(t, time.Now(), 1)
		x.id = rules.ID{0, 1} // on the first page
		deliver(t, s, x.id, whole(x.states[1]))
		if _, err := s.Read(t.Context(), x.id, Access{Trusted: true}, nil); err != nil || s.Flush(t.Context()) != nil {
			t.Fatal(err)
		}
		db.pages.Store(0)
		db.every.Store(2)
		for db.timeouts.Load() == 0 {
			synctest.Sleep(probeEvery)
		}
		db.every.Store(0)
		db.rollBack(x.id, nil)
		db.Server.Add(1)
		for began := time.Now(); s.Stats().Recovering && time.Since(began) < 10*time.Second; {
			synctest.Sleep(flushTick)
		}
		if s.Stats().Recovering || db.state(x.id) == nil {
			t.Errorf("recovering: %t; stored: %v", s.Stats().Recovering, db.state(x.id))
		}
	})
}

// A scan that begins during an outage belongs to the old server. Finishing it would double the time to recover.
func TestInvalidScanEndsEarly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, db := startOnSlowDisk(t)
		db.setUnreachable(true)
		synctest.Sleep(10 * time.Second)
		db.perRow.Store(int64(10 * time.Millisecond)) // 42 s for a scan
		db.Server.Add(1)
		db.setUnreachable(false)
		synctest.Sleep(50 * time.Second)
		if s.Stats().Recovering {
			t.Error("still recovering after the time for one scan")
		}
	})
}

// Changes that only the database has, because their author died, reach the nodes on which the cart is resident.
func TestScanFindsChangesOnlyInTheDatabase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		s := start(t, sharedOptions(db, peers))
		used, idle := createUnsaved(t, s, peers), createUnsaved(t, s, peers)
		synctest.Sleep(3 * idleTicks * tick)
		used.want("A=2")
		other := author{t, 77, time.Now()}
		for _, c := range []*client{used, idle} {
			db.put(c.id, other.apply(db.state(c.id), addN("B", 1)))
		}
		used.want("A=2")
		synctest.Sleep(scanEvery + tick)
		used.want("A=2 B=1")
		idle.want("A=2 B=1")
		wantNothingUnsaved(t, s)
	})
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
		synctest.Sleep(2 * scanRetry)
		s.EachVersion(x.id, func(id [16]byte, version uint64) bool {
			if want := store.VersionHash(x.id, x.states[3]); id == x.id && version != want {
				t.Errorf("the index has version %x, want the stored %x", version, want)
			}
			return true
		})
	})
}

// A peer's state that arrives before the first scan must not hide what only the database has. If the index matched that peer's,
// repair would not compare the cart.
func TestSharedStoreHasMoreThanAPeerSent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := &gatedStore{fakeStore: newFakeStore(), gate: make(chan struct{})}
		x := newPeerCart(t, time.Now(), 3)
		db.put(x.id, x.states[3])
		o := sharedOptions(db, newFakeReplicator())
		s := start(t, o)
		deliver(t, s, x.id, whole(x.states[1]))
		close(db.gate)
		synctest.Wait()

		if !s.Indexed() {
			t.Fatal("the first scan has not finished")
		}
		if inspect(s, x.id).Version == store.VersionHash(x.id, x.states[1]) {
			t.Error("the index has the peer's version, although the store has more")
		}
		checkIndex(t, s)
	})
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
			for s.table.Wake(gone[i].id) {
				evictOne(s, gone[i].id)
			}
		}
		for i := range idle { // reload any that were evicted with the others
			idle[i].client(t, s).want(linesOf(idle[i].states[4]))
		}
		synctest.Sleep(2 * idleTicks * tick)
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
		synctest.Sleep(2*scanEvery + 10*time.Second)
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
			cart := inspect(s, x.id)
			version, known := cart.Version, cart.Indexed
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
		db, clock := newFakeStore(), newClock()
		db.Now = clock.Now
		o := sharedOptions(db, newFakeReplicator())
		o.Now, o.Elapsed = clock.Now, clock.elapsed
		s := start(t, o)
		x := newPeerCart(t, clock.Now(), 1)
		deliver(t, s, x.id, whole(x.states[1]))
		x.client(t, s).want("A=1")
		if err := s.Flush(t.Context()); err != nil {
			t.Fatal(err)
		}
		clock.advance(rules.TimeToLive + rules.TimeToPurge + time.Second)
		s.purge.Round() // starts the delay for a large purge
		clock.advance(largePurgeDelay)
		s.purge.Round()
		synctest.Sleep(scanEvery + 10*time.Second)
		if len(db.Carts) > 0 || s.Stats().Resident > 0 || *s.Digests() != [slots.Count]uint64{} {
			t.Errorf("got %d stored and %d resident carts, want none and an empty index", len(db.Carts), s.Stats().Resident)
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
		synctest.Sleep(2 * probeEvery)
		db.rollBack(x.id, x.states[1])
		db.setUnreachable(false)
		synctest.Sleep(10 * time.Second)
		if got := db.state(x.id); store.VersionHash(x.id, got) != store.VersionHash(x.id, x.states[4]) {
			t.Errorf("a resident cart was not saved again; the store has %v", got)
		}
	})
}

// A store is scanned immediately if its incarnation changes, and otherwise within a minute.
func TestNewIncarnationTriggersAScan(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		o := sharedOptions(db, newFakeReplicator())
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
			db.Server.Store(incarnation)
			began := time.Now()
			for db.state(x.id) == nil && time.Since(began) < 2*scanEvery {
				synctest.Sleep(flushTick)
			}
			if took := time.Since(began); took < earliest || took > latest {
				t.Errorf("%s: saved again after %v", what, took)
			}
		}
		synctest.Sleep(scanEvery / 2)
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
		synctest.Sleep(scanEvery - time.Second)
		deliver(t, s, x.id, whole(x.states[3]))
		synctest.Sleep(time.Second + 100*time.Millisecond)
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
		synctest.Sleep(2*scanEvery + 10*time.Second)
		for range 3 {
			evictOne(s, x.id)
		}
		db.hookLoad(nil)
		synctest.Sleep(2 * idleTicks * tick)
		if err := s.Flush(t.Context()); err != nil {
			t.Fatal(err)
		}
		if got := db.state(x.id); store.VersionHash(x.id, got) != store.VersionHash(x.id, x.states[2]) {
			t.Errorf("the database has %s, want %s", linesOf(got), linesOf(x.states[2]))
		}
		checkMemory(t, s)
	})
}

// Slots that are gained during a scan, or lost and regained, get another scan afterward.
func TestSlotsAreGainedDuringAScan(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := &gatedStore{fakeStore: newFakeStore(), gate: make(chan struct{})}
		x := newPeerCartIn(t, true, time.Now(), 1)
		y := newPeerCartIn(t, false, time.Now(), 1)
		db.put(y.id, y.states[1])
		o := sharedOptions(db, newFakeReplicator())
		o.Placed = true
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
		synctest.Sleep(2 * probeEvery)
		db.setUnreachable(false)
		synctest.Sleep(5 * time.Second)
		if got := linesOf(db.state(own.id)); got != "A=2" {
			t.Errorf("the owned cart is stored as %q, want A=2", got)
		}
		if got := linesOf(db.state(other.id)); got != "A=1" {
			t.Errorf("the handover cart is stored as %q, want A=1", got)
		}
	})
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
				db := &sortedStore{nullStore: newNullStore()}
				random := rand.New(rand.NewPCG(1, 2))
				own := slotsWhere(func(int) bool { return random.IntN(8) == 0 })
				var want [slots.Count]uint64
				var versions []store.StoredVersion
				for i := range tc.carts {
					v := store.StoredVersion{ID: rules.NewID(), Version: uint64(i + 1)}
					versions = append(versions, v)
					if hasSlot(own, slots.Of(v.ID)) {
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

func TestRecoveryEndsWhenAllIsSaved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		s := start(t, Options{Store: db, Shared: db, Replicator: peers})
		want := func(after time.Duration, recovering bool) {
			t.Helper()
			synctest.Sleep(after)
			if s.Stats().Recovering != recovering {
				t.Fatalf("want Recovering to be %v", recovering)
			}
		}
		want(0, false)
		c := createUnsaved(t, s, peers)
		want(10*time.Second, false)
		db.rollBack(c.id, nil)
		release := db.failUnavailable("not yet")
		db.Server.Add(1)
		want(0, true)
		want(2*scanEvery, true)
		release()
		want(10*time.Second, false)
		if db.state(c.id) == nil {
			t.Error("the cart is not saved")
		}
	})
}

// A node without slots has not read its store yet, so the incarnation is unknown. Learning it is not a recovery, but a
// later change is.
func TestRecoveryInTheFirstMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		db.Server.Store(0)
		s := start(t, Options{Store: db, Shared: db, Replicator: peers, Placed: true})
		synctest.Wait()
		db.Server.Add(1)
		s.Keep(slotsWhere(func(int) bool { return true }), noSlots)
		synctest.Sleep(10 * time.Second)
		if s.Stats().Recovering {
			t.Error("the node reports a recovery after a normal start")
		}
		db.Server.Add(1)
		if !s.Stats().Recovering {
			t.Error("the node reports no recovery after the incarnation changed")
		}
	})
}

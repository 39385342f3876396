package cart

import (
	"context"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/base/slots"
)

// loggingStore is a store whose change log the test writes with save. A position is a number of entries.
type loggingStore struct {
	*fakeStore
	entries  []store.StoredVersion
	erasures []rules.ID
	rewound  bool
	drops    int             // calls to DropLog
	reads    int             // calls to Changes
	lookups  int             // carts passed to VersionsOf
	trims    []time.Duration // arguments of TrimLog
}

// save stores a state as another node's commit would.
func (db *loggingStore) save(id rules.ID, s *crdt.State) {
	db.Lock()
	defer db.Unlock()
	db.Carts[id] = s
	db.entries = append(db.entries, store.StoredVersion{ID: id, Version: store.VersionHash(id, s)})
}

func (db *loggingStore) locked(f func()) {
	db.Lock()
	defer db.Unlock()
	f()
}

func (db *loggingStore) Changes(_ context.Context, after store.LogPosition, limit int) (page store.LogPage, _ error) {
	db.Lock()
	defer db.Unlock()
	db.reads++
	if db.unreachable {
		return page, store.ErrUnavailable
	}
	from, err := strconv.Atoi(string(after))
	page.Gap = err != nil
	if page.Gap {
		from = len(db.entries)
	}
	to := min(from+limit, len(db.entries))
	page.Changes, page.Next, page.More = slices.Clone(db.entries[from:to]), []byte(strconv.Itoa(to)), to < len(db.entries)
	page.Rewound, db.rewound = db.rewound, false
	return page, nil
}

func (db *loggingStore) Erasures(context.Context, store.LogPosition, int) (ids []rules.ID, _ store.LogPosition, _ error) {
	db.locked(func() { ids = slices.Clone(db.erasures) })
	return ids, nil, nil
}

func (db *loggingStore) TrimLog(_ context.Context, age time.Duration) error {
	db.locked(func() { db.trims = append(db.trims, age) })
	return nil
}

func (db *loggingStore) VersionsOf(_ context.Context, ids []rules.ID) (found []store.StoredVersion, _ error) {
	db.Lock()
	defer db.Unlock()
	db.lookups += len(ids)
	for _, id := range ids {
		if s := db.Carts[id]; s != nil {
			found = append(found, store.StoredVersion{ID: id, Version: store.VersionHash(id, s)})
		}
	}
	return found, nil
}

func (db *loggingStore) DropLog(context.Context) error {
	db.locked(func() { db.drops++ })
	return nil
}

// loggingPeers is the Replicator of a single region's coordinator.
type loggingPeers struct {
	*fakeReplicator
	old atomic.Bool // a node without a log is running
}

func (p *loggingPeers) UsesLog() bool { return !p.old.Load() }

func newLoggingStore() *loggingStore {
	return &loggingStore{fakeStore: newFakeStore()}
}

func startLogging(t *testing.T, db *loggingStore) (*Service, *loggingPeers) {
	peers := &loggingPeers{fakeReplicator: newFakeReplicator()}
	s := start(t, Options{Store: db, Shared: db, Replicator: peers, AuditRate: -1})
	synctest.Wait()
	return s, peers
}

// residentAt stores a new cart with one unit, and loads it. The cart's later states have up to three.
func residentAt(t *testing.T, s *Service, db *loggingStore) peerCart {
	f := newPeerCart(t, time.Now(), 3)
	db.save(f.id, f.states[1])
	f.client(t, s).read()
	return f
}

func wantUnits(t *testing.T, s *Service, f peerCart, want int) {
	t.Helper()
	if got := f.client(t, s).read(); linesOf(got) != linesOf(f.states[want]) {
		t.Errorf("the cart has %q, want %q", linesOf(got), linesOf(f.states[want]))
	}
}

func TestIdleNodeReadsOnlyTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newLoggingStore()
		f := newPeerCart(t, time.Now(), 1)
		for range 100 {
			db.save(rules.NewID(), f.states[1])
		}
		s, _ := startLogging(t, db)
		if !s.Indexed() {
			t.Error("the node is not ready after reading the log")
		}
		const idle = 10 * time.Minute
		synctest.Sleep(idle + time.Second)
		db.locked(func() {
			if db.rows+db.lookups > 0 || db.reads > int((idle+2*logActiveFor)/idleLogEvery) {
				t.Errorf("read %d versions, and the log %d times", db.rows+db.lookups, db.reads)
			}
			if len(db.trims) != 10 || db.trims[0] != localLogAge {
				t.Errorf("trimmed the log to %v", db.trims)
			}
		})
		if *s.Digests() != [slots.Count]uint64{} {
			t.Error("the index is not empty")
		}
	})
}

// Saving the cart adds no entry to the log, because the store has all of it already.
func TestDirtyCartIsRefreshedAfterMissedEntries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newLoggingStore()
		s, _ := startLogging(t, db)
		f := residentAt(t, s, db)
		if held, _ := s.Deliver(1, f.id, crdt.AppendDelta(nil, f.deltas[2])); !held {
			t.Fatal("the delta was rejected")
		}
		db.locked(func() { db.Carts[f.id] = f.states[3] })
		s.repair.CompareSoon()
		synctest.Wait()
		wantUnits(t, s, f, 3)
	})
}

func TestLoggedChangeReachesAResidentCart(t *testing.T) {
	for name, prepare := range map[string]func(*Service){"awake": func(*Service) {}, "idle": makeAllIdle} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				db := newLoggingStore()
				s, _ := startLogging(t, db)
				f := residentAt(t, s, db)
				prepare(s)
				db.save(f.id, f.states[2])
				for range 2 * maxVersionPage {
					db.save(rules.NewID(), f.states[1])
				}
				db.save(f.id, f.states[3])
				synctest.Sleep(idleLogEvery)
				wantUnits(t, s, f, 3)
				if loads := db.allLoads(); loads > 3 {
					t.Errorf("%d loads for one resident cart", loads)
				}
				checkIndex(t, s)
			})
		})
	}
}

func TestRefreshThatMissesALoggedChangeIsRepeatedOnce(t *testing.T) {
	for name, last := range map[string]int{"the store catches up": 2, "the store has a later state": 3} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				db := newLoggingStore()
				s, _ := startLogging(t, db)
				f := residentAt(t, s, db)
				db.save(f.id, f.states[2])
				reads := []*crdt.State{f.states[1], f.states[last]}
				before := db.allLoads()
				db.locked(func() {
					db.onLoad = func(context.Context, rules.ID) error {
						db.locked(func() { db.Carts[f.id] = reads[min(db.loads[f.id]-before, len(reads))-1] })
						return nil
					}
				})
				synctest.Sleep(logActiveFor)
				wantUnits(t, s, f, last)
				if loads := db.allLoads() - before; loads != 2 {
					t.Errorf("got %d loads, want 2", loads)
				}
			})
		})
	}
}

func TestKnownChangesCauseNoLoads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newLoggingStore()
		s, _ := startLogging(t, db)
		f := residentAt(t, s, db)
		db.hangCommits()
		deliver(t, s, f.id, payload(f.deltas[2]), payload(f.deltas[3]))
		db.save(f.id, f.states[2])
		s.Mark(1, f.id, watermark{stored: extentOf(f.states[2])}.encode())
		synctest.Sleep(idleLogEvery)
		if loads := db.loadsOf(f.id); loads != 1 {
			t.Errorf("got %d loads, want 1", loads)
		}
		closeWithoutWaiting(t, s)
	})
}

// The store's response to a load may be older than an entry that the node has read meanwhile.
func TestChangeLoggedDuringALoadIsNotMissed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newLoggingStore()
		s, _ := startLogging(t, db)
		f := newPeerCart(t, time.Now(), 2)
		db.hookLoad(func(context.Context, rules.ID) error {
			db.hookLoad(nil)
			db.save(f.id, f.states[2])
			s.Repaired()
			time.Sleep(slowAfter / 2)
			db.put(f.id, f.states[1])
			return nil
		})
		wantUnits(t, s, f, 1)
		db.put(f.id, f.states[2])
		synctest.Sleep(idleLogEvery)
		wantUnits(t, s, f, 2)
	})
}

func TestLostCommitsAreSavedAgain(t *testing.T) {
	for name, test := range map[string]struct {
		sign   func(*loggingStore)
		within time.Duration
	}{
		"failover":     {func(db *loggingStore) { db.Server.Add(1) }, 10 * time.Second},
		"restore":      {func(db *loggingStore) { db.locked(func() { db.rewound = true }) }, 10 * time.Second},
		"deleted rows": {func(*loggingStore) {}, scanEvery + 10*time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				db := newLoggingStore()
				tombstone := &crdt.State{Erased: true}
				early, late := newPeerCart(t, time.Now(), 1), newPeerCart(t, time.Now(), 1)
				db.save(early.id, tombstone)
				db.erasures = []rules.ID{early.id}
				s, _ := startLogging(t, db)
				f := residentAt(t, s, db)
				db.save(late.id, tombstone)
				synctest.Sleep(scanEvery + 5*time.Second)

				db.rollBack(f.id, nil)
				db.rollBack(early.id, early.states[1])
				db.rollBack(late.id, late.states[1])
				test.sign(db)
				synctest.Sleep(test.within)
				if db.state(f.id) == nil || !db.state(early.id).Erased || !db.state(late.id).Erased || s.Stats().Recovering {
					t.Errorf("saved again: the cart %v, the erasure before startup %v, the later one %v; still recovering: %v",
						db.state(f.id) != nil, db.state(early.id).Erased, db.state(late.id).Erased, s.Stats().Recovering)
				}
			})
		})
	}
}

func TestRestoredCartIsErasedAgainAfterALoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, f := newLoggingStore(), newPeerCart(t, time.Now(), 1)
		db.save(f.id, &crdt.State{Erased: true})
		db.erasures = []rules.ID{f.id}
		s, _ := startLogging(t, db)
		db.rollBack(f.id, f.states[1])
		f.client(t, s).read()
		db.Server.Add(1)
		synctest.Sleep(2 * probeEvery)
		if _, err := f.client(t, s).try(Request{Steps: stepsOf([]rules.Command{addN("A", 1)})}); !isNotFound(err) {
			t.Errorf("a write got %v, want not found", err)
		}
		synctest.Sleep(2 * maxPause)
		if !db.state(f.id).Erased {
			t.Error("the cart was not erased again in the store")
		}
	})
}

func TestRoutineComparisonIsPaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newLoggingStore()
		for range 2 * recheckRate * int(scanEvery/time.Second) {
			db.erasures = append(db.erasures, rules.NewID())
			db.put(db.erasures[len(db.erasures)-1], &crdt.State{Erased: true})
		}
		startLogging(t, db)
		synctest.Sleep(scanEvery)
		db.locked(func() { db.lookups = 0 })
		synctest.Sleep(scanEvery)
		db.locked(func() {
			if want := len(db.erasures) / 2; db.lookups < want-2*recheckPage || db.lookups > want+recheckPage {
				t.Errorf("compared %d carts in a minute, want about %d", db.lookups, want)
			}
		})
	})
}

func TestIndexIsFullOnlyWhileAnOldNodeRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newLoggingStore()
		s, peers := startLogging(t, db)
		resident, stored := residentAt(t, s, db), newPeerCart(t, time.Now(), 1)
		db.put(stored.id, stored.states[1])
		peers.old.Store(true)
		synctest.Sleep(2 * probeEvery)
		if !s.Indexed() || !inspect(s, stored.id).Indexed || s.UsesLog() {
			t.Error("the node has not indexed the store")
		}
		db.locked(func() {
			if db.drops != 1 {
				t.Errorf("the log was dropped %d times, want once", db.drops)
			}
		})

		db.put(resident.id, resident.states[2]) // the old node's last commit
		peers.old.Store(false)
		synctest.Sleep(2 * probeEvery)
		if !s.Indexed() || inspect(s, stored.id).Indexed || s.Seeded() != [slots.Count / 64]uint64{} {
			t.Error("the node has kept its full index")
		}
		wantUnits(t, s, resident, 2)
		checkIndex(t, s)
	})
}

// Repair skips a cart whose unsaved versions are equal at two nodes, so they must differ whenever the changes do.
func TestUnsavedVersionsOfFragments(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newPeerCart(t, time.Now(), 3)
		version := func(deltas ...*crdt.Delta) uint64 {
			s, _ := startLogging(t, newLoggingStore())
			for _, d := range deltas {
				deliver(t, s, f.id, payload(d))
			}
			return s.UnsavedDigests()[slots.Of(f.id)]
		}
		d := f.deltas
		all := []uint64{version(), version(d[2]), version(d[3]), version(d[2], d[3]), version(d[1], d[3]), version(d[0], d[1], d[3]), version(d...)}
		if distinct := slices.Compact(slices.Sorted(slices.Values(all))); len(distinct) < len(all) {
			t.Errorf("different fragments have equal versions: %x", all)
		}
		if got, want := version(d[3], &crdt.Delta{State: *f.states[2]}), store.VersionHash(f.id, f.states[3]); got != want || version(d...) != want {
			t.Errorf("fragments that add up to the cart have version %x, want the cart's %x", got, want)
		}
	})
}

// The log runs ahead of the deltas if a link lags. Fetching each cart from the peers would make it lag more.
func TestLoggedChangeIsReadOnlyFromTheStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newLoggingStore()
		s, peers := startLogging(t, db)
		f := residentAt(t, s, db)
		synctest.Wait()

		peers.mu.Lock()
		peers.fetch = func(rules.ID) ([][]byte, bool) {
			t.Error("the node asked its peers for the cart")
			return nil, true
		}
		peers.mu.Unlock()

		db.save(f.id, f.states[2])
		synctest.Sleep(idleLogEvery + probeEvery)
		wantUnits(t, s, f, 2)
	})
}

func TestContextAsksPeersDuringASlowRefreshFromTheStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newLoggingStore()
		s, peers := startLogging(t, db)
		f := residentAt(t, s, db)
		synctest.Wait()

		loading := make(chan struct{}, 1)
		db.hookLoad(func(context.Context, rules.ID) error {
			select {
			case loading <- struct{}{}:
			default:
			}
			time.Sleep(loadTimeout / 2)
			return nil
		})
		peers.serveFetch(f.id, f.states[3])
		db.save(f.id, f.states[2])
		<-loading

		c := f.client(t, s)
		state, err := s.Read(t.Context(), f.id, c.access(), c.contextOf(f.states[3]))
		if err != nil || linesOf(state) != "A=3" {
			t.Errorf("got %v, want the peers' state", err)
		}
	})
}

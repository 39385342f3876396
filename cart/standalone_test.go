package cart

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/internal/lease"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// fullDatabase is a loggingStore that also logs its commits, and whose regions note can fail. Its lock guards all fields.
type fullDatabase struct {
	*loggingStore
	logs    bool
	note    []byte
	noteErr error
}

func newFullDatabase() *fullDatabase { return &fullDatabase{loggingStore: newLoggingStore()} }

func (db *fullDatabase) EnableLog() { db.locked(func() { db.logs = true }) }

func (db *fullDatabase) Commit(ctx context.Context, changes []store.Change) error {
	if err := db.loggingStore.Commit(ctx, changes); err != nil {
		return err
	}
	db.Lock()
	defer db.Unlock()
	for _, c := range changes {
		state := db.Carts[c.ID]
		if !db.logs || state == nil {
			continue
		}
		db.entries = append(db.entries, store.StoredVersion{ID: c.ID, Version: store.VersionHash(c.ID, state)})
		if state.Erased {
			db.erasures = append(db.erasures, c.ID)
		}
	}
	return nil
}

func (db *fullDatabase) RegionsNote(context.Context) (note []byte, err error) {
	db.locked(func() { note, err = db.note, db.noteErr })
	return note, err
}

// launch starts a node on db without retention. stop may be called before the test ends.
func (db *fullDatabase) launch(t *testing.T, o Options) (s *Service, stop func()) {
	o.Store, o.Shared = db, db
	s = New(o)
	stopped := false
	stop = func() {
		if stopped {
			return
		}
		stopped = true
		if err := s.Close(context.Background()); err != nil {
			t.Errorf("Close: %v", err)
		}
	}
	t.Cleanup(stop)
	s.AwaitAdmission(t.Context())
	synctest.Wait()
	return s, stop
}

func (db *fullDatabase) wantStored(t *testing.T, c *client, lines string) {
	t.Helper()
	if state := db.state(c.id); state == nil || linesOf(state) != lines {
		t.Errorf("the store has %v, want a cart with %q", state, lines)
	}
}

// signsOfLoss are the ways in which a node learns that its store has lost commits.
var signsOfLoss = map[string]struct {
	give   func(*fullDatabase)
	within time.Duration
}{
	"failover":     {func(db *fullDatabase) { db.Server.Add(1) }, 3 * probeEvery},
	"restore":      {func(db *fullDatabase) { db.locked(func() { db.rewound = true }) }, standaloneLogEvery + 2*probeEvery},
	"deleted rows": {func(*fullDatabase) {}, scanEvery + 3*probeEvery},
}

func TestStandaloneNodeSavesWhatTheStoreLost(t *testing.T) {
	for name, sign := range signsOfLoss {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				db := newFullDatabase()
				s, _ := db.launch(t, Options{})
				idle, awake := create(t, s, addN("A", 1)), create(t, s, addN("A", 1))
				oldIdle, oldAwake := db.state(idle.id), db.state(awake.id)
				idle.do(addN("B", 1))
				awake.do(addN("B", 1))
				created := create(t, s, addN("C", 1))
				synctest.Sleep(2 * standaloneLogEvery)
				makeAllIdle(s)
				awake.read()

				db.rollBack(idle.id, oldIdle)
				db.rollBack(awake.id, oldAwake)
				db.rollBack(created.id, nil)
				sign.give(db)
				synctest.Sleep(sign.within)
				db.wantStored(t, idle, "A=1 B=1")
				db.wantStored(t, awake, "A=1 B=1")
				db.wantStored(t, created, "C=1")
				if s.Stats().Recovering {
					t.Error("the node is still recovering")
				}
			})
		})
	}
}

func TestStandaloneNodeRecoversUntilAllIsSaved(t *testing.T) {
	obstacles := map[string]func(*fullDatabase) (end func()){
		"commits fail": func(db *fullDatabase) func() { return db.failUnavailable("read-only") },
		"loads fail": func(db *fullDatabase) func() {
			db.hookLoad(func(context.Context, rules.ID) error { return store.ErrUnavailable })
			return func() { db.hookLoad(nil) }
		},
	}
	for name, obstruct := range obstacles {
		for _, sign := range []string{"failover", "restore"} {
			t.Run(name+"/"+sign, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					db := newFullDatabase()
					s, _ := db.launch(t, Options{})
					c := create(t, s, addN("A", 1))
					end := obstruct(db)
					db.rollBack(c.id, nil)
					signsOfLoss[sign].give(db)
					synctest.Sleep(2 * scanEvery)
					if !s.Stats().Recovering {
						t.Error("the node does not report that it is recovering")
					}
					c.want("A=1")

					end()
					synctest.Sleep(2 * idleTicks * tick)
					db.wantStored(t, c, "A=1")
					if s.Stats().Recovering {
						t.Error("the node is still recovering")
					}
				})
			})
		}
	}
}

func TestStandaloneNodeRecallsErasures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFullDatabase()
		backup := make(map[rules.ID]*crdt.State)
		erase := func(s *Service) *client {
			c := create(t, s, addN("A", 1))
			backup[c.id] = db.state(c.id)
			if _, err := s.Erase(t.Context(), &Request{Cart: c.id, Access: c.access()}); err != nil {
				t.Fatal(err)
			}
			return c
		}
		old, stop := db.launch(t, Options{})
		before := erase(old)
		s, _ := db.launch(t, Options{})
		beside, own := erase(old), erase(s)
		stop()
		synctest.Sleep(2 * takeover)

		for id, state := range backup {
			db.rollBack(id, state)
		}
		before.at(s).want("A=1") // loaded before the node has noticed the restore
		db.Server.Add(1)
		synctest.Sleep(2 * standaloneLogEvery)
		for name, c := range map[string]*client{"before its start": before, "by another node": beside, "by itself": own} {
			_, err := c.at(s).try(Request{Steps: stepsOf([]rules.Command{addN("A", 1)})})
			if !isNotFound(err) || !db.state(c.id).Erased {
				t.Errorf("the cart that was erased %s is back: a write got %v", name, err)
			}
		}
		if s.lease.Term() == 0 {
			t.Error("the node took its own tombstone for another program's write")
		}
	})
}

// Without the lease, each request reads the store, and finds a loss before any comparison does.
func TestReadBesideAnotherNodeSavesALostCart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFullDatabase()
		a, _ := db.launch(t, Options{})
		b, _ := db.launch(t, Options{})
		c := create(t, a, addN("A", 1))
		db.rollBack(c.id, nil)
		c.want("A=1")
		synctest.Wait()
		c.at(b).want("A=1")
	})
}

func TestStandaloneNodeDoesNotSaveAPurgedCart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFullDatabase()
		s, _ := db.launch(t, Options{})
		db.launch(t, Options{})
		old := newPeerCart(t, time.Now().AddDate(-2, 0, 0), 1)
		db.put(old.id, old.states[1])
		c := old.client(t, s)
		c.wantError(rules.NotFound, addN("A", 1))
		if inspect(s, c.id).Latest == nil {
			t.Fatal("the cart is not resident")
		}
		db.rollBack(c.id, nil) // the other node's purge
		c.wantError(rules.NotFound, addN("A", 1))
		synctest.Sleep(2 * scanEvery)
		if db.state(c.id) != nil {
			t.Error("the purged cart was saved again")
		}
	})
}

func TestStandaloneNodeFollowsTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFullDatabase()
		s, _ := db.launch(t, Options{})
		c := create(t, s)
		const writes = 100
		for range writes {
			c.do(addN("A", 1))
			synctest.Sleep(time.Second / 3)
		}
		var reads int
		db.locked(func() { reads = db.reads })
		const idle = 10 * time.Minute
		synctest.Sleep(idle)
		db.locked(func() {
			if len(db.entries) != 1+writes || db.drops > 0 {
				t.Errorf("logged %d commits, and dropped the log %d times", len(db.entries), db.drops)
			}
			if n := db.reads - reads; n > int(idle/standaloneLogEvery)+2 {
				t.Errorf("read the log %d times while idle", n)
			}
		})
		if loads := db.allLoads(); loads > 0 {
			t.Errorf("its own entries caused %d loads", loads)
		}

		f := residentAt(t, s, db.loggingStore)
		db.save(f.id, f.states[3]) // as cartd restore does
		synctest.Sleep(standaloneLogEvery + probeEvery)
		wantUnits(t, s, f, 3)
	})
}

func TestStandaloneNodeTrimsNoEarlierThanARegion(t *testing.T) {
	for name, test := range map[string]struct {
		note []byte
		err  error
		want []time.Duration
	}{
		"no region":         {want: []time.Duration{localLogAge}},
		"remote regions":    {note: []byte(`{"others":[{"region":"us"}]}`), want: []time.Duration{remoteLogAge}},
		"forgotten regions": {note: []byte(`{"others":[],"forgotten":["us"]}`), want: []time.Duration{localLogAge}},
		"damaged note":      {note: []byte(`{"oth`), want: []time.Duration{remoteLogAge}},
		"unreadable note":   {err: errors.New("timeout")},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				db := newFullDatabase()
				db.note, db.noteErr = test.note, test.err
				db.launch(t, Options{})
				synctest.Sleep(trimLogEvery + time.Second)
				db.locked(func() {
					if !slices.Equal(db.trims, test.want) {
						t.Errorf("trimmed the log to %v, want %v", db.trims, test.want)
					}
				})
			})
		})
	}
}

func TestStandaloneNodesAndARegionNoticeEachOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFullDatabase()
		launchRegion := func() (*Service, func()) {
			return db.launch(t, Options{Replicator: &loggingPeers{fakeReplicator: newFakeReplicator()}})
		}
		wantMixed := func(when string, want bool, nodes ...*Service) {
			t.Helper()
			for range time.Minute / time.Second {
				for i, s := range nodes {
					if s.Stats().MixedStore != want {
						t.Fatalf("%s: node %d reports %v", when, i, !want)
					}
				}
				synctest.Sleep(time.Second)
			}
		}
		const notice = 2*lease.WatchInterval + 2*lease.Interval

		first, stopFirst := db.launch(t, Options{})
		region, stopRegion := launchRegion()
		synctest.Sleep(notice)
		wantMixed("beside one standalone node", true, first, region)
		if first.lease.Term() == 0 {
			t.Error("the region's marks have ended the lease")
		}
		second, stopSecond := db.launch(t, Options{})
		synctest.Sleep(notice)
		wantMixed("beside two", true, first, second, region)

		stopRegion()
		synctest.Sleep(lease.RegionTime + 2*lease.Interval)
		third, stopThird := db.launch(t, Options{})
		wantMixed("after the region has stopped", false, first, second, third)

		stopFirst()
		stopSecond()
		stopThird()
		region, _ = launchRegion()
		wantMixed("after the standalone nodes have stopped", false, region)
	})
}

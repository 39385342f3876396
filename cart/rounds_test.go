package cart

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
)

// promisedWindow is the time within which a healthy cluster saves a write; see docs/reliability.md.
const promisedWindow = 500 * time.Millisecond

// timedStore is a store whose commits take time. It records how long each cart has waited for its first one.
type timedStore struct {
	*fakeStore

	mu                sync.Mutex
	perCommit, perRow time.Duration
	acknowledged      map[rules.ID]time.Time // the carts that are still unsaved
	longestWait       time.Duration
	commits           int
}

func newTimedStore(perCommit, perRow time.Duration) *timedStore {
	db := &timedStore{fakeStore: newFakeStore(), perCommit: perCommit, perRow: perRow, acknowledged: make(map[rules.ID]time.Time)}
	db.hookCommit(db.takeTime)
	return db
}

func (db *timedStore) takeTime(_ context.Context, changes []store.Change) error {
	db.mu.Lock()
	cost := db.perCommit + time.Duration(len(changes))*db.perRow
	db.mu.Unlock()
	time.Sleep(cost)

	db.mu.Lock()
	defer db.mu.Unlock()
	db.commits++
	for _, c := range changes {
		if at, waits := db.acknowledged[c.ID]; waits {
			db.longestWait = max(db.longestWait, time.Since(at))
			delete(db.acknowledged, c.ID)
		}
	}
	return nil
}

func (db *timedStore) setPerCommit(d time.Duration) {
	db.mu.Lock()
	defer db.mu.Unlock()
	db.perCommit = d
}

// take returns the figures since the last call. The wait includes the carts that are still unsaved.
func (db *timedStore) take() (longestWait time.Duration, commits int) {
	db.mu.Lock()
	defer db.mu.Unlock()
	longestWait, commits = db.longestWait, db.commits
	for _, at := range db.acknowledged {
		longestWait = max(longestWait, time.Since(at))
	}
	db.longestWait, db.commits = 0, 0
	return longestWait, commits
}

// receive has a peer send s new carts for the duration d, at a rate per second.
func (db *timedStore) receive(t *testing.T, s *Service, rate int, d time.Duration) {
	first := payload(newPeerCart(t, time.Now(), 0).deltas[0])
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(time.Second / time.Duration(rate)) {
		id := rules.NewID()
		db.mu.Lock()
		db.acknowledged[id] = time.Now()
		db.mu.Unlock()
		deliver(t, s, id, first)
	}
}

// createInDatabase creates a cart with the database's durability, and returns how long that took.
func createInDatabase(t *testing.T, s *Service) time.Duration {
	began := time.Now()
	if _, _, _, err := s.Create(t.Context(), Access{}, "EUR", nil, store.Database); err != nil {
		t.Errorf("Create: %v", err)
	}
	return time.Since(began)
}

// keepCommitting creates one cart after another with the database's durability. stop returns the longest wait.
func keepCommitting(t *testing.T, s *Service) (stop func() time.Duration) {
	running, cancel := context.WithCancel(t.Context())
	longest := make(chan time.Duration)
	go func() {
		var d time.Duration
		for running.Err() == nil {
			d = max(d, createInDatabase(t, s))
		}
		longest <- d
	}()
	return func() time.Duration {
		cancel()
		return <-longest
	}
}

const rowTime = 100 * time.Microsecond

func TestWritesAreSavedInRounds(t *testing.T) {
	const seconds = 4
	for _, perCommit := range []time.Duration{2 * time.Millisecond, 20 * time.Millisecond} {
		for _, rate := range []int{20, 300, 1500} {
			t.Run(fmt.Sprintf("%d a second, commits of %v", rate, perCommit), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					db := newTimedStore(perCommit, rowTime)
					s := start(t, sharedOptions(db, newFakeReplicator()))

					db.receive(t, s, rate, seconds*time.Second)
					wait, commits := db.take()
					if wait > promisedWindow {
						t.Errorf("a write stayed unsaved for %v, want at most %v", wait, promisedWindow)
					}
					if want := int(seconds * time.Second / roundEvery); commits > want {
						t.Errorf("got %d commits, want at most one for each of the %d rounds", commits, want)
					}
				})
			})
		}
	}
}

// Writes that wait for the database keep the committer busy all the time, but neither delay the rounds much nor wait for a whole one.
func TestUrgentCommitsAndRoundsShareTheStore(t *testing.T) {
	const rate = 1500
	wholeRound := rate * rowTime / (time.Second / roundEvery)
	for perCommit, maxUrgentWait := range map[time.Duration]time.Duration{
		time.Millisecond:      wholeRound / 4,
		20 * time.Millisecond: 2*20*time.Millisecond + wholeRound,
	} {
		t.Run(fmt.Sprint("commits of ", perCommit), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				db := newTimedStore(perCommit, rowTime)
				o := sharedOptions(db, nil)
				o.Replicator = &promptPeers{fakeReplicator: newFakeReplicator()}
				s := start(t, o)

				stop := keepCommitting(t, s)
				db.receive(t, s, rate, 2*time.Second)
				if wait := stop(); wait > maxUrgentWait {
					t.Errorf("an urgent write waited for %v, want at most %v", wait, maxUrgentWait)
				}
				if wait, _ := db.take(); wait > promisedWindow {
					t.Errorf("a write stayed unsaved for %v, want at most %v", wait, promisedWindow)
				}
				if pause := s.Stats().FlushPause; pause != roundEvery {
					t.Errorf("the pause is %v, want %v", pause, roundEvery)
				}
			})
		})
	}
}

// Writes that wait for the database now and then take the other carts along, and so never wait behind a round.
func TestUrgentWritesTakeTheRoundsAlong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const rate, urgentEvery = 500, 15 * time.Millisecond
		db := newTimedStore(time.Millisecond, rowTime)
		o := sharedOptions(db, nil)
		o.Replicator = &promptPeers{fakeReplicator: newFakeReplicator()}
		s := start(t, o)

		var peers sync.WaitGroup
		peers.Go(func() { db.receive(t, s, rate, 2*time.Second) })
		var longest time.Duration
		writes := 0
		for end := time.Now().Add(2 * time.Second); time.Now().Before(end); synctest.Sleep(urgentEvery) {
			longest = max(longest, createInDatabase(t, s))
			writes++
		}
		peers.Wait()

		if want := time.Millisecond + 12*rowTime; longest > want {
			t.Errorf("an urgent write waited for %v, want at most %v", longest, want)
		}
		if _, commits := db.take(); commits != writes {
			t.Errorf("got %d commits for %d urgent writes", commits, writes)
		}
	})
}

// A write to a cart that waits at the end of a large round does not wait with it.
func TestUrgentWriteLeavesItsRound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const carts = 4000
		db, peers := newTimedStore(time.Millisecond, rowTime), newFakeReplicator()
		s := start(t, sharedOptions(db, peers))
		db.receive(t, s, 10*carts, time.Second/10)
		last := createUnsaved(t, s, peers)
		s.table.FlushNow()
		synctest.Wait()

		began := time.Now()
		last.request(Request{Steps: stepsOf([]rules.Command{addN("A", 1)}), Durability: store.Database})
		if took, round := time.Since(began), carts*rowTime; took > round/3 {
			t.Errorf("the write took %v, and the whole round takes %v", took, round)
		}
		synctest.Sleep(time.Second)
		wantNothingUnsaved(t, s)
	})
}

func TestWindowGrowsOnlyWhileTheStoreIsSlow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const rate, slowCommit = 100, time.Second
		db := newTimedStore(slowCommit, rowTime)
		s := start(t, sharedOptions(db, newFakeReplicator()))

		db.receive(t, s, rate, 10*time.Second)
		if wait, _ := db.take(); wait > maxPause+2*slowCommit {
			t.Errorf("a write stayed unsaved for %v, which is longer than the pause and two commits", wait)
		}
		if pause := s.Stats().FlushPause; pause < slowCommit {
			t.Errorf("the pause is %v, want at least a commit's %v", pause, slowCommit)
		}

		db.setPerCommit(time.Millisecond)
		db.receive(t, s, rate, 8*time.Second)
		db.take()
		db.receive(t, s, rate, 2*time.Second)
		if wait, _ := db.take(); wait > promisedWindow {
			t.Errorf("after the recovery, a write stayed unsaved for %v, want at most %v", wait, promisedWindow)
		}
		if pause := s.Stats().FlushPause; pause != roundEvery {
			t.Errorf("after the recovery, the pause is %v, want %v", pause, roundEvery)
		}
	})
}

// The first owner always has some change of a busy cart left to save. That must not make the second owner save it too.
func TestSecondOwnerLeavesABusyCartToTheFirst(t *testing.T) {
	for _, resident := range []bool{false, true} {
		t.Run(fmt.Sprint("resident ", resident), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				db, peers := newTimedStore(0, 0), newFakeReplicator()
				peers.rank = 1
				s := start(t, sharedOptions(db, peers))
				x := newPeerCart(t, time.Now(), 30)
				deliver(t, s, x.id, payload(x.deltas[0]))
				if resident {
					x.client(t, s).read()
				}

				for i, d := range x.deltas[1:] {
					deliver(t, s, x.id, payload(d))
					synctest.Sleep(roundEvery / 2)
					s.Mark(9, x.id, watermark{stored: extentOf(x.states[i])}.encode())
				}
				if _, commits := db.take(); commits > 0 {
					t.Errorf("got %d commits, want none", commits)
				}

				synctest.Sleep(time.Second) // the first owner has stopped before the last change
				if _, commits := db.take(); commits != 1 {
					t.Errorf("after the first owner stopped: got %d commits, want 1", commits)
				}
			})
		})
	}
}

// A hedge relies on a database that committed the last round, although the next one has not begun yet.
func TestGapBetweenRoundsIsNoStall(t *testing.T) {
	for gap, wantRequests := range map[time.Duration]int64{giveUpAfter: 0, giveUpAfter + roundEvery: 1} {
		synctest.Test(t, func(t *testing.T) {
			db, peers := newTimedStore(time.Millisecond, 0), newFakeReplicator()
			peers.setRemoteNodes(3)
			s := start(t, sharedOptions(db, peers))
			c := createUnsaved(t, s, peers)
			synctest.Sleep(roundEvery + gap)

			c.do(addN("A", 1)) // no peer acknowledges it
			if got := s.Stats().AskedAbroad; got != wantRequests {
				t.Errorf("%v after a round: got %d requests to other regions, want %d", gap, got, wantRequests)
			}
		})
	}
}

// If the owners and the database hang right after a round, the write still finds a holder.
func TestWriteIsSpreadOnceTheDatabaseTurnsOutToHang(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		s := start(t, sharedOptions(db, peers))
		c := createUnsaved(t, s, peers)
		synctest.Sleep(roundEvery + flushTick)
		_, release := db.blockCommits()
		defer release()

		add := c.begin("", addN("A", 1))
		synctest.Sleep(hedgeAfter + giveUpAfter + flushTick)
		spread := peers.spreads()
		if len(spread) != 1 {
			t.Fatalf("got %d spread payloads, want 1", len(spread))
		}
		spread[0].held(7)
		wantResponse(t, add, "A=3")
	})
}

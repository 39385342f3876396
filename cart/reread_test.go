package cart

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/internal/source"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// unreadCarts is a node whose database is down, and that has loaded carts from its peers.
type unreadCarts struct {
	*Service
	t     *testing.T
	db    *fakeStore
	carts []peerCart

	mu      sync.Mutex
	atPeers map[rules.ID]*crdt.State
	fetches int
}

// loadDuringOutage gives the peers the first change of each cart, and the database all three.
func loadDuringOutage(t *testing.T, count int) *unreadCarts {
	peers := newFakeReplicator()
	u := &unreadCarts{t: t, db: newFakeStore(), atPeers: make(map[rules.ID]*crdt.State)}
	peers.fetch = u.fetch
	u.Service = start(t, sharedOptions(u.db, peers))
	synctest.Wait()

	u.db.setUnreachable(true)
	u.db.hookLoad(func(context.Context, rules.ID) error { return store.ErrUnavailable })
	synctest.Sleep(2 * probeEvery)

	for range count {
		x := newPeerCart(t, time.Now(), 3)
		u.carts = append(u.carts, x)
		u.db.put(x.id, x.states[3])
		u.peersHave(x, 1)
		x.client(t, u.Service).want("A=1")
	}
	return u
}

func (u *unreadCarts) fetch(id rules.ID) ([][]byte, bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.fetches++
	return [][]byte{whole(u.atPeers[id])}, true
}

func (u *unreadCarts) peersHave(x peerCart, changes int) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.atPeers[x.id] = x.states[changes]
}

func (u *unreadCarts) fetchCount() int {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.fetches
}

// requests returns how often the node has asked the peers or the database for a cart.
func (u *unreadCarts) requests() int { return u.fetchCount() + u.db.allLoads() }

// outlastUse waits until no cart counts as in use.
func (u *unreadCarts) outlastUse() { synctest.Sleep((idleTicks + 2) * tick) }

// wantAllRead checks, without using the carts, that each has its stored state and can be evicted.
func (u *unreadCarts) wantAllRead() {
	u.t.Helper()
	for _, x := range u.carts {
		if cart := inspect(u.Service, x.id); linesOf(cart.Durable) != "A=3" || !cart.Clean {
			u.t.Fatalf("got %s with clean = %v, want A=3 and clean", linesOf(cart.Durable), cart.Clean)
		}
	}
}

func TestOutageLeavesUnusedCartsAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		u := loadDuringOutage(t, 20)
		u.outlastUse()

		before := u.requests()
		synctest.Sleep(time.Minute)
		if got := u.requests() - before; got != 0 {
			t.Errorf("the node asked for carts %d times in a minute without requests, want 0", got)
		}

		u.db.setUnreachable(false)
		u.db.hookLoad(nil)
		before = u.fetchCount()
		synctest.Sleep(idleTicks*tick + probeEvery)
		u.wantAllRead()
		if got := u.fetchCount() - before; got != 0 {
			t.Errorf("the node fetched %d carts from its peers after the outage, want 0", got)
		}
	})
}

func TestCartsInUseCatchUpDuringOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		u := loadDuringOutage(t, 2)
		read, followed := u.carts[0], u.carts[1]
		stream := followed.client(t, u.Service).follow(t, "A=1")
		u.outlastUse()

		u.peersHave(read, 2)
		u.peersHave(followed, 2)
		read.client(t, u.Service).read()
		synctest.Sleep((idleTicks + 1) * tick)

		read.client(t, u.Service).want("A=2")
		stream.want("A=2")
	})
}

// The database is slow after its return. Further reads would only wait, and delay those of the shoppers.
func TestRereadsAfterOutageArePaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const (
			batches  = 20 // so that Tidy finds more than one batch in each tick
			loadTime = slowAfter / 2
		)
		u := loadDuringOutage(t, batches*source.RefreshBatch)
		u.outlastUse()

		var mu sync.Mutex
		var running, peak int
		var first, last time.Time
		u.db.hookLoad(func(context.Context, rules.ID) error {
			mu.Lock()
			running++
			peak = max(peak, running)
			if first.IsZero() {
				first = time.Now()
			}
			mu.Unlock()

			time.Sleep(loadTime)

			mu.Lock()
			defer mu.Unlock()
			running--
			last = time.Now()
			return nil
		})
		u.stored(1) // so that repair finds no difference, and starts no refresh of its own
		u.db.setUnreachable(false)
		synctest.Sleep(idleTicks * tick)

		mu.Lock()
		defer mu.Unlock()
		if peak != source.RefreshBatch {
			t.Errorf("got up to %d reads at a time, want %d", peak, source.RefreshBatch)
		}
		if got, want := last.Sub(first), (2*batches-1)*loadTime; got != want {
			t.Errorf("the reads took %v, want %v with a pause after each batch", got, want)
		}
		for _, x := range u.carts {
			if !inspect(u.Service, x.id).Clean {
				t.Fatal("a cart cannot be evicted after the outage")
			}
		}
	})
}

// stored sets how many changes of each cart the database has.
func (u *unreadCarts) stored(changes int) {
	for _, x := range u.carts {
		u.db.rollBack(x.id, x.states[changes])
	}
}

// The probe keeps failing if the change log is unreadable, although the database serves carts again.
func TestRereadsResumeAfterASuccessfulLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		u := loadDuringOutage(t, 4*source.RefreshBatch)
		u.outlastUse()

		u.db.hookLoad(nil)
		other := newPeerCart(t, time.Now(), 1)
		u.db.put(other.id, other.states[1])
		u.peersHave(other, 1)
		other.client(t, u.Service).want("A=1")

		synctest.Sleep(2 * tick)
		u.wantAllRead()
	})
}

// The probe succeeds if only the table of carts is locked.
func TestFailingRereadsSlowDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		u := loadDuringOutage(t, source.RefreshBatch)
		u.stored(1)
		u.outlastUse()
		u.db.setUnreachable(false)

		const seconds = 20
		before := u.requests()
		synctest.Sleep(seconds * time.Second)
		if got, limit := u.requests()-before, seconds/idleTicks*len(u.carts); got == 0 || got > limit {
			t.Errorf("the node asked for carts %d times in %d s, want 1 to %d", got, seconds, limit)
		}
	})
}

func TestFailingBatchesOfRereadsAreASecondApart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		u := loadDuringOutage(t, 40*source.RefreshBatch)
		u.stored(1)
		u.outlastUse()
		u.db.setUnreachable(false)

		const seconds = 20
		before := u.requests()
		synctest.Sleep(seconds * time.Second)
		if got, limit := u.requests()-before, (seconds+1)*source.RefreshBatch; got == 0 || got > limit {
			t.Errorf("the node asked for carts %d times in %d s, want 1 to %d", got, seconds, limit)
		}
	})
}

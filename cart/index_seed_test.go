package cart

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// slowDiskStore is a database that takes time for each row of Versions, and has a statement timeout.
type slowDiskStore struct {
	rollbackStore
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
	db := &slowDiskStore{rollbackStore: rollbackStore{fakeStore: newFakeStore()}}
	db.incarnation.Store(1)
	state := newPeerCart(t, time.Now(), 1).states[1]
	for range maxVersionPage + 100 {
		db.put(rules.NewID(), state)
	}
	s := start(t, sharedOptions(db, newFakeReplicator()))
	time.Sleep(probeEvery)
	return s, db
}

func TestTimeoutsShrinkThePagesOfVersions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, db := startOnSlowDisk(t)
		db.perRow.Store(int64(3 * time.Millisecond))
		db.incarnation.Add(1)
		time.Sleep(30 * time.Second)
		if s.Stats().Recovering {
			t.Fatalf("still recovering after %d timeouts", db.timeouts.Load())
		}
		timeouts := db.timeouts.Load()
		time.Sleep(2 * scanEvery)
		if more := db.timeouts.Load() - timeouts; more > 0 {
			t.Errorf("later scans had %d timeouts", more)
		}
		db.perRow.Store(0)
		time.Sleep(3 * scanEvery)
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
		db.incarnation.Add(1)
		time.Sleep(20 * time.Second)
		pages := db.pages.Load()
		time.Sleep(scanEvery / 2)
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
			time.Sleep(probeEvery)
		}
		db.every.Store(0)
		db.rollBack(x.id, nil)
		db.incarnation.Add(1)
		for began := time.Now(); s.Stats().Recovering && time.Since(began) < 10*time.Second; {
			time.Sleep(flushTick)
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
		time.Sleep(10 * time.Second)
		db.perRow.Store(int64(10 * time.Millisecond)) // 42 s for a scan
		db.incarnation.Add(1)
		db.setUnreachable(false)
		time.Sleep(50 * time.Second)
		if s.Stats().Recovering {
			t.Error("still recovering after the time for one scan")
		}
	})
}

func TestStoredErasuresOnASlowDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, db := startOnSlowDisk(t)
		want := rules.ID{0xff, 0xff}
		db.put(want, &crdt.State{Erased: true})
		db.perRow.Store(int64(5 * time.Millisecond))
		var found []rules.ID
		for after, failures := (rules.ID{}), 0; failures < 10; {
			erased, next, err := s.StoredErasures(t.Context(), after)
			if err != nil {
				failures++
				continue
			}
			if found, after = append(found, erased...), next; next == (rules.ID{}) {
				break
			}
		}
		if len(found) != 1 || found[0] != want {
			t.Errorf("found %v, want %v", found, want)
		}
	})
}

package cart

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
)

// monitoredStore is a store whose own check the test controls. It counts the probes.
type monitoredStore struct {
	*fakeStore
	responsive atomic.Bool
	probes     atomic.Int64
}

func (m *monitoredStore) Responsive() bool { return m.responsive.Load() }

func (m *monitoredStore) Versions(ctx context.Context, after, last rules.ID, limit int) ([]store.StoredVersion, error) {
	if after == rules.LastID {
		m.probes.Add(1)
	}
	return m.fakeStore.Versions(ctx, after, last, limit)
}

func TestMonitoredStoreIsProbedOnlyIfUnresponsive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := &monitoredStore{fakeStore: newFakeStore()}
		db.responsive.Store(true)
		o := sharedOptions(db, newFakeReplicator())
		s := start(t, o)
		synctest.Sleep(10*probeEvery + time.Millisecond)
		if n := db.probes.Load(); n != 0 {
			t.Errorf("%d probes of a responsive store", n)
		}

		begin := time.Now()
		go func() {
			time.Sleep(time.Millisecond)
			db.Server.Store(2)
		}()
		if !s.env.Store.AwaitProbe(nil) || time.Since(begin) > probeEvery/incarnationChecks {
			t.Errorf("a new incarnation was noticed after %v", time.Since(begin))
		}

		db.responsive.Store(false)
		synctest.Sleep(10 * probeEvery)
		if n := db.probes.Load(); n != 10 {
			t.Errorf("%d probes of an unresponsive store in 10 intervals", n)
		}
	})
}

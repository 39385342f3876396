package cart

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/internal/testutil"
)

// clockStore is a store.Timekeeper that has the correct time.
type clockStore struct{ *fakeStore }

func (clockStore) Time(context.Context) (time.Time, error) { return time.Now(), nil }

// A node whose clock is weeks ahead purges nothing at startup, or while another clock contradicts it. Without other
// clocks, only the delay for large purges protects the carts.
func TestAWrongClockPurgesNothing(t *testing.T) {
	testutil.SkipUnlessLong(t)
	for name, test := range map[string]struct {
		store    func(*fakeStore) store.Store
		peers    func(*fakeReplicator)
		lasts    time.Duration // until the clock is corrected
		survives bool
	}{
		"corrected within the hour":   {func(f *fakeStore) store.Store { return f }, nil, 10 * time.Minute, true},
		"the database has a clock":    {func(f *fakeStore) store.Store { return clockStore{f} }, nil, purgeTicks * tick * 3 / 2, true},
		"other nodes outvote it":      {func(f *fakeStore) store.Store { return f }, func(f *fakeReplicator) { f.skew = func() (time.Duration, bool) { return -time.Hour, true } }, purgeTicks * tick * 3 / 2, true},
		"corrected during the delay":  {func(f *fakeStore) store.Store { return f }, nil, largePurgeDelay / 2, true},
		"store without ExpiryCounter": {func(f *fakeStore) store.Store { return struct{ store.Store }{f} }, nil, largePurgeDelay / 2, false},
		"corrected after the delay":   {func(f *fakeStore) store.Store { return f }, nil, largePurgeDelay + 3*time.Hour, false},
	} {
		t.Run(name, func(t *testing.T) {
			if testutil.Race && test.lasts >= largePurgeDelay/2 {
				t.Skip("takes minutes under the race detector, which sees the same rounds in TestLargePurgeWithDailyRestarts")
			}
			synctest.Test(t, func(t *testing.T) {
				db := newFakeStore()
				c := create(t, start(t, Options{Store: db}), addN("A", 1))
				var clock offsetClock
				clock.set(rules.TimeToLive + rules.TimeToPurge + 24*time.Hour)
				o := Options{Store: test.store(db), Now: clock.Now}
				if test.peers != nil {
					peers := newFakeReplicator()
					test.peers(peers)
					o.Replicator, o.Shared = peers, true
				}
				start(t, o)
				time.Sleep(test.lasts)
				clock.set(0)
				time.Sleep(purgeTicks * tick)
				synctest.Wait()
				if survived := db.state(c.id) != nil; survived != test.survives {
					t.Errorf("got survived = %v, want the opposite", survived)
				}
			})
		})
	}
}

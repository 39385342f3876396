package node

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"cartd/gossip/replication"
)

// fakeDatabaseClock is a database clock that can run ahead or hang.
type fakeDatabaseClock struct {
	ahead atomic.Int64
	hangs atomic.Bool
}

func (c *fakeDatabaseClock) Time(ctx context.Context) (time.Time, error) {
	if c.hangs.Load() {
		<-ctx.Done()
		return time.Time{}, ctx.Err()
	}
	return time.Now().Add(time.Duration(c.ahead.Load())), nil
}

func TestDatabaseTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		core := replication.NewCore(replication.CoreOptions{
			Self: replication.Member{Start: 1}, Replicas: 3, Tolerate: 1, Now: time.Now,
			Spawn: func(uint64, func(context.Context)) {}, Wake: func(uint64) {},
		})
		db := new(fakeDatabaseClock)
		db.ahead.Store(int64(48 * time.Hour))
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan struct{})
		go func() {
			defer close(done)
			reportDatabaseTime(ctx, db, core)
		}()
		expect := func(when string, want time.Duration, wantBad bool) {
			t.Helper()
			synctest.Wait()
			if offset, bad := core.ClockSkew(); offset != want || bad != wantBad {
				t.Errorf("%s: got %v %t, want %v %t", when, offset, bad, want, wantBad)
			}
		}
		expect("at startup", 48*time.Hour, true)
		db.ahead.Store(int64(time.Second))
		synctest.Sleep(clockEvery)
		expect("after the clock is corrected", time.Second, false)
		db.hangs.Store(true)
		synctest.Sleep(time.Minute)
		expect("while the database hangs", time.Second, false)
		synctest.Sleep(2 * time.Hour)
		expect("after a long hang", 0, false)
		db.hangs.Store(false)
		synctest.Sleep(clockEvery + clockTimeout)
		expect("after the database recovers", time.Second, false)
		cancel()
		<-done
	})
}

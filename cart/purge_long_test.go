package cart

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"cartd/crdt"
)

// slowPurgeStore deletes at most 1,000 carts per call, and then blocks until the purge times out.
type slowPurgeStore struct {
	*fakeStore
	carts, expired int
}

func (s *slowPurgeStore) Expired(context.Context, crdt.Timestamp) (expired, all int, err error) {
	return s.expired, s.carts, nil
}

func (s *slowPurgeStore) Purge(ctx context.Context, _ crdt.Timestamp) (int, error) {
	n := min(s.expired, 1000)
	s.expired -= n
	s.carts -= n
	if s.expired == 0 {
		return n, nil
	}
	<-ctx.Done()
	return n, ctx.Err()
}

// A purge that needs several rounds continues every hour, instead of waiting a day each time.
func TestLongPurgeContinuesHourly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := &slowPurgeStore{fakeStore: newFakeStore(), carts: 20_000, expired: 10_000}
		// The rounds are called directly, because a day of the janitor's ticks takes minutes under the race detector.
		var passed atomic.Int64
		began := time.Now()
		elapsed := func() time.Duration { return time.Duration(passed.Load()) }
		s := New(Options{Store: db, Elapsed: elapsed, Now: func() time.Time { return began.Add(elapsed()) }})
		for range (largePurgeDelay + 12*time.Hour) / time.Hour {
			passed.Add(int64(time.Hour))
			s.purger.purge()
		}
		if err := s.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
		if db.expired > 0 {
			t.Errorf("%d expired carts are left", db.expired)
		}
	})
}

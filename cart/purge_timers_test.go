package cart

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

const day = 24 * time.Hour

// timerStore is a store without a clock of its own that lists carts and keeps the purge's timers.
type timerStore struct {
	*fakeStore
	timers   atomic.Value // []byte
	keepsAll bool         // no cart is purged or counted as expired
}

func (f *timerStore) Expired(ctx context.Context, before crdt.Timestamp) (expired, all int, err error) {
	if f.keepsAll {
		before = 0
	}
	return f.fakeStore.Expired(ctx, before)
}

func (f *timerStore) Purge(ctx context.Context, before crdt.Timestamp) (int, error) {
	if f.keepsAll {
		before = 0
	}
	return f.fakeStore.Purge(ctx, before)
}

func (f *timerStore) PurgeTimers(context.Context) ([]byte, error) {
	timers, _ := f.timers.Load().([]byte)
	return timers, nil
}

func (f *timerStore) PutPurgeTimers(_ context.Context, timers []byte) error {
	f.timers.Store(timers)
	return nil
}

func (f *timerStore) List(ctx context.Context, q store.Query) ([]store.Listed, *store.Position, error) {
	carts, _, err := onePageStore{f.fakeStore}.List(ctx, q)
	carts = slices.DeleteFunc(carts, func(c store.Listed) bool {
		at := c.State.Lifetime.Updated.Time()
		return !at.After(q.UpdatedAfter) || !at.Before(q.UpdatedBefore)
	})
	slices.SortFunc(carts, func(a, b store.Listed) int { return a.Position().Compare(b.Position()) })
	if q.NewestFirst {
		slices.Reverse(carts)
	}
	return carts, nil, err
}

// restarts runs one Service after another on a store. It must be used in a synctest bubble.
type restarts struct {
	t     *testing.T
	store *timerStore
	clock offsetClock
}

func newRestarts(t *testing.T) *restarts {
	return &restarts{t: t, store: &timerStore{fakeStore: newFakeStore()}}
}

// add stores n carts that were last written age ago, and returns one of them.
func (r *restarts) add(n int, age time.Duration) (id rules.ID) {
	for range n {
		c := newPeerCart(r.t, time.Now().Add(-age), 1)
		r.store.put(c.id, c.states[1])
		id = c.id
	}
	return id
}

// run starts a Service, calls during, and closes the Service.
func (r *restarts) run(during func(*Service)) {
	s := New(Options{Store: r.store, Now: r.clock.Now, CustomerKey: func() (*rules.CustomerKey, error) { return new(rules.CustomerKey), nil }})
	synctest.Wait()
	during(s)
	if err := s.Close(r.t.Context()); err != nil {
		r.t.Fatal(err)
	}
}

// serve runs a Service for d.
func (r *restarts) serve(d time.Duration) { r.run(func(*Service) { time.Sleep(d) }) }

// serveRounds is like serve for whole hours. It calls the purge directly, because a day of janitor ticks takes seconds
// to simulate.
func (r *restarts) serveRounds(d time.Duration) {
	var passed atomic.Int64
	ahead := time.Duration(r.clock.ahead.Load())
	s := New(Options{
		Store: r.store, Now: r.clock.Now, Elapsed: func() time.Duration { return time.Duration(passed.Load()) },
		CustomerKey: func() (*rules.CustomerKey, error) { return new(rules.CustomerKey), nil },
	})
	synctest.Wait()
	for range d / time.Hour {
		r.clock.set(ahead + time.Duration(passed.Add(int64(time.Hour))))
		s.purger.purge()
	}
	if err := s.Close(r.t.Context()); err != nil {
		r.t.Fatal(err)
	}
}

// jump moves the clock while no Service runs.
func (r *restarts) jump(d time.Duration) { r.clock.ahead.Add(int64(d)) }

func (r *restarts) wantStored(id rules.ID, want bool, when string) {
	r.t.Helper()
	if stored := r.store.state(id) != nil; stored != want {
		r.t.Fatalf("%s: the cart is stored: %t, want %t", when, stored, want)
	}
}

const dueAge = rules.TimeToLive + rules.TimeToPurge + 3*day

func TestPurgeWithShortLivedProcesses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRestarts(t)
		due, live := r.add(1, dueAge), r.add(99, 0)
		r.serve(25 * time.Minute)
		r.jump(5 * time.Hour)
		r.serve(25 * time.Minute)
		r.wantStored(due, true, "after 50 minutes of uptime")
		r.serve(11 * time.Minute)
		r.wantStored(due, false, "after 61 minutes of uptime")
		r.wantStored(live, true, "after the purge")
	})
}

// Nodes that share a store count the same hour once, and their timers survive a crash.
func TestPurgeTimersOfSeveralNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRestarts(t)
		due := r.add(1, dueAge)
		r.add(99, 0)
		r.run(func(*Service) { r.serve(40 * time.Minute) })
		var atCrash any
		r.run(func(*Service) {
			time.Sleep(5*time.Minute + time.Second)
			atCrash = r.store.timers.Load()
		})
		if atCrash != nil {
			r.store.timers.Store(atCrash)
		}
		r.wantStored(due, true, "after 45 minutes")
		r.serve(16 * time.Minute)
		r.wantStored(due, false, "after 61 minutes")
	})
}

func TestLargePurgeWithDailyRestarts(t *testing.T) {
	for _, downtime := range []time.Duration{0, 3 * day} {
		synctest.Test(t, func(t *testing.T) {
			r := newRestarts(t)
			due, dueLater := r.add(20, dueAge), r.add(20, rules.TimeToLive+rules.TimeToPurge-2*day)
			live := r.add(60, 0)
			r.serveRounds(day)
			r.wantStored(due, true, "after a day")
			r.jump(downtime)
			r.serveRounds(2 * time.Hour)
			r.wantStored(due, false, "after 26 hours")
			r.serveRounds(22 * time.Hour)
			r.serveRounds(day)
			r.serveRounds(day)
			r.wantStored(dueLater, false, "after four days")
			r.wantStored(live, true, "after four days")
		})
	}
}

func TestSweepWithDailyRestarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRestarts(t)
		var ids []rules.ID
		for _, c := range []struct {
			customer string
			age      time.Duration
		}{{"ann", rules.CustomerTimeToLive + rules.TimeToSweep + 3*day}, {"bob", 0}} {
			r.clock.set(-c.age)
			id := new(rules.CustomerKey).CartID(c.customer, "EUR", 0)
			r.run(func(s *Service) {
				if _, err := s.Execute(t.Context(), &Request{Cart: id, Access: Access{Customer: c.customer}, Steps: stepsOf([]rules.Command{addN("A", 1)})}); err != nil {
					t.Fatal(err)
				}
			})
			ids = append(ids, id)
		}
		r.store.keepsAll = true
		wantSwept := func(id rules.ID, want bool, when string) {
			t.Helper()
			if _, swept := rules.PurgeTime(r.store.state(id)); swept != want {
				t.Fatalf("%s: swept: %t, want %t", when, swept, want)
			}
		}
		r.serveRounds(day)
		wantSwept(ids[0], false, "after a day")
		r.jump(365 * day)
		r.serveRounds(12 * time.Hour)
		wantSwept(ids[0], true, "after 36 hours")
		wantSwept(ids[1], false, "12 hours after a start with a wrong clock")
	})
}

// Time that earlier processes have waited does not count for a clock that they did not see.
func TestStoredTimersDoNotTrustANewClock(t *testing.T) {
	t.Run("few carts", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			r := newRestarts(t)
			due, live := r.add(1, dueAge), r.add(1, rules.TimeToLive-day)
			r.add(98, 0)
			r.serve(55 * time.Minute)
			r.jump(10 * day)
			r.serve(55 * time.Minute)
			r.wantStored(due, false, "after 110 minutes")
			r.wantStored(live, true, "55 minutes after a start with a wrong clock")
		})
	})
	t.Run("many carts", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			r := newRestarts(t)
			due, live := r.add(20, dueAge), r.add(80, 0)
			r.serveRounds(23 * time.Hour)
			r.jump(365 * day)
			r.serveRounds(day)
			r.wantStored(due, false, "after 47 hours")
			r.wantStored(live, true, "a day after a start with a wrong clock")
		})
	})
	for name, correct := range map[string]func(*restarts){
		"corrected between processes": func(r *restarts) { r.jump(-365 * day); r.serve(time.Second) },
		"corrected in a process":      func(r *restarts) { r.run(func(*Service) { r.jump(-365 * day) }) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newRestarts(t)
				live := r.add(100, 0)
				r.jump(365 * day)
				r.serveRounds(23 * time.Hour)
				correct(r)
				r.jump(365 * day)
				r.serveRounds(23 * time.Hour)
				r.wantStored(live, true, "23 hours after the clock went wrong again")
			})
		})
	}
}

func TestUnreadableTimersStartOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRestarts(t)
		due := r.add(20, dueAge)
		r.store.timers.Store([]byte("{damaged"))
		r.serveRounds(day)
		r.wantStored(due, true, "after a day")
		r.serveRounds(time.Hour)
		r.wantStored(due, false, "after 25 hours")
	})
}

// After the clock is stepped forward, the purge waits only for carts that were stored with the wrong time, and only
// until they are really due.
func TestPurgeAfterAForwardStep(t *testing.T) {
	for name, misdated := range map[string]bool{"no misdated cart": false, "a misdated cart": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newRestarts(t)
				due := r.add(1, dueAge)
				r.add(99, -365*day) // these outlive the test
				var evicted rules.ID
				if misdated {
					evicted = r.add(1, 365*day) // not resident, so renewMisdated misses it
				}
				var passed atomic.Int64
				r.clock.set(-365 * day)
				s := start(t, Options{Store: r.store, Now: r.clock.Now, Elapsed: func() time.Duration { return time.Duration(passed.Load()) }})
				synctest.Wait()
				purgeAt := func(d time.Duration) {
					passed.Store(int64(d))
					r.clock.set(d)
					s.purger.purge()
				}
				r.clock.set(0)
				s.purger.purge() // detects the step
				purgeAt(time.Hour)
				r.wantStored(due, misdated, "an hour after the step")
				purgeAt(rules.TimeToLive + rules.TimeToPurge - time.Hour)
				r.wantStored(evicted, misdated, "just before the misdated cart is due")
				purgeAt(rules.TimeToLive + rules.TimeToPurge + time.Hour)
				r.wantStored(evicted, false, "when the misdated cart is due")
				r.wantStored(due, false, "when the misdated cart is due")
			})
		})
	}
}

package cart

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/crdt"
	"cartd/internal/testutil"
)

// A node whose clock is weeks ahead purges nothing at startup, or while another clock contradicts it. Without other
// clocks, only the delay for large purges protects the carts.
func TestAWrongClockPurgesNothing(t *testing.T) {
	testutil.SkipUnlessLong(t)
	for name, test := range map[string]struct {
		shared   bool
		peers    func(*fakeReplicator)
		lasts    time.Duration // until the clock is corrected
		survives bool
	}{
		"corrected within the hour":  {false, nil, 10 * time.Minute, true},
		"the database has a clock":   {true, nil, purgeTicks * tick * 3 / 2, true},
		"other nodes outvote it":     {false, func(f *fakeReplicator) { f.skew = func() (time.Duration, bool) { return -time.Hour, true } }, purgeTicks * tick * 3 / 2, true},
		"corrected during the delay": {false, nil, largePurgeDelay / 2, true},
		"corrected after the delay":  {false, nil, largePurgeDelay + 3*time.Hour, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				db := newFakeStore()
				var warp timeWarp
				c := create(t, start(t, Options{Store: db, Now: warp.wall(time.Now), Elapsed: warp.elapsed}), addN("A", 1))
				var clock offsetClock
				clock.set(rules.TimeToLive + rules.TimeToPurge + 24*time.Hour)
				o := Options{Store: db, Shared: sharedIf(test.shared, db), Now: warp.wall(clock.Now), Elapsed: warp.elapsed}
				if test.peers != nil {
					peers := newFakeReplicator()
					test.peers(peers)
					o.Replicator = peers
				}
				s := start(t, o)
				warp.sleep(test.lasts, c.s, s)
				clock.set(0)
				warp.sleep(purgeTicks*tick, c.s, s)
				synctest.Wait()
				if survived := db.state(c.id) != nil; survived != test.survives {
					t.Errorf("got survived = %v, want the opposite", survived)
				}
			})
		})
	}
}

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
			s.purge.Round()
		}
		if err := s.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
		if db.expired > 0 {
			t.Errorf("%d expired carts are left", db.expired)
		}
	})
}

const day = 24 * time.Hour

// timerStore is a store whose purge can be turned off.
type timerStore struct {
	*fakeStore
	keepsAll bool // no cart is purged or counted as expired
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

// restarts runs one Service after another on a store. It must be used in a synctest bubble.
type restarts struct {
	t       *testing.T
	store   *timerStore
	clock   offsetClock
	warp    timeWarp
	running []*Service // more than one if calls to run are nested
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
	s := New(Options{
		Store: r.store, Now: r.warp.wall(r.clock.Now), Elapsed: r.warp.elapsed,
		CustomerKey: func() (*rules.CustomerKey, error) { return new(rules.CustomerKey), nil },
	})
	synctest.Wait()
	r.running = append(r.running, s)
	during(s)
	r.running = r.running[:len(r.running)-1]
	if err := s.Close(r.t.Context()); err != nil {
		r.t.Fatal(err)
	}
}

// serve runs a Service for d.
func (r *restarts) serve(d time.Duration) { r.run(func(*Service) { r.warp.sleep(d, r.running...) }) }

// serveRounds is like serve for whole hours. It calls the purge directly, because a day of janitor ticks takes seconds
// to simulate.
func (r *restarts) serveRounds(d time.Duration) {
	var passed atomic.Int64
	ahead := time.Duration(r.clock.ahead.Load())
	s := New(Options{
		Store: r.store, Now: r.warp.wall(r.clock.Now), Elapsed: func() time.Duration { return time.Duration(passed.Load()) },
		CustomerKey: func() (*rules.CustomerKey, error) { return new(rules.CustomerKey), nil },
	})
	synctest.Wait()
	for range d / time.Hour {
		r.clock.set(ahead + time.Duration(passed.Add(int64(time.Hour))))
		s.purge.Round()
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
		var atCrash []byte
		r.run(func(s *Service) {
			r.warp.sleep(5*time.Minute+time.Second, s)
			atCrash = r.store.Backup().Timers
		})
		r.store.Timers = atCrash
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
		r.store.Timers = []byte("{damaged")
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
					s.purge.Round()
				}
				r.clock.set(0)
				s.purge.Round() // detects the step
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

func TestExpiry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, now := newFakeStore(), newClock()
		s := start(t, Options{Store: db, Now: now.Now, Elapsed: now.elapsed})
		c, old, young := create(t, s, addN("A", 1)), create(t, s), create(t, s)
		erased := create(t, s)
		if _, err := s.Erase(t.Context(), &Request{Cart: erased.id, Access: erased.access()}); err != nil {
			t.Fatal(err)
		}
		now.advance(rules.TimeToLive)
		c.want("A=1")
		now.advance(time.Millisecond)
		mine, theirs := c.access(), Access{}
		add := stepsOf([]rules.Command{addN("A", 1)})
		_, err := s.Read(t.Context(), c.id, mine, nil)
		wantReason(t, err, rules.Expired)
		_, err = s.Execute(t.Context(), &Request{Cart: c.id, Access: mine, Steps: add})
		wantReason(t, err, rules.Expired)
		if _, err := s.Read(t.Context(), c.id, theirs, nil); !isNotFound(err) {
			t.Error(err)
		}
		if _, err := s.Execute(t.Context(), &Request{Cart: c.id, Access: theirs, Steps: add}); !isNotFound(err) {
			t.Error(err)
		}
		if _, err := s.Erase(t.Context(), &Request{Cart: c.id, Access: theirs}); !isNotFound(err) {
			t.Error(err)
		}
		if _, err := s.Erase(t.Context(), &Request{Cart: young.id, Access: young.access()}); err != nil {
			t.Errorf("erasing an expired cart with its token: %v", err)
		}

		now.advance(rules.TimeToPurge)
		for _, a := range []Access{mine, theirs, {Trusted: true}} {
			if _, err := s.Read(t.Context(), c.id, a, nil); !isNotFound(err) {
				t.Error(err)
			}
			if _, err := s.Execute(t.Context(), &Request{Cart: c.id, Access: a, Steps: add}); !isNotFound(err) {
				t.Error(err)
			}
		}
		if db.state(old.id) == nil {
			t.Error("the cart was deleted before the first purge")
		}
		var warp timeWarp
		warp.sleep(purgeTicks*tick+2*tick, s)
		if db.state(old.id) == nil {
			t.Error("a large purge was not delayed")
		}
		now.advance(largePurgeDelay)
		warp.sleep(purgeTicks*tick, s)
		if db.state(c.id) != nil || db.state(old.id) != nil {
			t.Error("the carts were not purged after the delay")
		}
		if db.state(erased.id) == nil || db.state(young.id) == nil {
			t.Error("a tombstone was purged")
		}
	})
}

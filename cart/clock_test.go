package cart

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
)

// Timers and deadlines are not affected by steps of the wall clock.
func TestTimersIgnoreClockSteps(t *testing.T) {
	for name, step := range map[string]time.Duration{"no step": 0, "an hour back": -time.Hour, "an hour ahead": time.Hour} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var clock offsetClock
				db, peers := newFakeStore(), newFakeReplicator()
				o := sharedOptions(db, peers)
				o.Now = clock.Now
				s := start(t, o)
				c := create(t, s)
				c.begin("", addN("A", 1)) // still pending when the clock is stepped
				clock.set(step)
				synctest.Sleep(time.Second)
				ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
				defer cancel()
				if _, err := c.tryContext(ctx, Request{Steps: stepsOf([]rules.Command{addN("A", 1)})}); err != nil {
					t.Error("the write failed although the database is available:", err)
				}
				busy := create(t, s)
				for i := range 300 {
					w := busy.begin("", setN("B", int64(i+1)))
					peers.acknowledge(len(peers.sent) - 1)
					<-w
				}
				synctest.Sleep(10 * time.Second)
				if n := s.table.Inspect().Escalating(); n > 0 {
					t.Errorf("the flusher still watches %d changes that became safe long ago", n)
				}
				if stored := linesOf(db.state(busy.id)); stored != "B=300" {
					t.Errorf("the store has %q, want B=300", stored)
				}
				if stats := s.Stats(); stats.Unsaved > 0 || stats.OldestUnsaved > 0 {
					t.Errorf("%d carts are unsaved, the oldest for %v", stats.Unsaved, stats.OldestUnsaved)
				}
			})
		})
	}
}

// While other nodes outvote a node's clock, that node creates no events and does not treat live carts as expired.
func TestOutvotedClockRejectsWrites(t *testing.T) {
	for name, ahead := range map[string]time.Duration{"an hour ahead": time.Hour, "weeks ahead": 5 * rules.TimeToLive, "weeks behind": -5 * rules.TimeToLive} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				db, peers := newFakeStore(), newFakeReplicator()
				c := create(t, start(t, sharedOptions(db, newFakeReplicator())), addN("A", 1))
				var clock offsetClock
				clock.set(ahead)
				o := sharedOptions(db, peers)
				o.Now, peers.skew = clock.Now, clock.skew
				s := start(t, o)
				d := c.at(s)
				wantRejected := func(err error) {
					t.Helper()
					wantReason(t, err, rules.NotDurable)
					if err != nil && !strings.Contains(err.Error(), "nothing was changed") {
						t.Error(err)
					}
				}
				d.want("A=1")
				_, err := d.try(Request{Steps: stepsOf([]rules.Command{addN("A", 1)})})
				wantRejected(err)
				_, _, _, err = s.Create(t.Context(), Access{}, "EUR", nil, store.Default)
				wantRejected(err)
				d.want("A=1")
				clock.set(0)
				d.do(addN("A", 1))
				clock.set(ahead) // a write immediately after another step is rejected too
				_, err = d.try(Request{Steps: stepsOf([]rules.Command{addN("A", 1)})})
				wantRejected(err)
				clock.set(0)
				d.want("A=2")
			})
		})
	}
}

// A cart that was written while the clock was ahead replicates normally after the clock is corrected.
func TestWritesAfterClockWasAhead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var clock offsetClock
		db, peers := newFakeStore(), newFakeReplicator()
		o := sharedOptions(db, peers)
		o.Now = clock.Now
		s, other := start(t, o), start(t, sharedOptions(db, newFakeReplicator()))
		c := create(t, s)
		for _, ahead := range []time.Duration{time.Hour, rules.TimeToLive - time.Hour} {
			clock.set(ahead)
			c.do(addN("A", 1)) // the skew is not detected yet, so the write is committed
			clock.set(0)
			c.do(addN("A", 1))
			last := peers.sent[len(peers.sent)-1]
			if held, _ := other.Deliver(1, last.id, last.delta); !held {
				t.Errorf("a peer rejected a write made after the correction: %+v", other.Stats().Refused)
			}
		}
		c.at(other).want("A=4")
	})
}

// A machine without a clock battery starts weeks behind, and reaches a time server later. The carts that it created
// meanwhile survive the correction and get their full lifetime.
func TestCartsAreRenewedAfterClockWasBehind(t *testing.T) {
	for name, steps := range map[string][]time.Duration{
		"once":                      {0},
		"in two steps":              {-50 * 24 * time.Hour, 0},
		"forward, back and forward": {0, -60 * 24 * time.Hour, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				db := newFakeStore()
				var clock offsetClock
				clock.set(-60 * 24 * time.Hour)
				s := start(t, Options{Store: db, Now: clock.Now})
				var carts []*client
				for _, step := range steps {
					synctest.Sleep(2 * time.Second)
					carts = append(carts, create(t, s, addN("A", 1)))
					clock.set(step)
					for _, c := range carts {
						c.want("A=1")
					}
				}
				synctest.Sleep(2 * tick)
				for _, c := range carts {
					c.want("A=1")
					if left := time.Until(db.state(c.id).Lifetime.Expires.Time()); left < rules.TimeToLive-time.Minute {
						t.Errorf("the stored cart expires in %v, want its full lifetime", left)
					}
				}
			})
		})
	}
}

// If two nodes' clocks disagree, the one that keeps serving may be wrong. Its clock alone must therefore expire no
// cart.
func TestTiedClockVoteExpiresNoCart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		c := create(t, start(t, Options{Store: db}), addN("A", 1))
		var clock offsetClock
		clock.set(5 * rules.TimeToLive)
		o := sharedOptions(db, peers)
		o.Now = clock.Now
		peers.skew = func() (time.Duration, bool) {
			ahead, _ := clock.skew()
			return ahead, false
		}
		c = c.at(start(t, o))
		c.want("A=1")
		c.do(addN("A", 1))
		c.want("A=2")
	})
}

// A majority can be wrong too, as when its nodes share a host. Its clocks alone must expire no cart.
func TestMajorityAheadExpiresNoCart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var outvoted atomic.Bool
		peers := newFakeReplicator()
		peers.skew = func() (time.Duration, bool) {
			if outvoted.Load() {
				return 2 * rules.TimeToLive, true
			}
			return 0, false
		}
		db, x := newFakeStore(), newPeerCart(t, time.Now(), 1)
		s := start(t, sharedOptions(db, peers))
		deliver(t, s, x.id, whole(x.states[1]))
		outvoted.Store(true)
		synctest.Sleep(5 * time.Second)
		if _, err := s.Read(t.Context(), x.id, Access{Trusted: true}, nil); err != nil {
			t.Error(err)
		}
	})
}

// A cart keeps its idempotency keys if the clock jumps ahead by days and is then corrected.
func TestClockJumpKeepsIdempotencyKeys(t *testing.T) {
	now := newClock()
	c := create(t, start(t, Options{Now: now.Now}), addN("B", 1))
	c.keyed("k", addN("A", 1))
	c.do(remove("A"))
	now.advance(72 * time.Hour)
	c.do(addN("B", 1))
	wantReplayed(t, c.keyed("k", addN("A", 1)), true)
	now.advance(-72 * time.Hour)
	c.do(addN("B", 1))
	wantReplayed(t, c.keyed("k", addN("A", 1)), true)
	c.want("B=3")
}

// A cart keeps the idempotency keys of writes made while the clock was days behind, even if it has earlier writes.
func TestSlowClockKeepsIdempotencyKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		c := create(t, start(t, Options{Store: db}), addN("B", 1))
		var clock offsetClock
		clock.set(-60 * 24 * time.Hour)
		c = c.at(start(t, Options{Store: db, Now: clock.Now}))
		c.keyed("k", addN("A", 1))
		c.do(remove("A"))
		clock.set(0)
		c.do(addN("B", 1))
		wantReplayed(t, c.keyed("k", addN("A", 1)), true)
		c.want("B=2")
	})
}

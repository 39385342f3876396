package cart

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/crdt"
)

// testFollower adds assertions to a Follower.
type testFollower struct {
	t *testing.T
	f *Follower
}

// follow starts following c's cart, and checks the lines of the first state.
func (c *client) follow(t *testing.T, lines string) testFollower {
	t.Helper()
	f, state, err := c.s.Follow(t.Context(), c.id, c.access(), nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(f.Close)
	if got := linesOf(state); got != lines {
		t.Errorf("the first state is %s, want %s", got, lines)
	}
	return testFollower{t, f}
}

// next waits up to a second for the next state.
func (f testFollower) next() (*crdt.State, error) {
	ctx, cancel := context.WithTimeout(f.t.Context(), time.Second)
	defer cancel()
	return f.f.Next(ctx)
}

// want checks that the next state has these lines, and arrives immediately.
func (f testFollower) want(lines string) {
	f.t.Helper()
	began := time.Now()
	state, err := f.next()
	if err != nil || state == nil {
		f.t.Fatalf("got %v, %v; want %s", state, err, lines)
	}
	if got := linesOf(state); got != lines || time.Since(began) > 0 {
		f.t.Errorf("got %s after %v, want %s immediately", got, time.Since(began), lines)
	}
}

// wantNothing checks that no state or error arrives within a second.
func (f testFollower) wantNothing() {
	f.t.Helper()
	if state, err := f.next(); state != nil || err != nil {
		f.t.Errorf("got %v, %v; want no new state", state, err)
	}
}

// wantEnd checks that the subscription ends with the given reason.
func (f testFollower) wantEnd(reason rules.Reason) {
	f.t.Helper()
	_, err := f.next()
	wantReason(f.t, err, reason)
}

// A follower gets only durable states and skips intermediate ones, until the cart is erased.
func TestFollow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		s := start(t, Options{Store: db})
		c := create(t, s, addN("A", 1))
		f, other := c.follow(t, "A=1"), c.follow(t, "A=1")
		f.wantNothing()
		c.do(addN("A", 1))
		f.want("A=2")
		f.wantNothing()
		c.do(addN("A", 1))
		c.do(addN("B", 1))
		f.want("A=3 B=1")
		other.want("A=3 B=1")
		other.wantNothing()

		entered, release := db.blockCommits()
		go c.do(addN("A", 1))
		<-entered
		f.wantNothing() // the write is not durable yet
		release()
		f.want("A=4 B=1")

		if _, err := s.Erase(t.Context(), &Request{Cart: c.id, Access: c.access()}); err != nil {
			t.Fatal(err)
		}
		f.wantEnd(rules.NotFound)
		_, _, err := s.Follow(t.Context(), c.id, c.access(), nil)
		wantReason(t, err, rules.NotFound)
	})
}

// Expiry ends a subscription, and a write postpones that.
func TestFollowersOfAnExpiredCart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		now := newClock()
		c := create(t, start(t, Options{Now: now.Now, Elapsed: now.elapsed}), addN("A", 1))
		f := c.follow(t, "A=1")
		now.advance(rules.TimeToLive - time.Hour)
		c.do(addN("A", 1))
		f.want("A=2")
		now.advance(rules.TimeToLive - time.Hour)
		f.wantNothing()
		now.advance(2 * time.Hour)
		f.wantEnd(rules.Expired)
	})
}

// A follower does not keep its cart in memory, but is still notified of other nodes' writes.
func TestFollowersKeepNothingInMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		s := start(t, sharedOptions(db, newFakeReplicator()))
		x := newPeerCart(t, time.Now(), 4)
		db.put(x.id, x.states[1])
		f := x.client(t, s).follow(t, "A=1")
		f.wantNothing()
		synctest.Sleep(3 * idleTicks * tick)
		if !isIdle(s, x.id) {
			t.Error("the cart is not idle")
		}
		f.wantNothing()
		if !isIdle(s, x.id) {
			t.Error("a waiting follower woke the cart")
		}
		deliver(t, s, x.id, payload(x.deltas[2]))
		f.want("A=2")

		synctest.Sleep(3 * idleTicks * tick) // until the cart is saved
		if !evictOne(s, x.id) {
			t.Fatal("the cart cannot be evicted")
		}
		f.wantNothing()
		if s.table.Wake(x.id) {
			t.Error("a waiting follower loaded the cart")
		}
		deliver(t, s, x.id, payload(x.deltas[3]))
		f.want("A=3")
	})
}

// A subscription ends as soon as the node loses the cart's slot, because it no longer receives the changes.
func TestFollowersOfALostSlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		s := start(t, sharedOptions(db, newFakeReplicator()))
		x := newPeerCart(t, time.Now(), 3)
		db.put(x.id, x.states[1])
		c := x.client(t, s)
		f := c.follow(t, "A=1")
		s.Keep(allSlots, noSlots)
		f.wantNothing()
		began := time.Now()
		time.AfterFunc(time.Second/2, func() { s.Keep(noSlots, allSlots) })
		f.wantEnd(rules.Unavailable)
		if waited := time.Since(began); waited != time.Second/2 {
			t.Errorf("the subscription ended after %v, want 500ms", waited)
		}
		db.put(x.id, x.states[2])
		synctest.Sleep(3 * tick)
		f = c.follow(t, "A=2") // a non-owner yields only the current state
		f.wantEnd(rules.Unavailable)
	})
}

// A cart's notifier is removed with its last follower.
func TestClosedFollowersAreRemoved(t *testing.T) {
	s := start(t, Options{})
	c := create(t, s)
	followed := func() int { return len(s.table.Watched()) }
	first, _, err := s.Follow(t.Context(), c.id, c.access(), nil)
	if err != nil {
		t.Fatal(err)
	}
	second, _, err := s.Follow(t.Context(), c.id, c.access(), nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := s.Follow(t.Context(), c.id, Access{}, nil); !isNotFound(err) || followed() != 1 {
		t.Errorf("got %v and %d followed carts, want ErrNotFound and 1", err, followed())
	}
	first.Close()
	if followed() != 1 {
		t.Error("the notifier was removed although a follower remains")
	}
	second.Close()
	if followed() != 0 {
		t.Error("the notifier outlived its last follower")
	}
}

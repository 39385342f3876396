package cart

import (
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/crdt"
)

// laggingPeers acknowledge changes immediately, but the slowest of them takes lag to answer a fetch.
type laggingPeers struct {
	*promptPeers
	lag time.Duration
}

func (p laggingPeers) Fetch(_ [16]byte, _ bool, answer func([][]byte, bool)) {
	time.AfterFunc(p.lag, func() { answer(nil, p.lag < time.Second) })
}

func (p laggingPeers) FetchFromHolders(id [16]byte, answer func([][]byte, bool)) {
	const lacking = false
	p.Fetch(id, lacking, answer)
}

// An erasure returns once all peers have it, but waits at most erasureWait for a hung peer. A read afterward gets
// not-found without waiting.
func TestErasureWaitsForPeers(t *testing.T) {
	for _, lag := range []time.Duration{erasureWait / 2, time.Second} {
		synctest.Test(t, func(t *testing.T) {
			o := sharedOptions(newFakeStore(), nil)
			o.Replicator = laggingPeers{&promptPeers{fakeReplicator: newFakeReplicator()}, lag}
			c := create(t, start(t, o))
			seen := rules.ContextOf(c.read().VV)
			began := time.Now()
			if _, err := c.s.Erase(t.Context(), &Request{Cart: c.id, Access: c.access()}); err != nil {
				t.Fatal(err)
			}
			_, err := c.s.Read(t.Context(), c.id, c.access(), seen)
			wantReason(t, err, rules.NotFound)
			if took := time.Since(began); took != min(lag, erasureWait) {
				t.Errorf("erasing and reading took %v with a peer that lags by %v", took, lag)
			}
		})
	}
}

func TestErasureIsVisibleOnceDurable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		c := create(t, start(t, Options{Store: db}), addN("A", 1))
		replay := c.keyed("k", addN("A", 1))
		_, release := db.blockCommits()
		defer release()
		errs := make(chan error, 10)
		for range 2 { // the second call is the retry of a client that timed out
			go func() { _, err := c.s.Erase(t.Context(), &Request{Cart: c.id, Access: c.access()}); errs <- err }()
			synctest.Wait()
		}
		write := c.begin("k", addN("A", 1))
		if _, err := c.s.Execute(t.Context(), &Request{Cart: c.id}); !isNotFound(err) {
			t.Errorf("write without credentials: got %v, want ErrNotFound", err)
		}
		wantPending(t, write)
		if len(errs) > 0 {
			t.Fatalf("Erase returned %v before the commit", <-errs)
		}
		if s := c.read(); linesOf(s) != linesOf(replay.State) {
			t.Error("a reader sees an erasure that is not durable")
		}
		release()
		// Both calls return together, in either order.
		one, two := <-errs, <-errs
		if one != nil {
			one, two = two, one
		}
		if one != nil || !isNotFound(two) {
			t.Errorf("Erase: got %v and %v, want nil and ErrNotFound", one, two)
		}
		if a := <-write; !isNotFound(a.err) {
			t.Errorf("write: got %v, want ErrNotFound", a.err)
		}
	})
}

// A replay that is waiting when the cart is erased does not return the tombstone as its state.
func TestReplayOfAnErasedCart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		c := create(t, start(t, Options{Store: db}))
		_, release := db.blockCommits()
		defer release()
		c.begin("k", addN("A", 1))
		retried := c.begin("k", addN("A", 1))
		erased := make(chan error, 1)
		go func() { _, err := c.s.Erase(t.Context(), &Request{Cart: c.id, Access: c.access()}); erased <- err }()
		synctest.Wait()
		release()
		if err := <-erased; err != nil {
			t.Error(err)
		}
		synctest.Wait()
		// The replay succeeds only if it saw the write become durable before the erasure did.
		if a := <-retried; !isNotFound(a.err) && (a.err != nil || a.result.State.Erased) {
			t.Errorf("got %+v, %v; want ErrNotFound or the state before the erasure", a.result, a.err)
		}
	})
}

// Erase waits for the client's context, and checks its preconditions.
func TestEraseConditions(t *testing.T) {
	s := start(t, Options{})
	c := create(t, s)
	a := author{t, 99, time.Now()}
	ahead := c.contextOf(a.apply(c.read(), addN("A", 1)))
	_, err := s.Erase(t.Context(), &Request{Cart: c.id, Access: c.access(), Context: ahead})
	wantReason(t, err, rules.ContextUnavailable)
	_, err = s.Erase(t.Context(), &Request{Cart: c.id, Access: c.access(), IfAbsent: true})
	wantReason(t, err, rules.PreconditionFailed)
	was := rules.Version(c.read())
	c.do(addN("A", 1))
	_, err = s.Erase(t.Context(), &Request{Cart: c.id, Access: c.access(), IfMatch: []uint64{was}})
	wantReason(t, err, rules.PreconditionFailed)
	c.want("A=1")
}

// A write that an erasure overtakes must leave no trace, not even at a peer that does not have the tombstone yet.
func TestWriteToAnErasedCartIsNotPassedOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		s := start(t, Options{Store: db, Replicator: peers})
		c := createUnsaved(t, s, peers)
		finishWrite := c.holdWriteLockUntilErased("late", addN("B", 1))
		deliver(t, s, c.id, whole(&crdt.State{Erased: true}))
		synctest.Wait()
		before := len(peers.sent)

		finishWrite()
		synctest.Wait()

		if len(peers.sent) != before {
			t.Error("the write was replicated after the erasure")
		}
		if stored := db.state(c.id); !stored.Erased {
			t.Errorf("the store has %s, want a tombstone", dumpOf(stored))
		}
	})
}

package cart

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

func TestPeersStandInForASlowDatabase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		s := start(t, sharedOptions(db, peers))
		synctest.Wait()
		x, cold := newPeerCart(t, time.Now(), 3), newPeerCart(t, time.Now(), 1)
		db.put(x.id, x.states[2])
		db.put(cold.id, cold.states[1])
		db.hookLoad(func(context.Context, rules.ID) error { time.Sleep(time.Second); return nil })
		peers.serveFetch(x.id, x.states[1])
		c := x.client(t, s)
		wantTakes(t, slowAfter, func() { c.want("A=1") })
		wantTakes(t, time.Second, func() { cold.client(t, s).want("A=1") })
		c.want("A=2") // the store's late result has been joined
		if n := db.loadsOf(x.id); n != 1 {
			t.Errorf("got %d loads, want 1", n)
		}
		peers.serveFetch(x.id, x.states[3])
		if _, err := s.Read(t.Context(), x.id, c.access(), c.contextOf(x.states[3])); err != nil {
			t.Errorf("the node did not catch up with a peer's state: %v", err)
		}
	})
}

// A read with a context waits for an unknown cart to arrive. It waits equally long for a cart that the caller may not
// access.
func TestReadWaitsForACartInFlight(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := start(t, sharedOptions(newFakeStore(), newFakeReplicator()))
		x := newPeerCart(t, time.Now(), 1)
		c := x.client(t, s)
		read := func(a Access) error {
			_, err := s.Read(t.Context(), x.id, a, c.contextOf(x.states[1]))
			return err
		}
		wantTakes(t, contextWait, func() { wantReason(t, read(c.access()), rules.ContextUnavailable) })
		time.AfterFunc(20*time.Millisecond, func() { deliver(t, s, x.id, payload(x.deltas[1])) })
		time.AfterFunc(40*time.Millisecond, func() { deliver(t, s, x.id, payload(x.deltas[0])) })
		wantTakes(t, 40*time.Millisecond, func() {
			if err := read(c.access()); err != nil {
				t.Error(err)
			}
		})
		wantTakes(t, contextWait, func() { wantReason(t, read(Access{}), rules.ContextUnavailable) })
	})
}

func TestTokenWithoutContextWaitsToo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := start(t, sharedOptions(newFakeStore(), newFakeReplicator()))
		x := newPeerCart(t, time.Now(), 1)
		guess := func(id rules.ID) {
			if _, err := s.Read(t.Context(), id, Access{Token: new(rules.NewToken())}, nil); !isNotFound(err) {
				t.Error(err)
			}
		}
		wantTakes(t, contextWait, func() { guess(x.id) })
		time.AfterFunc(40*time.Millisecond, func() { deliver(t, s, x.id, whole(x.states[1])) })
		wantTakes(t, 40*time.Millisecond, func() { x.client(t, s).want("A=1") })
		wantTakes(t, contextWait, func() { guess(x.id) })

		var guessers sync.WaitGroup
		for range maxAwaiting {
			guessers.Go(func() { guess(rules.NewID()) })
		}
		synctest.Wait()
		wantTakes(t, 0, func() { guess(rules.NewID()); guess(x.id) })
		guessers.Wait()
	})
}

func TestEmptiedStoreRulesNothingOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		s := start(t, Options{Store: db, Shared: db, Replicator: peers})
		db.Lost.Store(true)
		x := newPeerCart(t, time.Now(), 1)
		x.client(t, s).wantError(rules.Unavailable, addN("A", 1))
		if _, more := s.Recall(x.id); !more {
			t.Error("Recall rules out a cart although the database was emptied")
		}
		if _, known, err := s.Vector(t.Context(), x.id); known || err != nil {
			t.Errorf("Vector: got known %v, %v; want false and nil, so that repair can restore the cart", known, err)
		}
		peers.remoteStates = [][]byte{whole(x.states[1])}
		x.client(t, s).want("A=1")
	})
}

// newerStore treats all carts as written by a later release once newer is set. Newer reports that only after a load.
type newerStore struct {
	*fakeStore
	newer, found atomic.Bool
}

func (o *newerStore) Newer(rules.ID) bool { return o.found.Load() }

func (o *newerStore) Load(ctx context.Context, id rules.ID) (*crdt.State, error) {
	if o.newer.Load() {
		o.found.Store(true)
		return nil, store.ErrNewer
	}
	return o.fakeStore.Load(ctx, id)
}

// A cart that a later release wrote is not served, even if an older copy is available. Peers' changes to it are still
// saved, and it can be evicted.
func TestNewerCart(t *testing.T) {
	for _, olderCopy := range []string{"nowhere", "with a peer", "in memory"} {
		t.Run(olderCopy, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				db, peers := &newerStore{fakeStore: newFakeStore()}, newFakeReplicator()
				x := newPeerCart(t, time.Now(), 2)
				db.put(x.id, x.states[1])
				o := sharedOptions(db, peers)
				s := start(t, o)
				synctest.Wait()
				c := x.client(t, s)
				switch olderCopy {
				case "with a peer":
					peers.serveFetch(x.id, x.states[1])
				case "in memory":
					c.want("A=1")
				}
				db.newer.Store(true)
				for _, seen := range []*rules.Context{c.contextOf(x.states[2]), nil} {
					if _, err := s.Read(t.Context(), x.id, c.access(), seen); !errors.Is(err, store.ErrNewer) {
						t.Errorf("got %v, want %v", err, store.ErrNewer)
					}
				}
				if got := c.errorOf(rules.Unavailable, addN("B", 1)); !errors.Is(got, store.ErrNewer) || !strings.Contains(got.Detail, "newer release") {
					t.Errorf("write: got %v, want ErrNewer", got)
				}
				if _, _, err := s.Vector(t.Context(), x.id); err != nil {
					t.Errorf("the cart blocks repair: %v", err)
				}
				deliver(t, s, x.id, payload(x.deltas[2]))
				synctest.Sleep(30 * time.Second)
				if !extentOf(db.state(x.id)).covers(x.states[2]) {
					t.Error("a peer's change was not saved")
				}
				if s.table.Wake(x.id) && !evictOne(s, x.id) {
					t.Error("the cart cannot be evicted")
				}
			})
		})
	}
}

func TestManyReadersCauseOneLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		c := create(t, start(t, Options{Store: db}), addN("A", 1))
		c = c.at(start(t, Options{Store: db}))
		gate := make(chan struct{})
		db.hookLoad(func(context.Context, rules.ID) error { <-gate; return nil })
		// The first reader gives up during the load. The others still get its result.
		ctx, cancel := context.WithCancel(t.Context())
		first := make(chan error)
		go func() {
			_, err := c.s.Read(ctx, c.id, c.access(), nil)
			first <- err
		}()
		synctest.Wait()
		var readers sync.WaitGroup
		for range 100 {
			readers.Go(func() { c.want("A=1") })
		}
		synctest.Wait()
		cancel()
		if e := errorWithReason(t, <-first, rules.Unavailable); !errors.Is(e, context.Canceled) {
			t.Error(e)
		}
		close(gate)
		readers.Wait()
		if n := db.loadsOf(c.id); n != 1 {
			t.Errorf("got %d loads, want 1", n)
		}
	})
}

func TestLoadErrors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		c := create(t, start(t, Options{Store: db}), addN("A", 1))
		other := create(t, c.s, addN("B", 1))
		s := start(t, Options{Store: db})
		c, other = c.at(s), other.at(s)
		busy := errors.New("busy")
		for _, cause := range []error{busy, fmt.Errorf("snapshot: %w", store.ErrDamaged), fmt.Errorf("snapshot: %w", store.ErrUnavailable)} {
			db.hookLoad(func(_ context.Context, id rules.ID) error {
				if id == c.id {
					return cause
				}
				return nil
			})
			_, err := s.Read(t.Context(), c.id, c.access(), nil)
			if e := errorWithReason(t, err, rules.Unavailable); !errors.Is(e, cause) {
				t.Error(e)
			}
			_, err = c.try(Request{Steps: stepsOf([]rules.Command{addN("A", 1)})})
			wantReason(t, err, rules.Unavailable)
			other.do(addN("B", 1))
		}
		db.hookLoad(nil)
		c.want("A=1")

		// A load has its own timeout.
		s = start(t, Options{Store: db})
		db.hookLoad(func(ctx context.Context, _ rules.ID) error { <-ctx.Done(); return ctx.Err() })
		began := time.Now()
		_, err := s.Read(t.Context(), c.id, c.access(), nil)
		wantReason(t, err, rules.Unavailable)
		if waited := time.Since(began); waited != loadTimeout {
			t.Errorf("waited %v, want loadTimeout", waited)
		}
		db.hookLoad(nil)
		c.at(s).want("A=1")

		// A not-found result is not cached either.
		id := rules.NewID()
		for range 2 {
			if _, err := s.Read(t.Context(), id, Access{Trusted: true}, nil); !isNotFound(err) {
				t.Error(err)
			}
		}
		db.put(id, db.state(c.id))
		if _, err := s.Read(t.Context(), id, Access{Trusted: true}, nil); err != nil {
			t.Error(err)
		}
	})
}

// A request waits at most loadWait, even if the store ignores its context.
func TestLoadWaitIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		c := create(t, start(t, Options{Store: db}), addN("A", 1))
		c = c.at(start(t, Options{Store: db}))
		gate := make(chan struct{})
		db.hookLoad(func(context.Context, rules.ID) error { <-gate; return nil })
		began := time.Now()
		_, err := c.s.Read(t.Context(), c.id, c.access(), nil)
		wantReason(t, err, rules.Unavailable)
		if took := time.Since(began); took != loadWait {
			t.Errorf("the read gave up after %v, want loadWait", took)
		}
		close(gate)
		synctest.Wait()
		c.want("A=1")
	})
}

// A client that sends a context for an unknown cart gets a retryable error instead of ErrNotFound.
func TestUnknownCartsWithContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		s := start(t, sharedOptions(db, peers))
		x := newPeerCart(t, time.Now(), 1)
		c := x.client(t, s)
		_, err := s.Read(t.Context(), x.id, c.access(), c.contextOf(x.states[1]))
		wantReason(t, err, rules.ContextUnavailable)
		if _, err := s.Read(t.Context(), x.id, c.access(), nil); !isNotFound(err) {
			t.Error(err)
		}
		for _, answer := range []struct {
			payload  []byte
			complete bool
		}{{nil, false}, {whole(new(crdt.State)), true}} {
			peers.fetch = func(rules.ID) ([][]byte, bool) {
				if answer.payload == nil {
					return nil, answer.complete
				}
				return [][]byte{answer.payload}, answer.complete
			}
			_, err = s.Read(t.Context(), x.id, c.access(), nil)
			wantReason(t, err, rules.Unavailable)
		}
		peers.fetch = func(rules.ID) ([][]byte, bool) { return [][]byte{whole(x.states[1])}, false }
		c.want("A=1")
	})
}

// A cart that this region's database has lost is fetched from a remote region.
func TestLostCartIsFetchedFromRemoteRegion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		x := newPeerCart(t, time.Now(), 3)
		db.put(x.id, x.states[2])
		s := start(t, sharedOptions(db, peers))
		synctest.Sleep(10 * time.Second) // until the cart is indexed
		db.rollBack(x.id, nil)
		peers.remoteStates = [][]byte{whole(x.states[3])}
		x.client(t, s).want("A=3")
		synctest.Sleep(10 * time.Second)
		if state := db.state(x.id); state == nil || !extentOf(state).covers(x.states[3]) {
			t.Errorf("the store has %v, want the fetched state", state)
		}
	})
}

// If this region has only part of a cart, because its database lost the rest, the cart is fetched from a remote region.
func TestPartialCartIsFetchedFromRemoteRegion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		s := start(t, sharedOptions(db, peers))
		x := newPeerCart(t, time.Now(), 3)
		deliver(t, s, x.id, payload(x.deltas[2]))
		c := x.client(t, s)
		_, err := s.Read(t.Context(), x.id, c.access(), nil)
		wantReason(t, err, rules.Unavailable)
		peers.remoteStates = [][]byte{whole(x.states[3])}
		c.want("A=3")
		synctest.Sleep(10 * time.Second)
		if state := db.state(x.id); state == nil || !extentOf(state).covers(x.states[3]) {
			t.Errorf("the store has %v, want the fetched state", state)
		}
	})
}

package cart

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/internal/commit"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/internal/base/slots"
	"cartd/internal/testutil"
)

// Many clients write to a few carts that do not all fit in memory, while commits sometimes fail and the janitor runs
// constantly. Every acknowledged add must count exactly once. The test runs in a synctest bubble, so that backoff takes
// no real time.
func TestStress(t *testing.T) {
	const (
		workers = 16
		carts   = 6
	)
	rounds := underRace(40, 150)
	seed := testutil.Seed(t)
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		size := create(t, start(t, Options{Store: db}), addN("A", 1)).sizeOf()
		s := start(t, Options{Store: db, Memory: 3 * size})
		var clients []*client
		for range carts {
			clients = append(clients, create(t, s))
		}
		var commits atomic.Int64
		db.hookCommit(func(context.Context, []store.Change) error {
			if commits.Add(1)%40 == 0 {
				return store.ErrUnavailable
			}
			return nil
		})

		// until retries call after transient errors, as a client would.
		until := func(call func() error) {
			for {
				err := call()
				if err == nil {
					return
				}
				again := slices.ContainsFunc(
					[]error{&rules.Error{Reason: rules.NotDurable}, &rules.Error{Reason: rules.ServiceOverCapacity}, context.DeadlineExceeded},
					func(target error) bool { return errors.Is(err, target) })
				if !again {
					t.Errorf("unexpected error: %v", err)
					return
				}
				time.Sleep(50 * time.Millisecond)
			}
		}
		var acknowledged [carts]atomic.Int64
		var last [workers][carts]int64
		var working sync.WaitGroup
		for w := range workers {
			working.Go(func() {
				random := rand.New(rand.NewPCG(seed, uint64(w)))
				var seen [carts]*rules.Context
				mine := fmt.Sprint("W", w)
				var own [carts]int64 // this worker's acknowledged adds
				for i := range rounds {
					n := random.IntN(carts)
					c := clients[n]
					switch action := random.IntN(10); {
					case action < 5:
						key, ctx := fmt.Sprintf("%d-%d", w, i), t.Context()
						until(func() error {
							ctx, cancel := context.WithTimeout(ctx, time.Duration(random.IntN(400))*time.Millisecond)
							defer cancel()
							r, err := c.tryContext(ctx, Request{Key: key, Context: seen[n], Steps: stepsOf([]rules.Command{addN("A", 1)})})
							if err == nil {
								seen[n] = c.contextOf(r.State)
							}
							return err
						})
						own[n]++
						acknowledged[n].Add(1)
					case action < 6:
						q := random.Int64N(50) + 1
						until(func() error {
							_, err := c.try(Request{Steps: stepsOf([]rules.Command{setN(mine, q)})})
							return err
						})
						last[w][n] = q
					case action < 9:
						until(func() error {
							state, err := c.s.Read(t.Context(), c.id, c.access(), seen[n])
							if err == nil {
								if got := quantityOf(state, "A"); got < own[n] {
									t.Errorf("a read shows %d units to a client with %d acknowledged adds", got, own[n])
								}
								if got := quantityOf(state, mine); got != last[w][n] {
									t.Errorf("a read shows %d units to a client that set %d", got, last[w][n])
								}
							}
							return err
						})
					default:
						makeAllIdle(s)
						s.table.Inspect().Trim()
					}
				}
			})
		}
		working.Wait()
		db.hookCommit(nil)
		synctest.Sleep(2 * commit.MaxRetryDelay)
		checkMemory(t, s)
		if s.Stats().Evicted == 0 {
			t.Error("nothing was evicted")
		}
		again := start(t, Options{Store: db})
		for n, c := range clients {
			for _, c := range []*client{c, c.at(again)} {
				state := c.read()
				if got, want := quantityOf(state, "A"), acknowledged[n].Load(); got != want {
					t.Errorf("cart %d has %d units, want %d", n, got, want)
				}
				for w := range workers {
					if got := quantityOf(state, fmt.Sprint("W", w)); got != last[w][n] {
						t.Errorf("cart %d has %d units of worker %d, want %d", n, got, w, last[w][n])
					}
				}
			}
		}
	})
}

// Slots are gained and lost while clients and peers write, commits sometimes fail, and carts are read, evicted and made
// idle. Reads must include all acknowledged changes, and each change must count once in the end.
func TestKeepStress(t *testing.T) {
	for _, shared := range []bool{true, false} {
		t.Run(fmt.Sprint("shared ", shared), func(t *testing.T) {
			seed := testutil.Seed(t)
			synctest.Test(t, func(t *testing.T) { testKeepStress(t, seed, shared) })
		})
	}
}

func testKeepStress(t *testing.T, seed uint64, shared bool) {
	const (
		workers = 12
		carts   = 8
	)
	rounds := underRace(40, 120)
	db := newFakeStore()
	peers := &promptPeers{fakeReplicator: newFakeReplicator()}
	o := Options{Store: db, Shared: sharedIf(shared, db), Replicator: peers, Memory: 40_000}
	s := start(t, o)
	var clients []*client
	var peerCarts []peerCart
	for range carts {
		clients = append(clients, create(t, s))
		peerCarts = append(peerCarts, newPeerCart(t, time.Now(), rounds))
	}
	var commits atomic.Int64
	db.hookCommit(func(context.Context, []store.Change) error {
		if commits.Add(1)%20 == 0 {
			return store.ErrUnavailable
		}
		return nil
	})
	var acknowledged [carts]atomic.Int64
	var held [carts]struct {
		sync.Mutex
		upTo int
	}
	var working sync.WaitGroup
	for w := range workers {
		working.Go(func() {
			random := rand.New(rand.NewPCG(seed, uint64(w)))
			for i := range rounds {
				k := random.IntN(carts)
				c, x := clients[k], peerCarts[k]
				switch action := random.IntN(12); {
				case action < 4:
					key := fmt.Sprintf("%d-%d", w, i)
					for {
						ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
						_, err := c.tryContext(ctx, Request{Key: key, Steps: stepsOf([]rules.Command{addN("A", 1)})})
						cancel()
						if err == nil {
							break
						}
						if !errors.Is(err, &rules.Error{Reason: rules.NotDurable}) && !errors.Is(err, &rules.Error{Reason: rules.ServiceOverCapacity}) {
							t.Errorf("unexpected error: %v", err)
							return
						}
						time.Sleep(20 * time.Millisecond)
					}
					acknowledged[k].Add(1)
				case action < 7:
					h := &held[k]
					h.Lock()
					ok, lacks := s.Deliver(9, x.id, payload(x.deltas[h.upTo]))
					if lacks {
						ok, _ = s.Deliver(9, x.id, whole(x.states[h.upTo]))
					}
					if ok && h.upTo < rounds {
						h.upTo++
					}
					h.Unlock()
				case action < 9:
					before := acknowledged[k].Load()
					if state, err := s.Read(t.Context(), c.id, c.access(), nil); err == nil && quantityOf(state, "A") < before {
						t.Errorf("a read shows %d units after %d acknowledged adds", quantityOf(state, "A"), before)
					}
				case action < 11:
					half := func() [slots.Count / 64]uint64 { return slotsWhere(func(int) bool { return random.IntN(2) == 0 }) }
					peers.keeping.Lock()
					s.Keep(half(), half())
					peers.keeping.Unlock()
				default:
					makeAllIdle(s)
					s.table.Inspect().Trim()
				}
				time.Sleep(time.Duration(random.IntN(300)) * time.Millisecond)
			}
		})
	}
	working.Wait()
	db.hookCommit(nil)
	s.Keep(noSlots, noSlots)
	if err := s.Flush(t.Context()); err != nil {
		t.Error(err)
	}
	synctest.Sleep(20 * time.Second)
	wantNothingLeft(t, s)
	for k := range carts {
		if got, want := quantityOf(db.state(clients[k].id), "A"), acknowledged[k].Load(); got != want {
			t.Errorf("cart %d has %d units, want %d", k, got, want)
		}
		if n := held[k].upTo; n > 0 {
			x := peerCarts[k]
			stored := db.state(x.id)
			if stored == nil || !stored.VV.Descends(x.states[n-1].VV) {
				t.Errorf("the store lacks some of the %d changes held for a peer", n)
			}
		}
	}
	s.Keep(allSlots, noSlots)
	synctest.Wait()
	again := start(t, Options{Store: db, Shared: sharedIf(shared, db), Replicator: newFakeReplicator()})
	synctest.Wait()
	if *s.Digests() != *again.Digests() {
		t.Error("the index differs from the store")
	}
}

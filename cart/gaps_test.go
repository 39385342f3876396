package cart

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/internal/sched"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// withStoredCart runs test on an owner whose local store has the first state of a cart that is not in memory.
func withStoredCart(t *testing.T, test func(*testing.T, *Service, peerCart)) {
	synctest.Test(t, func(t *testing.T) {
		db, x := newFakeStore(), newPeerCart(t, time.Now(), 3)
		db.Carts[x.id] = x.states[0]
		s := start(t, Options{Store: db, Replicator: newFakeReplicator()})
		synctest.Wait()
		test(t, s, x)
	})
}

func TestHandoverIncludesChangeAfterGap(t *testing.T) {
	for name, send := range map[string]func(*Service, [16]byte, []byte) (held, lacks bool){
		"from a peer":   func(s *Service, id [16]byte, p []byte) (bool, bool) { return s.Deliver(1, id, p) },
		"from a region": func(s *Service, id [16]byte, p []byte) (bool, bool) { return s.Arrive("us", false, id, p) },
	} {
		withStoredCart(t, func(t *testing.T, s *Service, x peerCart) {
			held, lacks := send(s, x.id, payload(x.deltas[2]))
			if lacks {
				held, _ = send(s, x.id, whole(x.states[2]))
			}
			synctest.Wait()
			s.Keep(noSlots, s.Seeded())

			newOwner := crdt.AppendState(nil, &crdt.State{VV: x.states[1].VV})
			ahead, _, err := s.Compare(t.Context(), x.id, newOwner)
			if !held || !ahead || err != nil {
				t.Errorf("%s: got held %v, ahead of the new owner %v, error %v; want the change to be handed over", name, held, ahead, err)
			}
		})
	}
}

func TestChangesOfOneReplicaNeedNoLoad(t *testing.T) {
	withStoredCart(t, func(t *testing.T, s *Service, x peerCart) {
		for _, d := range x.deltas[1:] {
			deliver(t, s, x.id, payload(d))
			synctest.Wait()
		}
		if s.Stats().Resident != 0 {
			t.Error("the cart was loaded")
		}
	})
}

func TestChangesOfFurtherReplicasNeedNoWholeCart(t *testing.T) {
	withStoredCart(t, func(t *testing.T, s *Service, x peerCart) {
		state := x.states[0]
		for i := range 6 {
			var d *crdt.Delta
			d, state = author{t, crdt.ReplicaID(1 + i%2), time.Now()}.step(state, addN("B", 1))
			deliver(t, s, x.id, payload(d))
			synctest.Wait()
		}
		x.client(t, s).want("B=6")
	})
}

// addsOfSecondReplica saves a second replica's first add to x, and returns its next n. The index cannot check their bases.
func addsOfSecondReplica(t *testing.T, db *fakeStore, x peerCart, n int) []*crdt.Delta {
	second := author{t, 1, time.Now()}
	_, state := second.step(x.states[0], addN("B", 1))
	db.Carts[x.id] = state
	deltas := make([]*crdt.Delta, n)
	for i := range deltas {
		deltas[i], state = second.step(state, addN("B", 1))
	}
	return deltas
}

func TestUncheckedChangesOutliveTheirRegion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, x := newFakeStore(), newPeerCart(t, time.Now(), 0)
		deltas := addsOfSecondReplica(t, db, x, 4)
		arrived := make(chan struct{})
		db.onLoad = func(context.Context, rules.ID) error {
			<-arrived
			return nil
		}
		s := start(t, Options{Store: db, Replicator: newFakeReplicator()})
		synctest.Wait()
		for _, i := range []int{0, 1, 3} {
			if held, _ := s.Arrive("us", true, x.id, payload(deltas[i])); held {
				t.Errorf("change %d was acknowledged before its base was checked", i)
			}
			synctest.Wait()
		}
		close(arrived)
		synctest.Wait()
		x.client(t, s).want("B=3")
		if len(db.Fragments[x.id]) > 0 {
			t.Error("a change was saved without its base")
		}
	})
}

// eagerScheduler can run a task to its end before the caller continues.
type eagerScheduler struct {
	sched.Runtime
	runNextAtOnce atomic.Bool
}

func (s *eagerScheduler) Go(task func()) {
	if s.runNextAtOnce.Swap(false) {
		task()
		return
	}
	go task()
}

func TestSpilledChangeJoinsCartThatLoadsMeanwhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, x, scheduler := newFakeStore(), newPeerCart(t, time.Now(), 0), new(eagerScheduler)
		spilled := addsOfSecondReplica(t, db, x, 1)[0]
		s := start(t, Options{Store: db, Replicator: newFakeReplicator(), Scheduler: scheduler})
		synctest.Wait()
		scheduler.runNextAtOnce.Store(true)
		if err := s.TakeUp(x.id, payload(spilled)); err != nil {
			t.Fatal(err)
		}
		if fragmentsOf(s, x.id) > 0 {
			t.Error("the change was left beside its cart")
		}
		synctest.Wait()
		x.client(t, s).want("B=2")
	})
}

// An old spill file can have the last change of a cart that was purged in the meantime.
func TestPartOfAPurgedCartIsNoDamage(t *testing.T) {
	const purgedAfter = rules.TimeToLive + rules.TimeToPurge
	for name, storePart := range map[string]func(*fakeStore, peerCart){
		"a delta that needs a base": func(db *fakeStore, x peerCart) {
			db.hookLoad(func(context.Context, rules.ID) error { return store.IncompleteError{Lifetime: x.deltas[1].Lifetime} })
		},
		"a state without its first event": func(db *fakeStore, x peerCart) {
			part := *x.states[1]
			part.Lifetime.Created = 0
			db.put(x.id, &part)
		},
	} {
		for age, want := range map[time.Duration]rules.Reason{purgedAfter - time.Hour: rules.Unavailable, purgedAfter + time.Hour: rules.NotFound} {
			t.Run(fmt.Sprint(name, " after ", age), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					db, peers, x := newFakeStore(), newFakeReplicator(), newPeerCart(t, time.Now().Add(-age), 1)
					storePart(db, x)
					s := start(t, sharedOptions(db, peers))
					x.client(t, s).wantError(want, addN("A", 1))

					synctest.Sleep((maxFailedSearches + 1) * searchTicks * tick)
					if damaged := s.Stats().Incomplete; want == rules.NotFound && damaged > 0 {
						t.Error("the cart counts as damaged")
					}
				})
			})
		}
	}
}

func TestOldPartDoesNotHideALiveCart(t *testing.T) {
	const day = 24 * time.Hour
	for name, isPeerSilent := range map[string]bool{"a peer does not respond": true, "the node has a later change": false} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				db, peers, x := newFakeStore(), newFakeReplicator(), newPeerCart(t, time.Now().Add(-40*day), 1)
				db.hookLoad(func(context.Context, rules.ID) error { return store.IncompleteError{Lifetime: x.deltas[1].Lifetime} })
				peers.fetch = func(rules.ID) ([][]byte, bool) { return nil, !isPeerSilent }
				s := start(t, sharedOptions(db, peers))
				synctest.Wait()

				if !isPeerSilent {
					_, missed := author{t, 7, time.Now().Add(-20 * day)}.step(x.states[1], addN("B", 1))
					latest, _ := author{t, 7, time.Now()}.step(missed, addN("B", 1))
					s.Deliver(1, x.id, payload(latest))
				}
				x.client(t, s).wantError(rules.Unavailable, addN("A", 1))
			})
		})
	}
}

// Unlike a peer, a spill file cannot be asked for the whole cart.
func TestSpilledChangeWaitsForItsBase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, x := newFakeStore(), newPeerCart(t, time.Now(), 3)
		db.put(x.id, x.states[1])
		s := start(t, sharedOptions(db, newFakeReplicator()))
		x.client(t, s).want("A=1")

		if err := s.TakeUp(x.id, payload(x.deltas[3])); err != nil {
			t.Fatal(err)
		}
		deliver(t, s, x.id, payload(x.deltas[2]))

		x.client(t, s).want("A=3")
	})
}

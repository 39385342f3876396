package cart

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/internal/flush"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

func TestPeerAcknowledgements(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		c := create(t, start(t, Options{Store: db, Shared: db, Replicator: peers})) // the hedge commit makes change 0 safe
		_, release := db.blockCommits()
		defer release()

		// A write that a peer has acknowledged returns before it is committed.
		first := c.begin("", addN("A", 1))
		wantPending(t, first)
		peers.acknowledge(1)
		wantResponse(t, first, "A=1")
		c.want("A=1")

		// A change is durable only when all earlier changes are safe.
		second, third, fourth := c.begin("", addN("A", 1)), c.begin("", addN("A", 1)), c.begin("", addN("A", 1))
		peers.acknowledge(3)
		wantPending(t, third)
		c.want("A=1")
		peers.acknowledge(2)
		wantResponse(t, second, "A=2")
		wantResponse(t, third, "A=3")
		wantPending(t, fourth)
		c.want("A=3")

		// Unsaved changes keep the cart in memory.
		if r := inspect(c.s, c.id); r.Clean || !r.Dirty {
			t.Error("the cart is clean before the commit")
		}
		release()
		if a := <-fourth; a.err != nil || a.result.Reached != (store.Reached{Database: true}) { // made safe by the hedge
			t.Errorf("got %+v, %v; want database durability", a.result.Reached, a.err)
		}
		peers.acknowledge(0) // a late acknowledgement
		peers.acknowledge(4)
		synctest.Sleep(time.Second)
		if r := inspect(c.s, c.id); !r.Clean {
			t.Error("the cart is dirty after the commit")
		}
		if len(peers.sent) != 5 {
			t.Errorf("got %d replicated changes, want 5", len(peers.sent))
		}
	})
}

// A write that neither peers nor the database acknowledge fails within 500 ms, or immediately if that outcome is known.
// It may take 2 s while unresponsive peers are linked, and never takes longer.
func TestWritesFailInTime(t *testing.T) {
	full := func(f *fakeStore) { f.failCommits(store.ErrUnavailable) }
	for _, c := range []struct {
		name   string
		peers  int
		shared bool
		store  func(*fakeStore)
		want   store.Durability
		within time.Duration
	}{
		{"silent peers, hung database", 2, true, (*fakeStore).hangCommits, store.Default, 2 * time.Second},
		{"silent peers, unavailable database", 2, true, full, store.Default, 2 * time.Second},
		{"silent peers, local stores", 2, false, func(*fakeStore) {}, store.Default, 2 * time.Second},
		{"no peers, hung database", 0, true, (*fakeStore).hangCommits, store.Default, 500 * time.Millisecond},
		{"no peers, local stores", 0, false, func(*fakeStore) {}, store.Default, 0},
		{"database durability, hung database", 2, true, (*fakeStore).hangCommits, store.Database, 2 * time.Second},
		{"database durability, unavailable database", 2, true, full, store.Database, 500 * time.Millisecond},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				db, peers := newFakeStore(), newFakeReplicator()
				x := newPeerCart(t, time.Now(), 1)
				db.put(x.id, x.states[1])
				s := New(Options{Store: db, Shared: sharedIf(c.shared, db), Replicator: peers})
				defer closeWithoutWaiting(t, s)
				x.client(t, s).want("A=1")
				c.store(db)
				peers.setPeers(c.peers)
				for range 2 { // by the second attempt, the node knows the store's condition
					ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
					began := time.Now()
					_, err := x.client(t, s).tryContext(ctx, Request{Durability: c.want, Steps: stepsOf([]rules.Command{addN("A", 1)})})
					cancel()
					wantReason(t, err, rules.NotDurable)
					if took := time.Since(began); took > c.within {
						t.Errorf("the write failed only after %v", took)
					}
				}
				x.client(t, s).want("A=1")
				checkQueues(t, s)
			})
		})
	}
}

// A request with database durability returns only after the commit, even if it is a replay. While commits fail, it is
// rejected without changing the cart.
func TestDatabaseDurability(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		s := start(t, sharedOptions(db, peers))
		c := create(t, s)
		entered, release := db.blockCommits()
		ask := func(want store.Durability) <-chan response {
			responses := make(chan response, 1)
			go func() {
				r, err := c.try(Request{Key: "k", Durability: want, Steps: stepsOf([]rules.Command{addN("A", 1)})})
				responses <- response{r, err}
			}()
			synctest.Wait()
			return responses
		}
		first := ask(store.Default)
		peers.acknowledge(1)
		if r := wantResponse(t, first, "A=1"); r.Reached != (store.Reached{Holders: 2}) {
			t.Errorf("%+v", r.Reached)
		}
		replay := ask(store.Database)
		<-entered
		wantPending(t, replay)
		release()
		if r := wantResponse(t, replay, "A=1"); r.Reached != (store.Reached{Database: true}) || !r.Replayed {
			t.Errorf("%+v", r)
		}
		began := time.Now()
		if r := wantResponse(t, ask(store.Database), "A=1"); r.Reached != (store.Reached{Database: true}) || time.Since(began) != 0 {
			t.Errorf("reached %+v after %v, want the database immediately", r.Reached, time.Since(began))
		}
		db.failCommits(store.ErrUnavailable)
		_, err := c.try(Request{Durability: store.Database, Steps: stepsOf([]rules.Command{addN("A", 1)})}) // stalls the committer
		wantReason(t, err, rules.NotDurable)
		version := rules.Version(c.read())
		_, err = c.try(Request{Durability: store.Database, Steps: stepsOf([]rules.Command{addN("A", 1)})})
		wantReason(t, err, rules.NotDurable)
		if rules.Version(c.read()) != version || len(peers.sent) != 3 {
			t.Error("a write that was rejected up front took effect")
		}
		db.failCommits(nil)
	})
}

// In a cluster, a commit to the local store does not make a write safe.
func TestLocalCommitDoesNotAcknowledge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		s := start(t, Options{Store: db, Replicator: peers})
		x := newPeerCart(t, time.Now(), 1)
		db.put(x.id, x.states[1])
		c := x.client(t, s)
		write := c.begin("k", addN("A", 1))
		synctest.Sleep(100 * time.Millisecond)
		if linesOf(db.state(c.id)) != "A=2" {
			t.Error("the write is not in the local store")
		}
		wantPending(t, write)
		c.want("A=1")
		peers.acknowledge(0)
		if r := wantResponse(t, write, "A=2"); r.Reached != (store.Reached{Holders: 2}) {
			t.Errorf("%+v", r.Reached)
		}
		// A peer's watermark describes that peer's store, not this one.
		s.Mark(9, c.id, watermark{stored: extent{vv: crdt.VV{{Replica: 5, Seq: 9}}}}.encode())
		if r := inspect(s, c.id); r.Behind {
			t.Error("a peer's local store was treated as a shared database")
		}
	})
}

// A write whose acknowledgements were all lost is resent, and then becomes safe.
func TestPendingWritesAreResent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		s := start(t, Options{Store: db, Replicator: peers})
		x := newPeerCart(t, time.Now(), 1)
		db.put(x.id, x.states[1])
		c := x.client(t, s)
		for range 2 {
			write := c.begin("", addN("A", 1))
			synctest.Sleep(giveUpAfter + 2*flushTick)
			wantReason(t, (<-write).err, rules.NotDurable)
		}
		c.want("A=1")
		synctest.Sleep(resendAfter + 3*flushTick)
		if len(peers.sent) != 3 || !bytes.Equal(peers.sent[2].delta, whole(inspect(s, c.id).Latest)) {
			t.Fatalf("got %d payloads, want two deltas and then the whole cart", len(peers.sent))
		}
		peers.acknowledge(2)
		c.want("A=3")
		synctest.Sleep(2 * resendAfter)
		if len(peers.sent) != 3 {
			t.Error("a durable cart was resent")
		}
		wantNothingUnsaved(t, s)
	})
}

// After a restart, the local store may contain writes that failed. The node serves or replays its contents only once a
// write quorum holds them.
func TestUnverifiedLocalStoreIsNotServed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		s := New(Options{Store: db, Replicator: peers})
		x := newPeerCart(t, time.Now(), 0)
		deliver(t, s, x.id, payload(x.deltas[0]))
		c := x.client(t, s)
		_ = c.begin("key", addN("A", 1)) // no peer acknowledges this write
		if err := s.Close(t.Context()); err != nil {
			t.Fatal(err)
		}

		peers = newFakeReplicator()
		peers.setPeers(0)
		c.s = start(t, Options{Store: db, Replicator: peers})
		synctest.Wait() // the scan of the store must not verify it
		if _, err := c.try(Request{Key: "key", Steps: stepsOf([]rules.Command{addN("A", 1)})}); !errors.Is(err, &rules.Error{Reason: rules.NotDurable}) {
			t.Errorf("replay of a write that only the local store has: got %v, want NotDurable", err)
		}
		if _, err := c.s.Read(t.Context(), c.id, Access{Token: &c.token}, nil); !errors.Is(err, &rules.Error{Reason: rules.Unavailable}) {
			t.Errorf("read of a write that only the local store has: got %v, want Unavailable", err)
		}
		peers.setPeers(2)
		peers.acknowledge(0)
		c.want("A=1")
		checkMemory(t, c.s)
	})
}

// A restarted node without enough peers lets other regions hold the carts of its local store, as it does for writes.
func TestOtherRegionsConfirmALocalStore(t *testing.T) {
	for name, reachableAtLoad := range map[string]bool{"at the load": true, "later": false} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				db, peers := newFakeStore(), newFakeReplicator()
				x := newPeerCart(t, time.Now(), 1)
				db.put(x.id, x.states[1])
				peers.setPeers(0)
				if reachableAtLoad {
					peers.setRemoteNodes(1)
				}
				c := x.client(t, start(t, Options{Store: db, Replicator: peers}))

				_, err := c.s.Read(t.Context(), c.id, c.access(), nil)
				wantReason(t, err, rules.Unavailable)
				if !reachableAtLoad {
					peers.setRemoteNodes(1)
					synctest.Sleep(flush.ResendAfter + time.Second)
				}
				if n := len(peers.takeRemoteSends()); n != 1 {
					t.Fatalf("the other regions were asked %d times, want once", n)
				}

				// That request gets no receipt.
				synctest.Sleep(flush.ResendAfter + time.Second)
				again := peers.takeRemoteSends()
				if len(again) != 1 || again[0].durable {
					t.Fatalf("got the requests %+v, want one to hold the cart", again)
				}
				again[0].held(7)
				c.want("A=1")
			})
		})
	}
}

// A store that began empty has no failed writes of an earlier process. Its safe changes stay visible, even if a peer dies
// before this node has ever been in sync with a write quorum.
func TestEmptyLocalStoreNeedsNoVerification(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		peers.setPeers(1)
		s := start(t, Options{Store: db, Replicator: peers, Tolerate: 2})
		synctest.Wait()
		confirmed, unconfirmed := newPeerCart(t, time.Now(), 1), newPeerCart(t, time.Now(), 1)
		for _, x := range []peerCart{confirmed, unconfirmed} {
			deliver(t, s, x.id, payload(x.deltas[0]), payload(x.deltas[1]))
		}
		s.Mark(9, confirmed.id, watermark{durable: extentOf(confirmed.states[1])}.encode())
		synctest.Wait() // only the store has that cart now
		confirmed.client(t, s).want("A=1")
		_, err := s.Read(t.Context(), unconfirmed.id, unconfirmed.client(t, s).access(), nil)
		wantReason(t, err, rules.Unavailable)
		peers.acknowledge(len(peers.sent) - 1)
	})
}

// Anti-entropy brings a non-owner nothing. To confirm and save a change without its base, it has to fetch the cart.
func TestNonOwnerSavesAnUnconfirmedChangeWithoutItsBase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		x := newPeerCart(t, time.Now(), 2)
		db.Carts[x.id] = x.states[1]
		s := start(t, Options{Store: db, Replicator: peers, Tolerate: 2})
		synctest.Wait()
		delete(db.Carts, x.id) // the index still has the base
		peers.serveFetch(x.id, x.states[2])
		deliver(t, s, x.id, payload(x.deltas[2]))
		s.Keep(noSlots, noSlots)
		synctest.Sleep(3 * tick)
		if !s.Saved(x.id) {
			t.Error("the change is still unsaved")
		}
	})
}

func TestLocalStoreHoldsNoChangeWithoutItsCart(t *testing.T) {
	for _, owner := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s := start(t, Options{Store: newFakeStore(), Replicator: newFakeReplicator()})
			if !owner {
				s.Keep(noSlots, noSlots)
			}
			x := newPeerCart(t, time.Now(), 2)
			if held, lacks := s.Deliver(1, x.id, payload(x.deltas[2])); held || !lacks {
				t.Errorf("owner %v: got held %v, lacks %v; want a request for the whole cart", owner, held, lacks)
			}
			deliver(t, s, x.id, whole(x.states[2]))
		})
	}
}

// Non-owners hold a write in place of a hung owner, if the stores are local or the shared database is unavailable.
func TestHungOwnerSpreadsTheWrite(t *testing.T) {
	for _, shared := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			db, peers := newFakeStore(), newFakeReplicator()
			o := sharedOptions(db, peers)
			o.Shared = sharedIf(shared, db)
			s := start(t, o)
			if shared {
				db.failCommits(store.ErrUnavailable)
				synctest.Sleep(time.Second) // so that no commit counts as recent
			}
			x := newPeerCart(t, time.Now(), 2)
			deliver(t, s, x.id, whole(x.states[1]))
			answer := x.client(t, s).begin("", addN("B", 1))
			synctest.Sleep(spreadAfter - flushTick)
			if len(peers.spreads()) > 0 {
				t.Errorf("shared %t: the cart was spread while its owners may only be busy", shared)
			}
			synctest.Sleep(3 * flushTick)
			spread := peers.spreads()
			if len(spread) != 1 {
				t.Fatalf("shared %t: got %d spread payloads, want 1", shared, len(spread))
			}
			spread[0].held(7)
			if a := <-answer; a.err != nil || a.result.Reached.Holders != 2 {
				t.Errorf("shared %t: got %+v, want success with two holders", shared, a)
			}
			db.failCommits(nil)
		})
	}
}

// A local write that no peer acknowledged stays hidden after the peers are gone. It does not hide other nodes' safe
// writes to the same cart.
func TestFailedWriteHidesNoLaterWrite(t *testing.T) {
	for _, shared := range []bool{false, true} {
		t.Run(fmt.Sprint("shared ", shared), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				db, peers := newFakeStore(), newFakeReplicator()
				s := start(t, Options{Store: db, Shared: sharedIf(shared, db), Replicator: peers})
				x := newPeerCart(t, time.Now(), 3)
				db.put(x.id, x.states[1])
				c := x.client(t, s)
				c.want("A=1")
				if shared {
					db.failCommits(store.ErrUnavailable)
					defer db.failCommits(nil)
				}
				write := c.begin("", addN("B", 1))
				synctest.Sleep(time.Millisecond)
				if held, _ := s.Deliver(9, x.id, payload(x.deltas[2])); !held {
					t.Fatal("the peer's change is not held")
				}
				peers.setPeers(0)
				s.Lost(9)
				synctest.Sleep(readableIn)
				wantReason(t, (<-write).err, rules.NotDurable)
				c.want("A=2")
				if held, _ := s.Deliver(9, x.id, payload(x.deltas[3])); !held {
					t.Fatal("the peer's later change is not held")
				}
				c.want("A=3")

				peers.setPeers(1)
				peers.acknowledge(0)
				c.want("A=3 B=1")
				if r := inspect(s, c.id); r.Durable != r.Latest {
					t.Error("a safe change is still hidden")
				}
			})
		})
	}
}

func TestSafeChangesAreNotWatched(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		peers := newFakeReplicator()
		s := start(t, sharedOptions(newFakeStore(), peers))
		createUnsaved(t, s, peers)
		synctest.Sleep(hedgeAfter + 2*flushTick)
		if s.table.Inspect().Escalating() > 0 {
			t.Error("a safe change is still watched")
		}
	})
}

// A load would take a failed write in the local store as durable, so its cart must stay in memory although it is saved.
func TestEvictionDoesNotAcknowledgeAFailedWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		peers := newFakeReplicator()
		s := start(t, Options{Replicator: peers})
		c := createUnsaved(t, s, peers)
		wantReason(t, (<-c.begin("k", addN("A", 1))).err, rules.NotDurable)

		evictOne(s, c.id)

		wantReason(t, (<-c.begin("k", addN("A", 1))).err, rules.NotDurable)
		c.want("A=2")
	})
}

func TestWriteQuorumNeedsDistinctLiveHolders(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers, x := newFakeStore(), newFakeReplicator(), newPeerCart(t, time.Now(), 0)
		db.put(x.id, x.states[0])
		s := start(t, Options{Store: db, Replicator: peers, Tolerate: 2})
		write := x.client(t, s).begin("", addN("A", 1))
		held := peers.sent[0].held

		held(1)
		held(1)
		wantPending(t, write)

		peers.setDead(1)
		peers.setPeers(1)
		held(2)
		wantPending(t, write)

		peers.setPeers(2)
		held(3)
		wantResponse(t, write, "A=1")
	})
}

// A peer that sends a whole cart holds the writes in it, unless that peer is stopping.
func TestStateFromADepartingPeerAcknowledgesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const departing, staying = 1, 2
		peers := newFakeReplicator()
		s := start(t, Options{Replicator: peers})
		c := createUnsaved(t, s, peers)
		write := c.begin("", addN("A", 1))
		state := whole(inspect(s, c.id).Latest)

		peers.setDead(departing)
		s.Deliver(departing, c.id, state)
		wantPending(t, write)

		s.Deliver(staying, c.id, state)
		wantResponse(t, write, "A=3")
	})
}

package cart

import (
	"bytes"
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// hang makes commits hang until the test is over.
func (f *fakeStore) hangCommits() {
	f.hookCommit(func(ctx context.Context, _ []store.Change) error { <-ctx.Done(); return ctx.Err() })
}

// closing closes a Service whose store hangs.
func closeWithoutWaiting(t *testing.T, s *Service) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_ = s.Close(ctx)
}

// A write that neither peers nor the database take is refused within half a second, or at once where that is
// known, and within two seconds where peers are there that do not answer, or whatever is asked.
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
				s := New(Options{Store: db, Shared: c.shared, Replicator: peers})
				defer closeWithoutWaiting(t, s)
				x.client(t, s).want("A=1")
				c.store(db)
				peers.setPeers(c.peers)
				for range 2 { // the second time the node knows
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

// What is asked of the database is answered when the database has it, be it done, repeated or refused.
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

// The commit to a file of the node's own acknowledges nothing.
func TestLocalCommitDoesNotAcknowledge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		s := start(t, Options{Store: db, Replicator: peers})
		x := newPeerCart(t, time.Now(), 1)
		db.put(x.id, x.states[1])
		c := x.client(t, s)
		write := c.begin("k", addN("A", 1))
		time.Sleep(100 * time.Millisecond)
		synctest.Wait()
		if linesOf(db.state(c.id)) != "A=2" {
			t.Error("the write is not in the local store")
		}
		wantPending(t, write)
		c.want("A=1")
		peers.acknowledge(0)
		if r := wantResponse(t, write, "A=2"); r.Reached != (store.Reached{Holders: 2}) {
			t.Errorf("%+v", r.Reached)
		}
		// The marks of a peer tell of its own file.
		s.Mark(9, c.id, watermark{stored: extent{vv: crdt.VV{{Replica: 5, Seq: 9}}}}.encode())
		if r := s.shard(c.id).get(c.id); r.behindLocked() {
			t.Error("a peer's local store was treated as a shared database")
		}
	})
}

// A write whose acknowledgements were all lost is sent again, and safe then.
func TestPendingWritesAreResent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		s := start(t, Options{Store: db, Replicator: peers})
		x := newPeerCart(t, time.Now(), 1)
		db.put(x.id, x.states[1])
		c := x.client(t, s)
		for range 2 {
			write := c.begin("", addN("A", 1))
			time.Sleep(giveUpAfter + 2*flushTick)
			synctest.Wait()
			wantReason(t, (<-write).err, rules.NotDurable)
		}
		c.want("A=1")
		time.Sleep(resendAfter + 3*flushTick)
		synctest.Wait()
		if len(peers.sent) != 3 || !bytes.Equal(peers.sent[2].delta, whole(s.shard(c.id).get(c.id).latest)) {
			t.Fatalf("got %d payloads, want two deltas and then the whole cart", len(peers.sent))
		}
		peers.acknowledge(2)
		c.want("A=3")
		time.Sleep(2 * resendAfter)
		synctest.Wait()
		if len(peers.sent) != 3 {
			t.Error("a durable cart was resent")
		}
		wantNothingUnsaved(t, s)
	})
}

// While an author works, what a peer sends is joined; both have their effect, and the author's what it saw.
func TestPeerDeltaArrivesDuringAnEdit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		s := start(t, sharedOptions(db, peers))
		x := newPeerCart(t, time.Now(), 2)
		deliver(t, s, x.id, payload(x.deltas[0]), payload(x.deltas[1]))
		c := x.client(t, s)
		c.want("A=1")
		finishWrite := c.holdWriteLock() // it clears the cart
		deliver(t, s, x.id, payload(x.deltas[2]))
		c.want("A=2")
		finishWrite()
		c.want("A=1") // what came meanwhile is concurrent to the clearing
		finishWrite = c.holdWriteLockUntilErased("late", addN("B", 1))
		deliver(t, s, x.id, payload(&crdt.Delta{State: crdt.State{Erased: true}}))
		finishWrite()
		if _, err := s.Read(t.Context(), c.id, c.access(), nil); !isNotFound(err) {
			t.Error(err)
		}
		checkIndex(t, s)
	})
}

// occupy0 keeps the turn for a request that is refused in the end, as the cart is gone.
func (c *client) holdWriteLockUntilErased(key string, command rules.Command) (release func()) {
	h := &slowContext{Context: c.t.Context(), working: make(chan struct{}), finish: make(chan struct{})}
	done := make(chan error)
	go func() {
		_, err := c.tryContext(h, Request{Key: key, Steps: []rules.Step{{Command: rules.Clear{}}, {Command: command}}})
		done <- err
	}()
	<-h.working
	return func() {
		close(h.finish)
		if err := <-done; !isNotFound(err) {
			c.t.Errorf("write to a cart that was erased during the edit: got %v, want ErrNotFound", err)
		}
	}
}

// Payloads that no node sends are refused and counted, and leave the cart as it was.
func TestInvalidPayloadsAreRejected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		s := start(t, sharedOptions(db, peers))
		c := create(t, s, addN("A", 1))
		before := crdt.AppendState(nil, c.read())
		own := s.shard(c.id).get(c.id).replica
		now := time.Now()
		step := func(a author, s *crdt.State) []byte { d, _ := a.step(s, addN("A", 1)); return payload(d) }
		long := c.read()
		for _, p := range []struct {
			payload []byte
			want    Refused
		}{
			{[]byte("x"), Refused{Malformed: 1}},
			{step(author{t, own, now}, long), Refused{Malformed: 1}},
			{step(author{t, 5, now.Add(maxAhead + time.Second)}, long), Refused{TooNew: 1}},
			{step(author{t, 5, now.Add(-rules.TimeToLive - rules.TimeToPurge - time.Hour)}, new(crdt.State)), Refused{Expired: 1}},
		} {
			was := s.Stats().Refused
			held, lacks := s.Deliver(9, c.id, p.payload)
			got := s.Stats().Refused
			got.Malformed -= was.Malformed
			got.TooNew -= was.TooNew
			got.Expired -= was.Expired
			if held || lacks || got != p.want {
				t.Errorf("got held %v, lacks %v and %+v; want false, false and %+v", held, lacks, got, p.want)
			}
		}
		if !bytes.Equal(crdt.AppendState(nil, c.read()), before) {
			t.Error("a rejected payload changed the cart")
		}
		d, _ := author{t, 5, now}.step(long, addN("A", 1))
		for range 3 {
			deliver(t, s, c.id, payload(d))
			c.want("A=2")
		}
		if err := s.Flush(t.Context()); err != nil {
			t.Fatal(err)
		}
		deliver(t, s, c.id, payload(d))
		if r := s.shard(c.id).get(c.id); r.dirtyLocked() {
			t.Error("a duplicate payload made the cart dirty")
		}
	})
}

// With two nodes that may fail, what a peer made is shown when its author tells that it is safe, and an erasure
// when that is in what it tells of.
func TestDurableWatermarks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		o := sharedOptions(db, peers)
		o.Tolerate = 2
		s := start(t, o)
		db.hangCommits()
		x := newPeerCart(t, time.Now(), 2)
		deliver(t, s, x.id, payload(x.deltas[0]), payload(x.deltas[1]))
		c := x.client(t, s)
		_, err := s.Read(t.Context(), x.id, c.access(), nil)
		wantReason(t, err, rules.Unavailable)
		s.Mark(9, x.id, watermark{durable: extentOf(x.states[1])}.encode())
		c.want("A=1")
		deliver(t, s, x.id, payload(x.deltas[2]))
		c.want("A=1")
		s.Mark(9, x.id, watermark{durable: extentOf(x.states[1])}.encode())
		c.want("A=1")
		deliver(t, s, x.id, payload(&crdt.Delta{State: crdt.State{Erased: true}}))
		s.Mark(9, x.id, watermark{durable: extentOf(x.states[2])}.encode())
		c.want("A=2")
		s.Mark(9, x.id, watermark{durable: extent{erased: true}}.encode())
		if _, err := s.Read(t.Context(), x.id, c.access(), nil); !isNotFound(err) {
			t.Error(err)
		}
		db.failCommits(nil)
		s.committer.Fail(errors.New("enough"))
	})
}

// That the database has a change may be known before the change comes: it is safe then.
func TestWatermarkArrivesBeforeItsChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		peers.setPeers(0)
		o := sharedOptions(db, peers)
		o.Tolerate = 2
		s := start(t, o)
		x := newPeerCart(t, time.Now(), 2)
		db.put(x.id, x.states[1])
		x.client(t, s).want(linesOf(x.states[1]))
		s.Mark(9, x.id, watermark{stored: extentOf(x.states[2])}.encode())
		deliver(t, s, x.id, payload(x.deltas[2]))
		x.client(t, s).want(linesOf(x.states[2]))
	})
}

// A holder that was away when it was counted counts when it is back.
func TestReturningHolderCounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		peers := &mortalPeers{fakeReplicator: newFakeReplicator()}
		s := start(t, Options{Replicator: peers, Tolerate: 2})
		r := &resident{id: rules.NewID(), replica: 5, service: s, sequence: sequence{latest: new(crdt.State)}}
		c := &change{state: r.latest}
		r.pushLocked(c)
		r.acknowledge(c, 1)
		peers.gone = 1
		r.acknowledge(c, 2)
		if c.safe {
			t.Error("a dead holder was counted")
		}
		peers.gone = 0
		r.acknowledge(c, 2)
		if !c.durable {
			t.Error("a holder that came back was not counted")
		}
	})
}

type mortalPeers struct {
	*fakeReplicator
	gone uint64
}

func (m *mortalPeers) Alive(holder uint64) bool { return holder != m.gone }

// A node that is behind what a client has seen, or a peer has saved, catches up from the store.
func TestNodeCatchesUpFromTheStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		s := start(t, sharedOptions(db, peers))
		x := newPeerCart(t, time.Now(), 3)
		db.put(x.id, x.states[0])
		c := x.client(t, s)
		c.want("")
		synctest.Wait()
		db.put(x.id, x.states[1]) // by a node that this one never hears of
		c.want("")
		began := time.Now()
		state, err := s.Read(t.Context(), x.id, c.access(), c.contextOf(x.states[1]))
		if err != nil || linesOf(state) != "A=1" || time.Since(began) != refreshAfter {
			t.Errorf("got error %v after %v, want A=1 after refreshAfter", err, time.Since(began))
		}
		db.put(x.id, x.states[3])
		s.Mark(9, x.id, watermark{stored: extentOf(x.states[3])}.encode())
		c.want("A=1")
		time.Sleep(idleTicks * tick)
		synctest.Wait()
		c.want("A=3")
		_, err = s.Read(t.Context(), x.id, c.access(), rules.ContextOf(crdt.VV{{Replica: 1, Seq: 1}}))
		wantReason(t, err, rules.ContextUnavailable)
		checkIndex(t, s)
	})
}

// Who has seen a cart is not told that it does not exist.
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

// A cart that the database of this region has lost is got from another one.
func TestLostCartIsFetchedFromRemoteRegion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		x := newPeerCart(t, time.Now(), 3)
		db.put(x.id, x.states[2])
		s := start(t, sharedOptions(db, peers))
		time.Sleep(10 * time.Second) // until it is in the index
		db.rollBack(x.id, nil)
		peers.remoteStates = [][]byte{whole(x.states[3])}
		x.client(t, s).want("A=3")
		time.Sleep(10 * time.Second)
		if state := db.state(x.id); state == nil || !extentOf(state).covers(x.states[3]) {
			t.Errorf("the store has %v, want the fetched state", state)
		}
	})
}

// A cart of which this region has a part alone, since its database lost the rest, is got from another one.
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
		time.Sleep(10 * time.Second)
		if state := db.state(x.id); state == nil || !extentOf(state).covers(x.states[3]) {
			t.Errorf("the store has %v, want the fetched state", state)
		}
	})
}

// Whatever a peer sends, nothing panics and the cart of another node's making can be used.
func FuzzPeer(f *testing.F) {
	x := newPeerCart(f, time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC), 3)
	f.Add(byte(0), payload(x.deltas[2]))
	f.Add(byte(1), whole(x.states[3]))
	f.Add(byte(2), watermark{base: x.states[1].VV, stored: extentOf(x.states[2]), durable: extentOf(x.states[1])}.encode())
	f.Add(byte(3), crdt.AppendState(nil, x.states[2]))
	f.Add(byte(0), payload(&crdt.Delta{State: crdt.State{Erased: true}}))
	f.Fuzz(func(t *testing.T, what byte, b []byte) {
		synctest.Test(t, func(t *testing.T) {
			db, peers := newFakeStore(), newFakeReplicator()
			o := sharedOptions(db, peers)
			o.Shared = what&4 != 0
			s := start(t, o)
			deliver(t, s, x.id, whole(x.states[1]))
			if what&8 != 0 {
				x.client(t, s).read()
			}
			for range 2 {
				switch what % 4 {
				case 0, 1:
					s.Deliver(9, x.id, b)
				case 2:
					s.Mark(9, x.id, b)
				case 3:
					_, _, _ = s.Compare(t.Context(), x.id, b)
				}
			}
			synctest.Wait()
			checkMemory(t, s)
			checkQueues(t, s)
			_, _ = s.Read(t.Context(), x.id, Access{Trusted: true}, nil)
			_, _, _ = s.State(t.Context(), x.id)
			if err := s.Flush(t.Context()); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
			if stored := db.state(x.id); stored == nil || !stored.Erased && !stored.VV.Descends(x.states[1].VV) {
				t.Error("the stored cart lacks changes that the node held")
			}
			checkMemory(t, s)
		})
	})
}

// What only the database has, since who committed it has died, comes to the nodes that have the cart in
// memory.
func TestScanFindsChangesOnlyInTheDatabase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		s := start(t, sharedOptions(db, peers))
		used, idle := createUnsaved(t, s, peers), createUnsaved(t, s, peers)
		time.Sleep(3 * idleTicks * tick)
		used.want("A=2")
		other := author{t, 77, time.Now()}
		for _, c := range []*client{used, idle} {
			db.put(c.id, other.apply(db.state(c.id), addN("B", 1)))
		}
		used.want("A=2")
		time.Sleep(scanEvery + tick)
		synctest.Wait()
		used.want("A=2 B=1")
		idle.want("A=2 B=1")
		wantNothingUnsaved(t, s)
	})
}

// A payload that comes again changes nothing, and is counted.
func TestDuplicatePayload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		s := start(t, sharedOptions(db, peers))
		x := newPeerCart(t, time.Now(), 1)
		deliver(t, s, x.id, payload(x.deltas[0]), payload(x.deltas[0]))
		if n := s.Stats().Repeated; n != 1 {
			t.Errorf("got %d duplicates after a repeated fragment, want 1", n)
		}
		before := linesOf(x.client(t, s).read())
		deliver(t, s, x.id, payload(x.deltas[0]))
		if n := s.Stats().Repeated; n != 2 {
			t.Errorf("got %d duplicates, want 2", n)
		}
		x.client(t, s).want(before)
	})
}

// What a node reads from a file of its own, others may have refused before it started: it is shown, and replayed, once
// so many of them have it as are enough.
func TestUnverifiedLocalStoreIsNotServed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		s := New(Options{Store: db, Replicator: peers})
		x := newPeerCart(t, time.Now(), 0)
		deliver(t, s, x.id, payload(x.deltas[0]))
		c := x.client(t, s)
		_ = c.begin("key", addN("A", 1)) // which nobody acknowledges
		if err := s.Close(t.Context()); err != nil {
			t.Fatal(err)
		}

		peers = newFakeReplicator()
		peers.setPeers(0)
		c.s = start(t, Options{Store: db, Replicator: peers})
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

// Who erased a cart holds what others still have of it, and what it wrote itself is no forgery.
func TestTombstoneAcknowledgesOlderStates(t *testing.T) {
	o := sharedOptions(newFakeStore(), nil)
	o.Replicator = &promptPeers{fakeReplicator: newFakeReplicator()}
	s := start(t, o)
	c := create(t, s, addN("A", 1))
	before := whole(c.read())
	if _, err := s.Erase(t.Context(), &Request{Cart: c.id, Access: c.access()}); err != nil {
		t.Fatal(err)
	}
	if held, lacks := s.Deliver(9, c.id, before); !held || lacks {
		t.Errorf("got held %v, lacks %v; want true, false", held, lacks)
	}
}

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

// hangCommits makes each commit block until its context ends.
func (f *fakeStore) hangCommits() {
	f.hookCommit(func(ctx context.Context, _ []store.Change) error { <-ctx.Done(); return ctx.Err() })
}

// closeWithoutWaiting closes a Service whose store may hang.
func closeWithoutWaiting(t *testing.T, s *Service) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_ = s.Close(ctx)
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
				s := New(Options{Store: db, Shared: c.shared, Replicator: peers})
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
		// A peer's watermark describes that peer's store, not this one.
		s.Mark(9, c.id, watermark{stored: extent{vv: crdt.VV{{Replica: 5, Seq: 9}}}}.encode())
		if r := s.shard(c.id).get(c.id); r.behindLocked() {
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

// A peer's delta is joined while a local edit is in progress. Both take effect, and the edit affects only the state
// that it observed.
func TestPeerDeltaArrivesDuringAnEdit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		s := start(t, sharedOptions(db, peers))
		x := newPeerCart(t, time.Now(), 2)
		deliver(t, s, x.id, payload(x.deltas[0]), payload(x.deltas[1]))
		c := x.client(t, s)
		c.want("A=1")
		finishWrite := c.holdWriteLock() // this write clears the cart
		deliver(t, s, x.id, payload(x.deltas[2]))
		c.want("A=2")
		finishWrite()
		c.want("A=1") // the peer's add is concurrent with the clear, so it survives
		finishWrite = c.holdWriteLockUntilErased("late", addN("B", 1))
		deliver(t, s, x.id, payload(&crdt.Delta{State: crdt.State{Erased: true}}))
		finishWrite()
		if _, err := s.Read(t.Context(), c.id, c.access(), nil); !isNotFound(err) {
			t.Error(err)
		}
		checkIndex(t, s)
	})
}

// holdWriteLockUntilErased is like holdWriteLock, for a cart that the caller erases before release. It checks that the
// write then fails with ErrNotFound.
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

// Payloads that no correct node sends are rejected and counted, and leave the cart unchanged.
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

// With a tolerance of 2, a peer's change becomes visible only when a watermark reports it as durable. The same applies
// to a tombstone.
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

// A change is safe on arrival if a watermark has already reported it as saved.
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

// A holder that was down when the acknowledgements were counted counts again once it is back.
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

// A node that lags behind a client's context or a peer's watermark catches up from the store.
func TestNodeCatchesUpFromTheStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		s := start(t, sharedOptions(db, peers))
		x := newPeerCart(t, time.Now(), 3)
		db.put(x.id, x.states[0])
		c := x.client(t, s)
		c.want("")
		synctest.Wait()
		db.put(x.id, x.states[1]) // saved by a node that this one never hears from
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
		time.Sleep(10 * time.Second) // until the cart is indexed
		db.rollBack(x.id, nil)
		peers.remoteStates = [][]byte{whole(x.states[3])}
		x.client(t, s).want("A=3")
		time.Sleep(10 * time.Second)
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
		time.Sleep(10 * time.Second)
		if state := db.state(x.id); state == nil || !extentOf(state).covers(x.states[3]) {
			t.Errorf("the store has %v, want the fetched state", state)
		}
	})
}

// FuzzPeer checks that no message from a peer causes a panic, or loses changes that the node already holds.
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

// Changes that only the database has, because their author died, reach the nodes on which the cart is resident.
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

// A duplicate payload changes nothing, and is counted.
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

// A node with a tombstone acknowledges older states of the cart, and does not mistake its own events in them for
// forgeries.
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

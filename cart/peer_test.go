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

// Messages from peers are handled on the goroutine that reads their link, so they must never wait for the store.
func TestPeersDoNotWaitForADisk(t *testing.T) {
	for _, shared := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			db := newFakeStore()
			_, release := db.blockCommits()
			defer release()
			o := sharedOptions(db, newFakeReplicator())
			o.Shared = sharedIf(shared, db)
			s := start(t, o)
			hang := func(ctx context.Context, _ rules.ID) error {
				<-ctx.Done()
				return ctx.Err()
			}
			x, y, writing := newPeerCart(t, time.Now(), 3), newPeerCart(t, time.Now(), 3), newPeerCart(t, time.Now(), 3)
			deliver(t, s, writing.id, whole(writing.states[1]))
			writing.client(t, s).begin("", addN("A", 1)) // its commit blocks
			db.hookLoad(hang)
			go func() { _, _ = s.Read(t.Context(), x.id, Access{Trusted: true}, nil) }() // its load blocks
			synctest.Wait()
			began := time.Now()
			for _, id := range []rules.ID{rules.NewID(), x.id, y.id, writing.id} {
				s.Recall(id)
				s.Reload(id)
				s.Mark(9, id, watermark{stored: extentOf(x.states[0])}.encode())
			}
			s.Deliver(9, x.id, payload(x.deltas[0]))
			s.Arrive("us", true, y.id, payload(y.deltas[0]))
			s.Digests()
			s.Seeded()
			s.EachVersion(x.id, func([16]byte, uint64) bool { return true })
			if waited := time.Since(began); waited != 0 {
				t.Errorf("shared %t: the calls blocked for %v", shared, waited)
			}
		})
	}
}

// Reload finds a cart in the local store, and skips the store if a complete index lacks the cart.
func TestReload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, x := newFakeStore(), newPeerCart(t, time.Now(), 3)
		if err := db.Commit(t.Context(), []store.Change{{ID: x.id, State: x.states[2], New: true}}); err != nil {
			t.Fatal(err)
		}
		peers := newFakeReplicator()
		o := sharedOptions(db, peers)
		o.Shared, o.Placed = nil, true // nothing is indexed before Keep
		s := New(o)
		if s.Reload(rules.NewID()) == nil {
			t.Error("Reload ruled out a cart before the store was indexed")
		}
		s.Keep(allSlots, noSlots)
		synctest.Wait()
		if s.Reload(rules.NewID()) != nil {
			t.Error("Reload would load a cart that the index lacks")
		}
		if _, known := s.Recall(x.id); known {
			t.Error("Recall returned a cart that is not in memory")
		}
		load := s.Reload(x.id)
		if load == nil {
			t.Fatal("Reload ruled out a stored cart")
		}
		if p, known := load(t.Context()); !known || !bytes.Equal(p, whole(x.states[2])) {
			t.Errorf("got %x, %t; want the stored state and true", p, known)
		}
		if err := s.Close(t.Context()); err != nil {
			t.Error(err)
		}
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

// Payloads that no correct node sends are rejected and counted, and leave the cart unchanged.
func TestInvalidPayloadsAreRejected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		s := start(t, sharedOptions(db, peers))
		c := create(t, s, addN("A", 1))
		before := crdt.AppendState(nil, c.read())
		own := inspect(s, c.id).Replica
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
		if inspect(s, c.id).Dirty {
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
			o.Shared = sharedIf(what&4 != 0, db)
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

// A cart stays dirty after a watermark that covers only part of it, or whose base is not known to be saved.
func TestPartialWatermarks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		s := start(t, sharedOptions(db, peers))
		c := createUnsaved(t, s, peers)
		state := c.read()
		s.Mark(9, c.id, watermark{base: state.VV[:1], stored: extentOf(state)}.encode())
		if !inspect(s, c.id).Dirty {
			t.Error("a watermark with an unsaved base marked the cart as saved")
		}
		s.Mark(9, c.id, watermark{stored: extent{vv: state.VV[:1]}}.encode())
		if !inspect(s, c.id).Dirty {
			t.Error("a watermark for part of the cart marked all of it as saved")
		}
		s.Mark(9, c.id, watermark{base: state.VV[:1], stored: extentOf(state)}.encode())
		if inspect(s, c.id).Dirty {
			t.Error("a watermark that adjoins the saved part was ignored")
		}
		checkQueues(t, s)
	})
}

// A peer must not conclude from a failed load that a cart does not exist.
func TestFailedReloadRulesOutOnlyAMissingCart(t *testing.T) {
	for cause, mayExist := range map[error]bool{store.ErrUnavailable: true, rules.ErrNotFound: false} {
		synctest.Test(t, func(t *testing.T) {
			db, x := newFakeStore(), newPeerCart(t, time.Now(), 1)
			db.put(x.id, x.states[1])
			s := start(t, Options{Store: db, Replicator: newFakeReplicator()})
			synctest.Wait()
			db.hookLoad(func(context.Context, rules.ID) error { return cause })

			got, known := s.Reload(x.id)(t.Context())
			if known != mayExist || !bytes.Equal(got, whole(new(crdt.State))) {
				t.Errorf("%v: got %x, %t; want an empty state and %t", cause, got, known, mayExist)
			}
		})
	}
}

// Without an error, the caller would discard a spill file that a newer release can still restore.
func TestUndecodableSpilledChangeIsReported(t *testing.T) {
	s := start(t, Options{})
	if err := s.TakeUp(rules.NewID(), []byte("x")); !errors.Is(err, store.ErrNewer) {
		t.Errorf("got %v, want ErrNewer", err)
	}
}

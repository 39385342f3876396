package cart

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/crdt"
	"cartd/internal/testutil"
)

// Deltas of a cart that is not resident are held as fragments. Adjoining ones are merged, and all are saved when due
// and then released.
func TestFragments(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		s := start(t, sharedOptions(db, peers))
		x := newPeerCart(t, time.Now(), 5)
		for _, i := range []int{0, 1, 3, 4, 4, 1, 3} { // 2 is missing
			deliver(t, s, x.id, payload(x.deltas[i]))
		}
		if n := fragmentsOf(s, x.id); n != 2 {
			t.Errorf("got %d fragments for two runs of events, want 2", n)
		}
		checkMemory(t, s)
		checkQueues(t, s)
		synctest.Sleep(roundEvery - flushTick)
		if db.state(x.id) != nil {
			t.Error("the fragments were saved before they were due")
		}
		synctest.Sleep(3 * flushTick)
		if fragmentsOf(s, x.id) != 0 || s.Stats().Memory != 0 {
			t.Errorf("%d fragments and %d bytes are left after the save", fragmentsOf(s, x.id), s.Stats().Memory)
		}
		if len(peers.marks) != 2 {
			t.Errorf("got %d watermarks, want 2", len(peers.marks))
		}
		x.client(t, s).want("A=1")
		deliver(t, s, x.id, payload(x.deltas[2])) // this closes the gap in the store, but not in memory
		held, lacks := s.Deliver(9, x.id, payload(x.deltas[5]))
		if held || !lacks {
			t.Errorf("delta without its base: got held %v, lacks %v; want false, true", held, lacks)
		}
		deliver(t, s, x.id, whole(x.states[5]))
		x.client(t, s).want("A=5")
		if err := s.Flush(t.Context()); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		checkMemory(t, s)
		checkIndex(t, s)
		wantNothingUnsaved(t, s)
	})
}

// No change is lost and no fragment is left over, in whatever order deltas arrive and the cart is loaded, evicted and
// saved.
func TestFragmentsInAnyOrder(t *testing.T) {
	seed := testutil.Seed(t)
	synctest.Test(t, func(t *testing.T) {
		random := rand.New(rand.NewPCG(seed, 0))
		for range underRace(25, 100) {
			db, peers := newFakeStore(), newFakeReplicator()
			s := New(sharedOptions(db, peers))
			x := newPeerCart(t, time.Now(), 6)
			b := author{t, 88, time.Now()} // removes the adds of replica 77, and adds its own
			last := x.states[6]
			var others []*crdt.Delta
			for range 3 {
				var d *crdt.Delta
				d, last = b.step(last, remove("A"), addN("A", 2), addN("B", 1))
				others = append(others, d)
			}
			all := append(append([]*crdt.Delta(nil), x.deltas...), others...)
			var left [][]byte
			for i := 0; i < len(all); {
				d := all[i]
				for i++; i < len(all) && random.IntN(3) == 0 && d.Adjoins(all[i]); i++ {
					d = crdt.Merge(d, all[i])
				}
				left = append(left, payload(d))
			}
			left = append(left, left[random.IntN(len(left))]) // a duplicate
			random.Shuffle(len(left), func(i, k int) { left[i], left[k] = left[k], left[i] })
			for _, p := range left {
				held, lacks := s.Deliver(9, x.id, p)
				if !held && !lacks {
					t.Fatal("a valid payload was rejected")
				}
				switch random.IntN(4) {
				case 0:
					_, _ = s.Read(t.Context(), x.id, Access{Trusted: true}, nil)
				case 1:
					synctest.Sleep(time.Duration(random.IntN(400)) * time.Millisecond)
				case 2:
					evictOne(s, x.id)
				}
				checkMemory(t, s)
				checkQueues(t, s)
			}
			for _, p := range left {
				s.Deliver(9, x.id, p)
			}
			deliver(t, s, x.id, whole(last)) // as a sender does when its delta's base is missing
			if err := s.Flush(t.Context()); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
			want := crdt.AppendState(nil, last)
			if got := db.state(x.id); got == nil || !bytes.Equal(crdt.AppendState(nil, got), want) {
				t.Errorf("the store has %s, want %s", dumpOf(got), dumpOf(last))
			}
			got, err := s.Read(t.Context(), x.id, Access{Trusted: true}, nil)
			if err != nil || !bytes.Equal(crdt.AppendState(nil, got), want) {
				t.Errorf("the cart is %s, want %s (%v)", dumpOf(got), dumpOf(last), err)
			}
			synctest.Wait()
			wantNothingUnsaved(t, s)
			checkMemory(t, s)
			checkIndex(t, s)
			if err := s.Close(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
	})
}

// A delta that arrives during a commit is not released with the committed ones, and does not keep them in memory.
func TestFragmentsArriveDuringACommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		s := start(t, sharedOptions(db, peers))
		x := newPeerCart(t, time.Now(), 50)
		deliver(t, s, x.id, payload(x.deltas[0]))
		size := s.Stats().Memory
		for i := range 50 { // one more delta during each commit
			entered, release := db.blockCommits()
			<-entered
			deliver(t, s, x.id, payload(x.deltas[i+1]))
			checkQueues(t, s)
			release()
			synctest.Wait()
			if got := s.Stats().Memory; got > 3*size {
				t.Fatalf("memory grew to %d bytes after %d deltas", got, i+1)
			}
			if fragmentsOf(s, x.id) == 0 {
				t.Fatal("a delta was released with a commit that did not have it")
			}
			checkMemory(t, s)
		}
		synctest.Sleep(time.Second)
		if fragmentsOf(s, x.id) != 0 || linesOf(db.state(x.id)) != "A=50" {
			t.Errorf("got %d fragments and %q in the store, want none and A=50", fragmentsOf(s, x.id), linesOf(db.state(x.id)))
		}
	})
}

// A load that read the store before the cart's fragments were saved still includes them.
func TestFragmentsThatAreSavedDuringALoad(t *testing.T) {
	for _, how := range []string{"saved", "marked"} {
		t.Run(how, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				db, peers := newFakeStore(), newFakeReplicator()
				s := start(t, sharedOptions(db, peers))
				x := newPeerCart(t, time.Now(), 2)
				deliver(t, s, x.id, payload(x.deltas[0]), payload(x.deltas[1]), payload(x.deltas[2]))
				gate := make(chan struct{})
				db.hookLoad(func(context.Context, rules.ID) error { <-gate; return rules.ErrNotFound }) // the result as of the start of the load
				read := make(chan error, 1)
				go func() {
					state, err := s.Read(t.Context(), x.id, Access{Token: &x.token}, nil)
					if err == nil && linesOf(state) != "A=2" {
						t.Errorf("the cart shows %q, want A=2", linesOf(state))
					}
					read <- err
				}()
				synctest.Wait()
				if how == "saved" {
					if err := s.Flush(t.Context()); err != nil {
						t.Fatal(err)
					}
				} else {
					s.Mark(9, x.id, watermark{stored: extentOf(x.states[2])}.encode())
				}
				synctest.Wait()
				close(gate)
				if err := <-read; err != nil {
					t.Error(err)
				}
				checkMemory(t, s)
				checkIndex(t, s)
			})
		})
	}
}

// Saved fragments that were kept for a load are released even if the load fails.
func TestFragmentsOfALoadThatFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		s := start(t, sharedOptions(db, peers))
		x := newPeerCart(t, time.Now(), 3)
		deliver(t, s, x.id, payload(x.deltas[2])) // its base is missing
		gate := make(chan struct{})
		db.hookLoad(func(context.Context, rules.ID) error { <-gate; return errors.New("unreachable") })
		read := make(chan error, 1)
		go func() { _, err := s.Read(t.Context(), x.id, Access{Trusted: true}, nil); read <- err }()
		synctest.Wait()
		if err := s.Flush(t.Context()); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if fragmentsOf(s, x.id) != 1 {
			t.Errorf("got %d fragments during the load, want 1", fragmentsOf(s, x.id))
		}
		close(gate)
		wantReason(t, <-read, rules.Unavailable)
		if fragmentsOf(s, x.id) != 0 || s.Stats().Memory != 0 {
			t.Errorf("%d fragments and %d bytes are left after the load", fragmentsOf(s, x.id), s.Stats().Memory)
		}
	})
}

// A watermark releases exactly the fragments that it reports as saved.
func TestWatermarksReleaseFragments(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x := newPeerCart(t, time.Now(), 6)
		for _, c := range []struct {
			name string
			mark watermark
			left int
		}{
			{"for everything", watermark{stored: extentOf(x.states[6])}, 0},
			{"for more than the fragments", watermark{stored: extent{vv: crdt.VV{{Replica: 7, Seq: 9}, {Replica: 77, Seq: 99}}}}, 0},
			{"for a tombstone", watermark{stored: extent{erased: true}}, 0},
			{"for the first fragment", watermark{stored: extentOf(x.states[2])}, 1},
			{"for only the last fragment", watermark{base: x.states[4].VV, stored: extentOf(x.states[6])}, 1},
			{"for part of a fragment", watermark{stored: extentOf(x.states[1])}, 2},
			{"for another replica's events", watermark{stored: extent{vv: crdt.VV{{Replica: 78, Seq: 99}}}}, 2},
			{"for durable but unsaved events", watermark{durable: extentOf(x.states[6])}, 2},
		} {
			db, peers := newFakeStore(), newFakeReplicator()
			s := New(sharedOptions(db, peers))
			deliver(t, s, x.id, payload(crdt.Merge(crdt.Merge(x.deltas[0], x.deltas[1]), x.deltas[2])))
			deliver(t, s, x.id, payload(crdt.Merge(x.deltas[5], x.deltas[6])))
			s.Mark(9, x.id, c.mark.encode())
			if got := fragmentsOf(s, x.id); got != c.left {
				t.Errorf("a watermark %s leaves %d fragments, want %d", c.name, got, c.left)
			}
			checkMemory(t, s)
			checkQueues(t, s)
			if err := s.Close(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
	})
}

// A write that arrives while another owner saves the cart must not make the saved writes count as unsaved.
func TestPartialWatermarkUpdatesTheAgeOfFragments(t *testing.T) {
	const step = 100 * time.Millisecond
	synctest.Test(t, func(t *testing.T) {
		peers := newFakeReplicator()
		peers.rank = 2 // this node's own save is not due during the test
		s := start(t, sharedOptions(newFakeStore(), peers))
		x := newPeerCart(t, time.Now(), 6)
		for _, i := range []int{0, 1, 2, 5, 6} { // two fragments
			deliver(t, s, x.id, payload(x.deltas[i]))
			synctest.Sleep(step)
		}
		for _, c := range []struct {
			name string
			mark watermark
			want time.Duration
		}{
			{"for later changes alone", watermark{base: x.states[4].VV, stored: extentOf(x.states[5])}, 5 * step},
			{"for part of the first fragment", watermark{stored: extentOf(x.states[1])}, 3 * step},
			{"that is out of date", watermark{stored: extentOf(x.states[0])}, 3 * step},
			{"for the first fragment", watermark{stored: extentOf(x.states[2])}, 2 * step},
			{"for part of the second fragment", watermark{stored: extentOf(x.states[5])}, step},
			{"for everything", watermark{stored: extentOf(x.states[6])}, 0},
		} {
			s.Mark(9, x.id, c.mark.encode())
			if got := s.Stats().OldestUnsaved; got != c.want {
				t.Errorf("after a watermark %s, the oldest unsaved change is %v old, want %v", c.name, got, c.want)
			}
			checkQueues(t, s)
		}
	})
}

// Fragments that add up to a whole cart serve clients and peers, even if the database lacks the cart or is unreachable.
func TestFragmentsFormAWholeCart(t *testing.T) {
	for _, cause := range []error{rules.ErrNotFound, errors.New("unreachable")} {
		synctest.Test(t, func(t *testing.T) {
			db, peers := newFakeStore(), newFakeReplicator()
			s := start(t, sharedOptions(db, peers))
			db.hookLoad(func(context.Context, rules.ID) error { return cause })
			x := newPeerCart(t, time.Now(), 2)
			deliver(t, s, x.id, payload(x.deltas[1]))
			if p, known := s.Recall(x.id); !known || !bytes.Equal(p, whole(new(crdt.State))) {
				t.Errorf("Recall of a partial cart: got %x, %v; want an empty state and true", p, known)
			}
			_, err := s.Read(t.Context(), x.id, Access{Trusted: true}, nil)
			wantReason(t, err, rules.Unavailable)
			deliver(t, s, x.id, payload(x.deltas[0]))
			if p, known := s.Recall(x.id); !known || !bytes.Equal(p, whole(x.states[1])) {
				t.Errorf("Recall: got %x, %v; want the whole cart and true", p, known)
			}
			x.client(t, s).want("A=1")
			x.client(t, s).begin("", addN("B", 1))
			if len(peers.sent) != 1 {
				t.Error("a write to the cart was not replicated")
			}
			peers.acknowledge(0)
			x.client(t, s).want("A=1 B=1")
		})
	}
}

// A fragment stops growing at maxMerged, which bounds the cost of decoding it.
func TestFragmentSizeIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := start(t, sharedOptions(newFakeStore(), newFakeReplicator()))
		x := newPeerCart(t, time.Now(), 1000)
		for _, d := range x.deltas {
			deliver(t, s, x.id, payload(d))
		}
		if n := fragmentsOf(s, x.id); n < 2 || n > 20 {
			t.Errorf("got %d fragments, want 2 to 20", n)
		}
		checkMemory(t, s)
		x.client(t, s).want("A=1000")
		if n := fragmentsOf(s, x.id); n != 0 {
			t.Errorf("%d fragments are left after the load", n)
		}
		checkMemory(t, s)
	})
}

// A delta whose base is missing does not block other deltas, in memory or in the store.
func TestGapBlocksNoOtherFragment(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		s := start(t, sharedOptions(db, newFakeReplicator()))
		x := newPeerCart(t, time.Now(), 2)
		b := author{t, 5, time.Now()}
		_, lost := b.step(x.states[0], addN("B", 1))
		gap, _ := b.step(lost, addN("B", 1))
		deliver(t, s, x.id, payload(gap), payload(x.deltas[0]), payload(x.deltas[1]))
		c := author{t, 6, time.Now()}
		late, _ := c.step(x.states[0], addN("C", 1))
		deliver(t, s, x.id, payload(late))
		if err := s.Flush(t.Context()); err != nil {
			t.Fatal(err)
		}
		if got := db.state(x.id); got == nil || linesOf(got) != "A=1 C=1" {
			t.Errorf("the store has %s, want A=1 C=1", dumpOf(got))
		}
	})
}

// A load takes the contents of a verified local store as durable, and would acknowledge a retry on that basis.
func TestLocalStoreGetsOnlySafeFragments(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, x := newFakeStore(), newPeerCart(t, time.Now(), 2)
		s := start(t, Options{Store: db, Replicator: newFakeReplicator(), Tolerate: 2})
		synctest.Wait()
		deliver(t, s, x.id, whole(x.states[1]))
		s.Deliver(8, x.id, payload(x.deltas[2])) // from another sender, so that it is a fragment of its own

		for _, confirmed := range x.states[1:] {
			s.Mark(9, x.id, watermark{durable: extentOf(confirmed)}.encode())
			synctest.Wait()
			if got, want := dumpOf(db.state(x.id)), dumpOf(confirmed); got != want {
				t.Errorf("the store has %s, want %s", got, want)
			}
		}
	})
}

// A saved fragment stays in memory during a load. A delta that continues it must not count as saved too.
func TestDeltaAfterASavedFragmentIsSaved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, x := newFakeStore(), newPeerCart(t, time.Now(), 2)
		s := start(t, sharedOptions(db, newFakeReplicator()))
		gate := make(chan struct{})
		db.hookLoad(func(context.Context, rules.ID) error {
			<-gate
			return nil
		})
		write := x.client(t, s).begin("", addN("B", 1))

		for _, d := range x.deltas {
			deliver(t, s, x.id, payload(d))
			s.table.FlushNow()
			synctest.Wait()
		}
		wantInStore(t, db, x.id, "A=2")

		close(gate)
		<-write
	})
}

// A spill file needs all unsaved fragments. Another region shows what it gets, so it must get only the confirmed ones.
func TestUnconfirmedFragmentIsSpilledButNotDurable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x := newPeerCart(t, time.Now(), 2)
		db := newFakeStore()
		s := start(t, Options{Store: db, Shared: db, Replicator: newFakeReplicator(), Tolerate: 2})
		deliver(t, s, x.id, whole(x.states[1]))
		s.Mark(9, x.id, watermark{durable: extentOf(x.states[1])}.encode())
		deliver(t, s, x.id, payload(x.deltas[2]))

		durable := joined(t, new(crdt.State), s.UnsavedDurable(x.id)...)
		if got := linesOf(durable); got != "A=1" {
			t.Errorf("the durable changes give %q, want A=1", got)
		}

		spilled := new(crdt.State)
		for _, change := range s.EachLacking {
			spilled = joined(t, spilled, change)
		}
		if got := linesOf(spilled); got != "A=2" {
			t.Errorf("the spilled changes give %q, want A=2", got)
		}
	})
}

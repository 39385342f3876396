package cart

import (
	"bytes"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"cartd/crdt"
)

// A watermark relieves this node of saving, so no part of a damaged one may count.
func TestMalformedWatermarkReleasesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		peers := newFakeReplicator()
		s := start(t, sharedOptions(newFakeStore(), peers))
		c := createUnsaved(t, s, peers)
		valid := watermark{stored: extentOf(c.read())}.encode()

		trailing := slices.Concat(valid, []byte{0})
		undecodable := slices.Clone(valid)
		undecodable[4] ^= 0xff // the first byte after the length
		malformed := [][]byte{trailing, undecodable}
		for n := range valid {
			malformed = append(malformed, valid[:n:n])
		}

		for _, encoded := range malformed {
			s.Mark(9, c.id, encoded)
			if s.Saved(c.id) {
				t.Fatalf("the cart counts as saved after the watermark %x", encoded)
			}
		}
		if got := s.Stats().Refused.Malformed; int(got) != len(malformed) {
			t.Errorf("%d watermarks were counted as malformed, want %d", got, len(malformed))
		}

		s.Mark(9, c.id, valid)
		if !s.Saved(c.id) {
			t.Error("the intact watermark was ignored")
		}
	})
}

// offeringPeers passes the payloads for a single peer to a function.
type offeringPeers struct {
	*fakeReplicator
	offer func(id [16]byte, payload []byte)
}

func (p offeringPeers) Offer(_ uint64, id [16]byte, payload []byte) { p.offer(id, payload) }

// A non-owner is not sent a cart's tombstone. It has to ask the owners, or it could pass on its copy of an erased cart.
func TestNonOwnerLearnsOfAnErasure(t *testing.T) {
	for name, tombstone := range map[string][]byte{"live": nil, "erased": whole(&crdt.State{Erased: true})} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				peers := newFakeReplicator()
				nonOwner := start(t, Options{Replicator: peers, Placed: true})
				reply := func(id [16]byte, payload []byte) { deliver(t, nonOwner, id, payload) }
				owner := start(t, Options{Replicator: offeringPeers{newFakeReplicator(), reply}})
				synctest.Wait()

				x := newPeerCart(t, time.Now(), 1)
				deliver(t, nonOwner, x.id, whole(x.states[1]))
				deliver(t, owner, x.id, whole(x.states[1]))
				if tombstone != nil {
					deliver(t, owner, x.id, tombstone)
				}
				synctest.Wait()

				nonOwner.Erasure(x.id)
				if len(peers.marks) != 1 {
					t.Fatalf("got %d queries, want 1", len(peers.marks))
				}
				owner.Mark(9, x.id, peers.marks[0])
				synctest.Wait()

				if got := nonOwner.Erasure(x.id); !bytes.Equal(got, tombstone) {
					t.Errorf("got the tombstone %x, want %x", got, tombstone)
				}
			})
		})
	}
}

// wantLastWatermark checks the newest watermark that was sent to the peers.
func wantLastWatermark(t *testing.T, peers *fakeReplicator, want watermark) {
	t.Helper()
	synctest.Wait()

	peers.mu.Lock()
	defer peers.mu.Unlock()
	if len(peers.marks) == 0 {
		t.Fatal("no watermark was sent")
	}
	if got := peers.marks[len(peers.marks)-1]; !bytes.Equal(got, want.encode()) {
		t.Errorf("got the watermark %x, want %x", got, want.encode())
	}
}

// Peers drop the changes that a watermark reports as saved, and show those that it reports as durable.
func TestWatermarkOmitsAWriteDuringTheCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), newFakeReplicator()
		c := create(t, start(t, Options{Store: db, Shared: db, Replicator: peers, Tolerate: 2}))
		entered, release := db.blockCommits()
		first := c.begin("", addN("A", 1))
		<-entered
		second := c.begin("", addN("A", 1))

		release()
		saved := extentOf(wantResponse(t, first, "A=1").State)

		wantLastWatermark(t, peers, watermark{stored: saved, durable: saved})
		<-second
	})
}

// Another node may have the only copy of a fragment's base.
func TestWatermarkOfAFragmentOmitsItsBase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		peers, x := newFakeReplicator(), newPeerCart(t, time.Now(), 2)
		s := start(t, sharedOptions(newFakeStore(), peers))

		deliver(t, s, x.id, payload(x.deltas[2]))
		s.table.FlushNow()

		wantLastWatermark(t, peers, watermark{base: x.states[1].VV, stored: extentOf(x.states[2])})
	})
}

// A peer's watermark describes that peer's local store.
func TestWatermarkLeavesFragmentsToALocalStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, x := newFakeStore(), newPeerCart(t, time.Now(), 1)
		s := start(t, Options{Store: db, Replicator: newFakeReplicator(), Tolerate: 2})
		deliver(t, s, x.id, whole(x.states[1]))

		all := extentOf(x.states[1])
		s.Mark(9, x.id, watermark{stored: all, durable: all}.encode())
		synctest.Wait()

		wantInStore(t, db, x.id, "A=1")
	})
}

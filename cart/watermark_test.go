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

package cart

import (
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/internal/flush"
	"cartd/cart/rules"
	"cartd/cart/store"
)

// Start ids of peers.
const sameZone, otherZone = 1, 2

// zonedPeers has a peer in another zone, unless lost is set.
type zonedPeers struct {
	*fakeReplicator

	prefers bool // the result of PrefersOtherZone
	lost    bool
}

func (z zonedPeers) HoldsInOtherZone(holder uint64) bool { return holder == otherZone }
func (z zonedPeers) ReachesOtherZone() bool              { return !z.lost }
func (z zonedPeers) PrefersOtherZone() bool              { return z.prefers }
func (z zonedPeers) SendToOtherZone(id [16]byte, state []byte, held func(uint64)) {
	z.Spread(id, state, held)
}

func (z zonedPeers) acknowledgeLast(holder uint64) { z.sent[len(z.sent)-1].held(holder) }

func addInTwoZones(key string) Request {
	return Request{Key: key, Steps: stepsOf([]rules.Command{addN("A", 1)}), Durability: store.Default.InTwoZones()}
}

func (c *client) beginInTwoZones(key string) <-chan response {
	responses := make(chan response, 1)
	go func() {
		result, err := c.try(addInTwoZones(key))
		responses <- response{result: result, err: err}
	}()
	synctest.Wait()
	return responses
}

// withZones runs test on a saved cart, while the database commits nothing more.
func withZones(t *testing.T, test func(*testing.T, *client, zonedPeers)) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), zonedPeers{fakeReplicator: newFakeReplicator()}
		c := create(t, start(t, Options{Store: db, Shared: db, Replicator: peers}))
		_, release := db.blockCommits()
		defer release()
		test(t, c, peers)
	})
}

func TestZonesNeedOnlyTheDelta(t *testing.T) {
	withZones(t, func(t *testing.T, c *client, peers zonedPeers) {
		for _, lines := range []string{"A=1", "A=2"} {
			write := c.beginInTwoZones("")
			peers.acknowledgeLast(sameZone)
			wantPending(t, write)
			peers.acknowledgeLast(otherZone)
			wantResponse(t, write, lines)
		}
		if n := len(peers.spreads()); n > 0 {
			t.Errorf("the whole cart was sent %d times", n)
		}
	})
}

func TestZonesCoverPredecessors(t *testing.T) {
	for name, writeFirst := range map[string]func(*client, zonedPeers){
		"held in the same zone": func(c *client, peers zonedPeers) {
			write := c.begin("", addN("A", 1))
			peers.acknowledgeLast(sameZone)
			<-write
		},
		"its holder was lost": func(c *client, peers zonedPeers) {
			write := c.beginInTwoZones("")
			peers.acknowledgeLast(otherZone)
			<-write
			c.s.Lost(otherZone)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withZones(t, func(t *testing.T, c *client, peers zonedPeers) {
				writeFirst(c, peers)
				write := c.beginInTwoZones("")
				peers.acknowledgeLast(otherZone)
				wantPending(t, write)
				peers.spreads()[0].held(otherZone)
				wantResponse(t, write, "A=2")
			})
		})
	}
}

func TestZonesApplyToARetry(t *testing.T) {
	withZones(t, func(t *testing.T, c *client, peers zonedPeers) {
		write := c.beginInTwoZones("key")
		peers.acknowledgeLast(sameZone)
		wantReason(t, (<-write).err, rules.NotDurable)

		retry := c.beginInTwoZones("key")
		wantPending(t, retry)
		peers.acknowledgeLast(otherZone)
		wantReplayed(t, wantResponse(t, retry, "A=1"), true)
	})
}

func TestZonesWithoutAnotherZone(t *testing.T) {
	for name, test := range map[string]struct{ clustered, shared bool }{
		"cluster on a database": {true, true}, "cluster with local stores": {true, false},
		"alone on a database": {false, true}, "alone with a local store": {false, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				db := newFakeStore()
				o := Options{Store: db, Shared: sharedIf(test.shared, db)}
				if test.clustered {
					o.Replicator = &promptPeers{fakeReplicator: newFakeReplicator()}
				}
				c := create(t, start(t, o))
				result, err := c.try(addInTwoZones(""))
				if !test.shared {
					wantReason(t, err, rules.NotDurable)
					c.want("")
				} else if err != nil || !result.Reached.Database {
					t.Errorf("got %v, %v; want a commit", result.Reached, err)
				}
			})
		})
	}
}

// A cart can be durable and saved locally while its request still waits for another zone.
func TestCartStaysUntilAnotherZoneHoldsTheWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		peers := zonedPeers{fakeReplicator: newFakeReplicator()}
		s := start(t, Options{Store: newFakeStore(), Replicator: peers})
		synctest.Wait() // for the first scan of the store
		c := createUnsaved(t, s, peers.fakeReplicator)

		add := c.beginInTwoZones("")
		peers.acknowledgeLast(sameZone)
		if evictOne(s, c.id) {
			t.Error("the cart was evicted")
		}

		for _, whole := range peers.spreads() {
			whole.held(otherZone)
		}
		wantResponse(t, add, "A=3")
	})
}

// preferZonesFor mirrors package resident.
const preferZonesFor = flush.HedgeAfter + flush.SpreadAfter

// withPreferredZone runs test on a saved cart, at a node on a shared database that prefers another zone.
func withPreferredZone(t *testing.T, lost bool, test func(*testing.T, *client, *fakeStore, zonedPeers)) {
	synctest.Test(t, func(t *testing.T) {
		db, peers := newFakeStore(), zonedPeers{fakeReplicator: newFakeReplicator(), prefers: true, lost: lost}
		c := create(t, start(t, Options{Store: db, Shared: db, Replicator: peers}))
		test(t, c, db, peers)
	})
}

// Values of zonedPeers.lost.
const zoneLinked, zoneLost = false, true

func TestDefaultWriteWaitsForAnotherZone(t *testing.T) {
	withPreferredZone(t, zoneLinked, func(t *testing.T, c *client, _ *fakeStore, peers zonedPeers) {
		write := c.begin("key", addN("A", 1))
		peers.acknowledgeLast(sameZone)
		retry := c.begin("key", addN("A", 1))
		wantPending(t, write)
		wantPending(t, retry)

		peers.acknowledgeLast(otherZone)
		wantResponse(t, write, "A=1")
		wantResponse(t, retry, "A=1")
		if n := len(peers.spreads()); n > 0 {
			t.Errorf("the whole cart was sent %d times", n)
		}
	})
}

func TestDefaultWriteCommitsInPlaceOfAnotherZone(t *testing.T) {
	for name, test := range map[string]struct {
		lost  bool
		delay time.Duration
	}{
		"the zone is slow": {zoneLinked, flush.HedgeAfter},
		"the zone is lost": {zoneLost, 0},
	} {
		t.Run(name, func(t *testing.T) {
			withPreferredZone(t, test.lost, func(t *testing.T, c *client, _ *fakeStore, peers zonedPeers) {
				write := c.begin("", addN("A", 1))
				peers.acknowledgeLast(sameZone)
				synctest.Sleep(test.delay)

				if result := wantResponse(t, write, "A=1"); !result.Reached.Database {
					t.Errorf("got %v, want a commit", result.Reached)
				}
				if n := len(peers.spreads()); n > 0 {
					t.Errorf("the whole cart was sent %d times, although the database works", n)
				}
			})
		})
	}
}

// The limit includes the wait for the write quorum, so that slow writes do not become slower.
func TestDefaultWriteGivesUpOnOtherZones(t *testing.T) {
	for _, quorumAfter := range []time.Duration{0, preferZonesFor - 10*time.Millisecond} {
		withPreferredZone(t, zoneLinked, func(t *testing.T, c *client, db *fakeStore, peers zonedPeers) {
			_, release := db.blockCommits()
			defer release()

			write := c.begin("", addN("A", 1))
			synctest.Sleep(quorumAfter)
			peers.acknowledgeLast(sameZone)
			synctest.Sleep(preferZonesFor - quorumAfter - time.Millisecond)
			wantPending(t, write)

			synctest.Sleep(time.Millisecond)
			wantResponse(t, write, "A=1")
		})
	}
}

func TestDefaultWriteOnLocalStores(t *testing.T) {
	for name, lost := range map[string]bool{"the zone is slow": zoneLinked, "the zone is lost": zoneLost} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				peers := zonedPeers{fakeReplicator: newFakeReplicator(), prefers: true, lost: lost}
				s := start(t, Options{Store: newFakeStore(), Replicator: peers})
				synctest.Wait() // for the first scan of the store
				x := newPeerCart(t, time.Now(), 0)
				deliver(t, s, x.id, payload(x.deltas[0]))

				write := x.client(t, s).begin("", addN("A", 1))
				peers.acknowledgeLast(sameZone)
				if !lost {
					synctest.Sleep(flush.HedgeAfter)
					wantPending(t, write)
					peers.spreads()[1].held(otherZone) // the first brought the predecessors to the slow peer
				}
				wantResponse(t, write, "A=1")
			})
		})
	}
}

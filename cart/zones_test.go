package cart

import (
	"testing"
	"testing/synctest"

	"cartd/cart/internal/source"
	"cartd/cart/rules"
	"cartd/cart/store"
)

// Start ids of peers.
const sameZone, otherZone = 1, 2

// zonedPeers has a peer in another zone.
type zonedPeers struct {
	*fakeReplicator
	source.Topology // for the methods that these tests do not reach
}

func (z zonedPeers) HoldsInOtherZone(holder uint64) bool { return holder == otherZone }
func (z zonedPeers) ReachesOtherZone() bool              { return true }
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
		c := create(t, start(t, Options{Store: db, Shared: true, Replicator: peers}))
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
				o := Options{Shared: test.shared}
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

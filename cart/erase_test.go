package cart

import (
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
)

// laggingPeers acknowledge changes immediately, but the slowest of them takes lag to answer a fetch.
type laggingPeers struct {
	*promptPeers
	lag time.Duration
}

func (p laggingPeers) Fetch(_ [16]byte, _ bool, answer func([][]byte, bool)) {
	time.AfterFunc(p.lag, func() { answer(nil, p.lag < time.Second) })
}

// An erasure returns once all peers have it, but waits at most erasureWait for a hung peer. A read afterward gets
// not-found without waiting.
func TestErasureWaitsForPeers(t *testing.T) {
	for _, lag := range []time.Duration{erasureWait / 2, time.Second} {
		synctest.Test(t, func(t *testing.T) {
			o := sharedOptions(newFakeStore(), nil)
			o.Replicator = laggingPeers{&promptPeers{fakeReplicator: newFakeReplicator()}, lag}
			c := create(t, start(t, o))
			seen := rules.ContextOf(c.read().VV)
			began := time.Now()
			if _, err := c.s.Erase(t.Context(), &Request{Cart: c.id, Access: c.access()}); err != nil {
				t.Fatal(err)
			}
			_, err := c.s.Read(t.Context(), c.id, c.access(), seen)
			wantReason(t, err, rules.NotFound)
			if took := time.Since(began); took != min(lag, erasureWait) {
				t.Errorf("erasing and reading took %v with a peer that lags by %v", took, lag)
			}
		})
	}
}

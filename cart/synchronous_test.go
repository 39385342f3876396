package cart

import (
	"testing"
	"testing/synctest"

	"cartd/cart/rules"
	"cartd/cart/store"
)

// synchronousStore is a store whose commits always wait for a standby.
type synchronousStore struct{ *fakeStore }

func (synchronousStore) Synchronous() bool { return true }

// A peer may have read a change that only the primary has, so its watermark does not prove that the standby has it.
func TestWatermarkDoesNotReplaceASynchronousCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		s := start(t, sharedOptions(synchronousStore{db}, newFakeReplicator()))
		c := create(t, s)
		entered, releaseFirst := db.blockCommits()
		first := c.begin("", addN("A", 1))
		<-entered
		_, releaseSecond := db.blockCommits()
		defer releaseSecond()
		second := c.begin("", addN("A", 1))

		s.Mark(9, c.id, watermark{stored: extentOf(inspect(s, c.id).Latest)}.encode())
		releaseFirst()
		wantResponse(t, first, "A=1")
		wantPending(t, second)

		releaseSecond()
		wantResponse(t, second, "A=2")
	})
}

// A retry can load a write whose commit was interrupted before the standby had it.
func TestReplayWaitsForASynchronousCommit(t *testing.T) {
	for _, want := range []store.Durability{store.Database, store.Default.InTwoZones()} {
		synctest.Test(t, func(t *testing.T) {
			db := newFakeStore()
			s := start(t, sharedOptions(synchronousStore{db}, newFakeReplicator()))
			c := create(t, s)
			q := Request{Key: "k", Durability: want, Steps: []rules.Step{{Command: addN("A", 1)}}}
			c.request(q)

			other := c.at(start(t, sharedOptions(synchronousStore{db}, newFakeReplicator())))
			_, release := db.blockCommits()
			defer release()
			retry := make(chan response, 1)
			go func() {
				result, err := other.try(q)
				retry <- response{result, err}
			}()
			synctest.Sleep(2 * hedgeAfter)
			wantPending(t, retry)

			release()
			wantReplayed(t, wantResponse(t, retry, "A=1"), true)
		})
	}
}

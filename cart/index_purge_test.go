package cart

import (
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
)

// A purge must trigger a scan of a local store, because nothing else does.
func TestLocalPurgeUpdatesTheIndex(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		old := newPeerCart(t, time.Now().Add(-rules.TimeToLive-rules.TimeToPurge-time.Hour), 1)
		db.put(old.id, old.states[1])
		s := start(t, Options{Store: struct{ store.Store }{db}, Replicator: newFakeReplicator()})
		synctest.Wait()
		for range 2 { // a cart that one scan misses may have been saved during that scan
			s.purger.purge()
			synctest.Wait()
		}
		if stored, indexed := db.state(old.id) != nil, s.shard(old.id).isIndexed(old.id); stored || indexed {
			t.Errorf("got stored %v, indexed %v; want neither", stored, indexed)
		}
	})
}

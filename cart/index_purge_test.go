package cart

import (
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
)

// A node with a file of its own has no other reason to read its versions again.
func TestLocalPurgeUpdatesTheIndex(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		old := newPeerCart(t, time.Now().Add(-rules.TimeToLive-rules.TimeToPurge-time.Hour), 1)
		db.put(old.id, old.states[1])
		s := start(t, Options{Store: struct{ store.Store }{db}, Replicator: newFakeReplicator()})
		synctest.Wait()
		for range 2 { // a cart that is missed once may have been saved while the file was read
			s.purger.purge()
			synctest.Wait()
		}
		if stored, indexed := db.state(old.id) != nil, s.shard(old.id).isIndexed(old.id); stored || indexed {
			t.Errorf("got stored %v, indexed %v; want neither", stored, indexed)
		}
	})
}

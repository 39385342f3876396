package cart

import (
	"sync/atomic"
	"testing"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/gossip/replication"
	"cartd/internal/base/wire"
)

func TestBaseIsTheOldestSupportedVersion(t *testing.T) {
	if wire.Base != replication.MinWire {
		t.Errorf("wire.Base is %d, but replication.MinWire is %d", wire.Base, replication.MinWire)
	}
}

// A node that has not heard from the others may lack a customer's carts, so it must neither erase them nor drop their history.
func TestCustomersWaitUntilTheClusterIsKnown(t *testing.T) {
	var version atomic.Uint64
	version.Store(replication.UnknownWire)
	s, _ := startWithCustomers(t, newFakeStore(), Options{Wire: version.Load})

	_, err := s.customers.Erase(t.Context(), "ann", store.Default, nil)
	wantReason(t, err, rules.UpgradePending)
	if s.editor(annAccess).CaughtUp() {
		t.Error("a write may drop history before the cluster is known")
	}

	version.Store(replication.MinWire)
	if _, err := s.customers.Erase(t.Context(), "ann", store.Default, nil); err != nil {
		t.Error(err)
	}
	if !s.editor(annAccess).CaughtUp() {
		t.Error("a write may not drop history, although the cluster is known")
	}
}

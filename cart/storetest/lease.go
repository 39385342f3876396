package storetest

import (
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"cartd/cart/rules"
)

// leases checks that exactly one of several concurrent swaps succeeds, and that the record is not counted as a cart.
func leases(t *testing.T, db Database) {
	s := openShared(t, db)
	if swapped, err := s.SwapLease(t.Context(), []byte("absent"), []byte("next")); swapped || err != nil {
		t.Fatalf("SwapLease of a missing record = %v, %v; want false, nil", swapped, err)
	}
	var old []byte
	for round := range byte(3) {
		var winners atomic.Int64
		var swaps sync.WaitGroup
		for node := range byte(3) {
			swaps.Go(func() {
				if swapped, err := s.SwapLease(t.Context(), old, []byte{round, node}); err != nil {
					t.Error(err)
				} else if swapped {
					winners.Add(1)
				}
			})
		}
		swaps.Wait()
		record, err := s.Lease(t.Context())
		if err != nil || winners.Load() != 1 || len(record) != 2 || record[0] != round {
			t.Fatalf("round %d: %d swaps succeeded, and Lease = %v, %v", round, winners.Load(), record, err)
		}
		old = slices.Clone(record)
	}
	if versions, err := s.VersionsOf(t.Context(), []rules.ID{{}, rules.NewID()}); len(versions) > 0 || err != nil {
		t.Errorf("VersionsOf missing carts = %v, %v; want none", versions, err)
	}
}

package cart

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// refuseAll returns the error of a commit in which the store rejects every cart.
func refuseAll(changes []store.Change) error {
	refused := store.RefusedError{Carts: make(map[rules.ID]error)}
	for _, c := range changes {
		refused.Carts[c.ID] = errRejected
	}
	return refused
}

// Each commit of a workload fails in turn, either alone or with all later ones. Peers acknowledge the writes meanwhile.
func TestAcknowledgedChangesOutlastEachFailedCommit(t *testing.T) {
	faults := map[string]func([]store.Change) error{
		"unavailable": func([]store.Change) error { return store.ErrUnavailable },
		"rejected":    refuseAll,
	}
	for name, fault := range faults {
		for _, shared := range []bool{false, true} {
			for _, lasting := range []bool{false, true} {
				t.Run(fmt.Sprintf("%s, shared %t, lasting %t", name, shared, lasting), func(t *testing.T) {
					failEachCommit(t, fault, shared, lasting)
				})
			}
		}
	}
}

func failEachCommit(t *testing.T, fault func([]store.Change) error, shared, lasting bool) {
	for failing := 1; ; failing++ {
		db := newFakeStore()
		commits := 0
		db.hookCommit(func(_ context.Context, changes []store.Change) error {
			commits++
			stillFailing := lasting && commits > failing
			if commits == failing || stillFailing {
				return fault(changes)
			}
			return nil
		})

		t.Logf("failing commit %d", failing)
		synctest.Test(t, func(t *testing.T) { checkWorkloadIsSaved(t, db, shared) })
		if commits < failing {
			return
		}
	}
}

// checkWorkloadIsSaved changes resident carts and fragments. It then ends the faults of db, and checks its contents.
func checkWorkloadIsSaved(t *testing.T, db *fakeStore, shared bool) {
	s := start(t, Options{Store: db, Shared: sharedIf(shared, db), Replicator: &promptPeers{fakeReplicator: newFakeReplicator()}})
	defer db.failCommits(nil)
	synctest.Wait()
	edited, held, erased := newPeerCart(t, time.Now(), 2), newPeerCart(t, time.Now(), 2), newPeerCart(t, time.Now(), 1)

	for _, step := range []func(){
		func() { deliver(t, s, edited.id, whole(edited.states[1])) },
		func() { edited.client(t, s).do(addN("B", 1)) },
		func() { deliver(t, s, edited.id, whole(edited.states[2])) },
		func() { edited.client(t, s).do(addN("B", 1)) },
		func() { edited.client(t, s).do(addN("B", 1)) },
		func() { deliver(t, s, held.id, whole(held.states[1])) },
		func() { deliver(t, s, held.id, payload(held.deltas[2])) },
		func() { deliver(t, s, erased.id, whole(erased.states[1])) },
		func() { deliver(t, s, erased.id, whole(&crdt.State{Erased: true})) },
	} {
		step()
		s.table.FlushNow()
		synctest.Wait()
		evictOne(s, edited.id) // must spare a cart with unsaved changes
	}

	db.failCommits(nil)
	s.committer.RetryQuarantined()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := s.Flush(ctx); err != nil {
		t.Fatalf("Flush: %v", err)
	}

	wantInStore(t, db, edited.id, "A=2 B=3")
	wantInStore(t, db, held.id, "A=2")
	if got := db.state(erased.id); got == nil || !got.Erased {
		t.Errorf("the store has %s, want a tombstone", dumpOf(got))
	}
}

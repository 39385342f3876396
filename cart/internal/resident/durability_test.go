package resident

import (
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/internal/flush"
	"cartd/cart/internal/source"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/cart/storetest/memstore"
	"cartd/crdt"
)

// A holder that was down when the acknowledgements were counted counts again once it is back.
func TestReturningHolderCounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		peers := newStubPeers(2)
		table := start(t, source.Options{Replicator: peers, Tolerate: 2}, Options{})
		r := table.newCart(rules.NewID(), 5, 0)
		if err := table.insert(table.shard(r.id), r); err != nil {
			t.Fatal(err)
		}
		c := &Change{state: r.latest}
		r.pushLocked(c)
		_, held := r.wholeLocked()
		r.Unlock()

		held(1)
		peers.gone.Store(1)
		held(2)
		if c.safe {
			t.Error("a dead holder was counted")
		}
		peers.gone.Store(0)
		held(2)
		if !c.durable {
			t.Error("a holder that came back was not counted")
		}
	})
}

// A peer that has not seen a compaction still lists the replicas that it dropped, which may include this node's own.
func TestPeerMayListADroppedReplicaOfThisNode(t *testing.T) {
	table := start(t, source.Options{}, Options{})
	r := table.newCart(rules.NewID(), 1, 0)
	old, _ := r.latest.Apply(crdt.Event{Replica: r.replica, Day: 5}.Touch(r.latest))
	r.latest, _ = old.Apply(crdt.Event{Replica: 2, Day: 9}.Compact(old, 7, nil))
	if err := table.joinOneLocked(r, &crdt.Delta{State: *old}, true, 0); err != nil {
		t.Error(err)
	}
}

// A pending change is not abandoned while the database commits other carts.
func TestWriteWaitsWhileTheDatabaseCommits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := &stubStore{Store: memstore.New(), gate: make(chan struct{})}
		table := start(t, source.Options{Shared: db, Replicator: newStubPeers(0)}, Options{})
		var other sync.WaitGroup
		defer other.Wait()
		other.Go(func() {
			if _, _, err := table.Create(t.Context(), rules.NewID(), 1, firstOutcome(t, 1), store.Default); err != nil {
				t.Errorf("the other cart: %v", err)
			}
		})
		synctest.Wait() // until its commit has begun
		const otherCommit = flush.GiveUpAfter - flush.Tick
		time.AfterFunc(otherCommit, func() { db.gate <- struct{}{} })

		id := rules.NewID()
		began := time.Now()
		_, _, err := table.Create(t.Context(), id, 1, firstOutcome(t, 1), store.Default)
		if !errors.Is(err, ErrNotDurable) {
			t.Errorf("got %v, want ErrNotDurable", err)
		}
		afterLastCommit := time.Since(began) - otherCommit
		if afterLastCommit < flush.GiveUpAfter || afterLastCommit > flush.GiveUpAfter+2*flush.Tick {
			t.Errorf("the write was abandoned %v after the last commit, want %v", afterLastCommit, flush.GiveUpAfter)
		}
		close(db.gate)
		synctest.Wait()
		if table.Inspect().Cart(id).Durable == nil {
			t.Error("the abandoned write did not become durable with its commit")
		}
	})
}

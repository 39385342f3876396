package resident

import (
	"runtime"
	"strings"
	"testing"

	"cartd/cart/internal/sched"
	"cartd/cart/internal/source"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/cart/storetest/memstore"
	"cartd/crdt"
)

// whileWaitingFor runs call until it waits for the locked cart r. It then calls meanwhile, unlocks r and lets call finish.
func whileWaitingFor(t *testing.T, r *Cart, call, meanwhile func()) {
	t.Helper()
	done := make(chan struct{})
	go func() {
		defer close(done)
		call()
	}()

	for !waitsForMutex("resident.whileWaitingFor") {
		if sched.Closed(done) {
			t.Error("the call did not wait for the cart's lock")
			break
		}
		runtime.Gosched()
	}

	meanwhile()
	r.Unlock()
	<-done
}

// waitsForMutex reports whether a goroutine with the given function in its stack is blocked on a mutex. synctest.Wait cannot
// wait for that.
func waitsForMutex(function string) bool {
	stacks := make([]byte, 256<<10)
	n := runtime.Stack(stacks, true)
	for stack := range strings.SplitSeq(string(stacks[:n]), "\n\n") {
		blocked := strings.Contains(stack, "[sync.Mutex.Lock")
		if blocked && strings.Contains(stack, function) {
			return true
		}
	}
	return false
}

// A cart can be evicted or made idle between its lookup and its lock. Nothing would save a change to that copy.
func TestChangeSurvivesEvictionBeforeTheLock(t *testing.T) {
	h := newHistory(t, 1)
	id := rules.NewID()

	changes := map[string]func(*testing.T, *Table){
		"peer": func(t *testing.T, table *Table) {
			if held, _ := table.Deliver(9, id, crdt.AppendDelta(nil, h.deltas[1])); !held {
				t.Error("the change was rejected")
			}
		},
		"spill file": func(_ *testing.T, table *Table) {
			table.holdSafe(id, h.deltas[1], crdt.AppendDelta(nil, h.deltas[1]))
		},
		"request": func(t *testing.T, table *Table) {
			r, err := table.Acquire(t.Context(), id, source.StoreOnly)
			if err != nil {
				t.Error(err)
				return
			}
			defer r.Unlock()
			r.Append(h.deltas[1], nil, nil, store.Default)
		},
	}
	removals := map[string]func(*shard, *Cart){
		"idle": (*shard).makeIdleLocked,
		"evicted": func(sh *shard, r *Cart) {
			sh.mu.Lock()
			defer sh.mu.Unlock()
			sh.removeLocked(r)
		},
	}

	for origin, change := range changes {
		for removal, removeCart := range removals {
			t.Run(origin+"/"+removal, func(t *testing.T) {
				db := &stubStore{Store: memstore.New(), state: h.states[0], gate: make(chan struct{})}
				defer close(db.gate)
				table := start(t, source.Options{Shared: db, Replicator: newStubPeers(2)}, Options{})
				old := insertClean(t, table, id, h.states[0])

				whileWaitingFor(t, old, func() { change(t, table) }, func() { removeCart(table.shard(id), old) })

				if table.Saved(id) {
					t.Fatal("the change was accepted, but the node has nothing to save")
				}
				r, err := table.Acquire(t.Context(), id, source.StoreOnly)
				if err != nil {
					t.Fatal(err)
				}
				defer r.Unlock()
				if !extentOf(r.Latest()).covers(h.states[1]) {
					t.Error("the cart does not have the change")
				}
			})
		}
	}
}

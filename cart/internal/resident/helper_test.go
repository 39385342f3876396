package resident

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"cartd/cart/internal/source"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/cart/storetest/memstore"
	"cartd/crdt"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// Most behavior of a Table is tested through the Service, in package cart. The tests here need its unexported parts.

// start returns a Table whose committer and flusher run until the test ends. The store is env.Shared if that is set, and
// defaults to a new stubStore.
func start(t testing.TB, env source.Options, o Options) *Table {
	if env.Shared != nil {
		env.Store = env.Shared
	} else if env.Store == nil {
		env.Store = newStubStore()
	}
	o.Observer = noObserver{}
	table := New(source.NewEnv(env), o)
	go table.committer.Run()
	if table.Mode.Clustered() {
		table.Tasks.Go(table.RunFlusher)
	}
	t.Cleanup(func() {
		table.Tasks.Stop()
		if err := table.committer.Close(context.Background()); err != nil {
			t.Errorf("Close: %v", err)
		}
		table.Close()
	})
	return table
}

type noObserver struct{}

func (noObserver) Observe(rules.ID, *crdt.State)  {}
func (noObserver) Appeared(rules.ID, *crdt.State) {}
func (noObserver) Changed(rules.ID)               {}
func (noObserver) NoteKeyUsed()                   {}

// stubStore has the same state for every cart, and discards commits.
type stubStore struct {
	*memstore.Store
	state *crdt.State
	gate  chan struct{} // if not nil, commits wait until it is closed
}

func newStubStore() *stubStore { return &stubStore{Store: memstore.New()} }

func (s *stubStore) Load(context.Context, rules.ID) (*crdt.State, error) {
	if s.state == nil {
		return nil, rules.ErrNotFound
	}
	return s.state, nil
}

func (s *stubStore) Commit(context.Context, []store.Change) error {
	if s.gate != nil {
		<-s.gate
	}
	return nil
}

// stubPeers is a replicator whose peers never respond.
type stubPeers struct {
	source.NoPeers
	linked int
	gone   atomic.Uint64 // the start id of a dead peer
}

func newStubPeers(linked int) *stubPeers {
	return &stubPeers{linked: linked}
}

func (p *stubPeers) Peers() int               { return p.linked }
func (p *stubPeers) Alive(holder uint64) bool { return holder != p.gone.Load() }

func editor(replica crdt.ReplicaID) rules.Editor {
	return rules.Editor{Replica: replica, Limits: rules.DefaultLimits, Trusted: true, Now: rules.Moment{Time: time.Now()}, Clock: time.Now}
}

// firstOutcome returns the outcome of creating an empty cart.
func firstOutcome(t testing.TB, replica crdt.ReplicaID) rules.Outcome {
	t.Helper()
	outcome, err := editor(replica).Create(t.Context(), "EUR", rules.Token{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return outcome
}

// step applies commands to s, and returns the delta and the resulting state.
func step(t testing.TB, by rules.Editor, s *crdt.State, commands ...rules.Command) (*crdt.Delta, *crdt.State) {
	t.Helper()
	var q rules.Request
	for _, command := range commands {
		q.Steps = append(q.Steps, rules.Step{Command: command})
	}
	outcome, err := by.Apply(t.Context(), s, q)
	if err != nil {
		t.Fatal(err)
	}
	return outcome.Delta, outcome.State
}

func add(sku string) rules.Add       { return rules.Add{Line: rules.LineRef{SKU: sku}, Quantity: 1} }
func remove(sku string) rules.Remove { return rules.Remove{Line: rules.LineRef{SKU: sku}} }

// history is a cart's creation and its later changes. deltas[i] leads to states[i].
type history struct {
	states []*crdt.State
	deltas []*crdt.Delta
}

// newHistory returns the history of a cart with n adds of A.
func newHistory(t testing.TB, n int) history {
	s := firstOutcome(t, 77).State
	h := history{[]*crdt.State{s}, []*crdt.Delta{{State: *s}}}
	for range n {
		var d *crdt.Delta
		d, s = step(t, editor(77), s, add("A"))
		h.states = append(h.states, s)
		h.deltas = append(h.deltas, d)
	}
	return h
}

// fiveLines returns a cart of five lines, each with a price, a 24-byte title and its own idempotency key.
func fiveLines(t testing.TB) *crdt.State {
	var q rules.Request
	for k := range 5 {
		command := add(fmt.Sprintf("SKU-%04d", k))
		command.Quantity = 2
		command.UnitPrice = &rules.Money{Amount: 1000, Currency: "EUR"}
		command.Title = new(fmt.Sprintf("The title of product %03d", k))
		q.Steps = append(q.Steps, rules.Step{Key: fmt.Sprint(0, k), Command: command})
	}
	by := editor(NewReplicaID())
	outcome, err := by.Apply(t.Context(), firstOutcome(t, by.Replica).State, q)
	if err != nil {
		t.Fatal(err)
	}
	return outcome.State
}

// insertClean makes state resident as a saved cart, and returns it locked.
func insertClean(t testing.TB, table *Table, id rules.ID, state *crdt.State) *Cart {
	r := table.newCart(id, NewReplicaID(), 0)
	r.latest, r.durable, r.stored = state, state, extentOf(state)
	if err := table.insert(table.shard(id), r); err != nil {
		t.Fatal(err)
	}
	return r
}

// insertIdle makes state resident as an idle cart.
func insertIdle(t testing.TB, table *Table, id rules.ID, state *crdt.State) {
	r := insertClean(t, table, id, state)
	defer r.Unlock()
	table.shard(id).makeIdleLocked(r)
}

package resident

import (
	"testing"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// Updating a version with stepHash or spanHash gives the version of the resulting state.
func TestStepAndSpanHashes(t *testing.T) {
	id := rules.NewID()
	x := newHistory(t, 4)
	b := editor(3)
	d, last := step(t, b, x.states[4], remove("A"), add("B"))
	states, deltas := append(x.states, last), append(x.deltas, d)
	for i := range states {
		for k := i; k < len(states); k++ {
			got := store.VersionHash(id, states[i]) ^ stepHash(id, states[i].VV, states[k].VV)
			if got != store.VersionHash(id, states[k]) {
				t.Errorf("stepHash is wrong from state %d to %d", i, k)
			}
			if k == i {
				continue
			}
			m := deltas[i+1]
			for _, d := range deltas[i+2 : k+1] {
				m = crdt.Merge(m, d)
			}
			if store.VersionHash(id, states[i])^spanHash(id, m) != store.VersionHash(id, states[k]) {
				t.Errorf("spanHash is wrong from state %d to %d", i, k)
			}
		}
	}
}

func TestStepHashFollowsDroppedReplicas(t *testing.T) {
	id, from, to := rules.NewID(), crdt.VV{{Replica: 1, Seq: 1}, {Replica: 2, Seq: 1}, {Replica: 5, Seq: 1}}, crdt.VV{{Replica: 2, Seq: 2}, {Replica: 3, Seq: 1}}
	if got, want := stepHash(id, from, to), store.VectorHash(id, from)^store.VectorHash(id, to); got != want {
		t.Errorf("got %#x, want %#x", got, want)
	}
}

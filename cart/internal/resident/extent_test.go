package resident

import (
	"testing"

	"cartd/crdt"
)

// The merge of two mergeable deltas can be joined wherever either of them can.
func TestMergeable(t *testing.T) {
	x := newHistory(t, 5)
	b := editor(5)
	d, s := step(t, b, x.states[2], add("A"))
	e, s := step(t, b, s, remove("A"))
	f, _ := step(t, b, s, add("B"))
	all := append(x.deltas, d, e, f)
	merges := 0
	for _, p := range all {
		for _, q := range all {
			if p == q || !spanOf(p).mergeable(spanOf(q)) {
				continue
			}
			merges++
			m := crdt.Merge(p, q)
			if !p.Base.Descends(m.Base) || !q.Base.Descends(m.Base) {
				t.Errorf("(%v, %v] and (%v, %v] merge to (%v, %v]", p.Base, p.VV, q.Base, q.VV, m.Base, m.VV)
			}
		}
	}
	if merges == 0 {
		t.Error("no pair of deltas is mergeable")
	}
}

package cart

import (
	"testing"
	"time"

	"cartd/crdt"
)

// The merge of two mergeable deltas can be joined wherever either of them can.
func TestMergeable(t *testing.T) {
	x := newPeerCart(t, time.Now(), 5)
	b := author{t, 5, time.Now()}
	d, s := b.step(x.states[2], addN("A", 1))
	e, s := b.step(s, remove("A"))
	f, _ := b.step(s, addN("B", 1))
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

package sim

import (
	"slices"
	"time"

	"cartd/cart"
	"cartd/crdt"
)

// readableIn is how soon after a death the others show what was acknowledged before.
const readableWithin = 2 * time.Second

// promised is what was acknowledged of a cart at some time.
type ackedWrites struct {
	subject *trackedCart
	acked   crdt.VV
}

// survivors returns the others of its region that know by now what of their files is safe.
func (n *node) survivors() []*node {
	return slices.DeleteFunc(n.region().live(), func(other *node) bool {
		return other == n || other.leaving || !other.isSettled() || other.inSync == 0 || n.world.now-other.inSync < 300*time.Millisecond
	})
}

// survive checks, after a death, that every owner that is left and has what was acknowledged shows it, without a write. Who
// is cut off meanwhile, or cannot load, owes nothing.
func (w *world) survive(left []*node) {
	died := w.now
	var all []ackedWrites
	for _, s := range w.check.subjects {
		if len(s.acked) > 0 {
			all = append(all, ackedWrites{s, s.acked})
		}
	}
	w.sleep(readableWithin, w.healing)
	if w.now < died+readableWithin {
		return
	}
	for _, n := range left {
		for _, p := range all {
			if w.failed() || w.impairedAt >= died-time.Second || w.impaired() || !n.reads(died) {
				return
			}
			w.wantShown(n, p)
		}
	}
}

// reads reports whether the process can load carts, and could since a time.
func (n *node) reads(since time.Duration) bool {
	d := n.store.database
	return !n.dead && !n.closed && !d.down && !d.hung && d.changed < since-time.Second
}

// wantShown checks that a process shows what was acknowledged of a cart, if it has that.
func (w *world) wantShown(n *node, p ackedWrites) {
	s := p.subject
	acked, err := s.model.eventsOf(nil, p.acked)
	has, _ := n.holds(s)
	if err != nil || s.erasing || !n.owns(s.id) || !(extent{events: acked}).events.within(has.events) {
		return
	}
	w.count["survivors"]++
	a := &response{}
	done := make(chan struct{})
	w.start(n, n.name()+" survivor", func() {
		defer close(done)
		state, err := n.service.Read(n.running, s.id, cart.Access{Trusted: true}, nil)
		a.state, a.err = state, err
	})
	w.wait(done, n.gone, nil)
	switch {
	case n.dead || s.erasing || reasonOf(a.err) == cart.ServiceOverCapacity:
	case a.err != nil:
		w.fail("unreadable", "%s holds the acknowledged writes of %s, but reading the cart fails: %v", n.name(), s.label, a.err)
	case !a.state.VV.Descends(p.acked):
		w.fail("unreadable", "%s holds the acknowledged writes of %s, but returns a state without:%s", n.name(), s.label, s.model.listMissing(a.state.VV, p.acked))
	}
}

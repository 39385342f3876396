package sim

import (
	"slices"
	"time"

	"cartd/cart"
	"cartd/cart/rules"
	"cartd/crdt"
)

// readableWithin is how soon after a crash the survivors must serve the writes that were acknowledged before it.
const readableWithin = 2 * time.Second

// ackedWrites is a snapshot of a cart's acknowledged writes.
type ackedWrites struct {
	subject *trackedCart
	acked   crdt.VV
}

// survivors returns the other processes in n's region that have been in sync long enough to know which contents of
// their local stores are safe.
func (n *node) survivors() []*node {
	return slices.DeleteFunc(n.region().live(), func(other *node) bool {
		return other == n || other.leaving || !other.isSettled() || other.inSync == 0 || n.world.now-other.inSync < 300*time.Millisecond
	})
}

// survive checks, after a crash, that each surviving owner serves the acknowledged writes that it holds, without
// needing a new write. It stops checking if the network is impaired or a survivor cannot load carts.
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

// reads reports whether the process can load carts, and its store has been healthy from at least a second before since.
func (n *node) reads(since time.Duration) bool {
	d := n.store.database
	return !n.dead && !n.closed && !d.down && !d.hung && d.changed < since-time.Second
}

// wantShown checks that a read at n returns the acknowledged writes in p, provided that n owns the cart and holds them.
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
	case n.dead || s.erasing || reasonOf(a.err) == rules.ServiceOverCapacity:
	case a.err != nil:
		w.fail("unreadable", "%s holds the acknowledged writes of %s, but reading the cart fails: %v", n.name(), s.label, a.err)
	case !a.state.VV.Descends(p.acked):
		w.fail("unreadable", "%s holds the acknowledged writes of %s, but returns a state without:%s", n.name(), s.label, s.model.listMissing(a.state.VV, p.acked))
	}
}

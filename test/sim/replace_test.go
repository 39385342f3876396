package sim

import (
	"context"
	"slices"
	"time"

	"cartd/gossip/replication"
)

// oftenReplace is the value of FAULT that runs replaceAll instead of resize.
const oftenReplace = "replace all"

// replaceAll doubles the region, and then stops all its first processes at once. The new ones may still be joining.
func (r *region) replaceAll() {
	w := r.machines[0].world
	old, replacements := r.machines[:r.nodes], r.machines[r.nodes:2*r.nodes]
	w.sleepBetween(time.Second, 3*time.Second)
	if !w.until(restartTimeout, w.check.cameBack) {
		return
	}
	for _, m := range replacements {
		m.seed = true
		r.join = append(r.join, m.gossipAddress())
	}
	for _, m := range replacements {
		w.count["joins"]++
		w.boot(m)
	}
	w.sleepBetween(0, 2*time.Second)
	ready := func() bool {
		leaving := slices.ContainsFunc(r.live(), func(n *node) bool { return n.leaving })
		return r.complete() && !leaving && w.linked() && w.check.cameBack()
	}
	if !w.until(restartTimeout, ready) {
		return
	}
	w.count["replacements of all"]++
	for _, m := range old {
		if m.used {
			m.used = false
			w.startFault(func(*world) { w.leave(m) })
		}
	}
}

// mayStop reports whether the process of m can stop without reducing the copies of its carts. With local stores, a write
// quorum must stay.
func (w *world) mayStop(m *machine) bool {
	staying := 0
	for _, other := range m.region.machines {
		if other != m && other.used && !other.process.leaving {
			staying++
		}
	}
	return w.plan.shared || staying > w.plan.tolerate
}

// flush calls Flush. A process that has lost sight of its peers stops without a handover, and its operator must then keep
// its local store. The checkers do not count such stores, so this process stays and tries again.
func (n *node) flush(ctx context.Context) error {
	w := n.world
	for {
		err := n.service.Flush(ctx)
		hasQuorum := n.stayingMembers() > w.plan.tolerate
		if w.plan.shared || hasQuorum || ctx.Err() != nil {
			return err
		}
		w.sleep(100*time.Millisecond, n.gone)
	}
}

// stayingMembers returns the number of other members that n does not know to be draining.
func (n *node) stayingMembers() (count int) {
	for _, m := range n.lan.others() {
		if m.State != replication.Draining && n.core.Alive(m.Start) {
			count++
		}
	}
	return count
}

// discardStore deletes the local store of a process that has stopped cleanly, half of the time.
func (n *node) discardStore() {
	w, m := n.world, n.machine
	if m.file == nil {
		return
	}
	w.count["drains with local stores"]++
	if w.rand.IntN(2) == 0 {
		m.file = newDatabase(w, m.file.name)
		w.trace("the file of %s is deleted", n.name())
	}
}

package sim

import (
	"fmt"
	"testing"
	"time"
)

const (
	// maxFailedEdits is package resident's limit on a node's failed writes to one cart.
	maxFailedEdits = 16
	// fullBudget holds a few small carts.
	fullBudget = 12 << 10
)

// TestOutageFillsMemory keeps writing long after an outage has filled the nodes. In half of the runs, the author has room, and
// only its peers are full.
func TestOutageFillsMemory(t *testing.T) {
	t.Setenv("NODES", "3")
	for name, authorBudget := range map[string]int64{"equal budgets": fullBudget, "one node has room": 1 << 30} {
		t.Run(name, func(t *testing.T) {
			simulateScript(t, "1", func(w *world) { w.fillMemory(authorBudget) })
		})
	}
}

func (w *world) fillMemory(authorBudget int64) {
	w.plan.memory, w.plan.large = fullBudget, false
	w.plan.tolerate = 1 + w.rand.IntN(2)
	w.bootAll()
	r := w.regions[0]
	author := r.machines[0].process
	*author.budget() = authorBudget

	sessions := []*session{w.trackedCartAt(author.machine), w.trackedCartAt(author.machine)}
	lines := 0
	addToAll := func() (acked int) {
		for _, s := range sessions {
			lines++
			q := &request{kind: toWrite, steps: []command{{add, fmt.Sprintf("%0100d", lines), 1}}}
			s.address(q)
			if a := w.call(author, q); !a.lost && a.err == nil {
				acked++
			}
			w.checkPending(s.subject)
		}
		return acked
	}

	w.breakDatabase(r.database)
	for failedRounds := 0; failedRounds < 2*maxFailedEdits && !w.failed(); {
		if acked := addToAll(); acked == 0 {
			failedRounds++
		}
		w.sleep(100*time.Millisecond, nil)
	}
	if !author.service.Stats().MemoryFull && !r.machines[1].process.service.Stats().MemoryFull {
		w.fail("pending", "writes fail, but the nodes do not report full memory")
	}

	r.database.down, r.database.hung, r.database.changed = false, false, w.now
	w.sleep(outageGrace, nil) // each node learns of the database's return from its own next commit
	w.converge()
	w.probeAllNodes()
}

// checkPending checks the pending changes of a cart that has one writer at a time, at one node.
func (w *world) checkPending(s *trackedCart) {
	for _, n := range w.live() {
		if pending := n.memory(s.id).pending; pending > maxFailedEdits {
			w.fail("pending", "%s has %d pending changes of %s", n.name(), pending, s.label)
		}
	}
}

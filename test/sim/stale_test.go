package sim

import (
	"slices"

	"cartd/cart/rules"
	"cartd/crdt"
)

// staleLoad is a load that returned less than the database had. If the node has passed the log entries of the missing commits,
// only its periodic comparison with the database finds them.
type staleLoad struct {
	node   *node
	id     rules.ID
	stored crdt.VV // what the load should have returned
}

// noteStaleLoad records that a load by n has returned a row before latest.
func (c *checker) noteStaleLoad(n *node, id rules.ID, latest row) {
	if latest.state != nil {
		c.staleLoads = append(c.staleLoads, staleLoad{node: n, id: id, stored: latest.state.VV})
	}
}

// staleCarts returns the carts that some node has in memory without the events that a stale load has left out.
func (c *checker) staleCarts() (stale []*trackedCart) {
	for _, l := range c.staleLoads {
		if l.node.dead {
			continue
		}
		memory, s := l.node.memory(l.id), c.byID[l.id]
		remains := memory.resident && !memory.state().VV.Descends(l.stored)
		if remains && !slices.Contains(stale, s) {
			stale = append(stale, s)
		}
	}
	return stale
}

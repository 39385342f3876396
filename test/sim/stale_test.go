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

// staleLoadRemains reports whether a resident cart still lacks events that a stale load has left out.
func (c *checker) staleLoadRemains() bool {
	return slices.ContainsFunc(c.staleLoads, func(l staleLoad) bool {
		if l.node.dead {
			return false
		}
		memory := l.node.memory(l.id)
		return memory.resident && !memory.state().VV.Descends(l.stored)
	})
}

package customerkey

import (
	"cmp"
	"fmt"
	"slices"

	"cartd/gossip/replication"
	"cartd/internal/ops/status"
)

// topic is under which nodes announce their keys.
const topic = "customer-key"

// standing is how far a key has got. Nodes announce these numbers.
type stage int

const (
	configured stage = iota
	serving
	used // it has made carts
)

// claim is a key, and what the nodes that have it say.
type claim struct {
	fingerprint string
	stage       stage
	nodes       int
	holder      string // one of them
}

func (c claim) announcement() string { return fmt.Sprintf("%s %d", c.fingerprint, c.stage) }

// tally sums up by key what this node and the others say.
func tally(own claim, others []replication.Announcement) (_ claim, rivals []claim) {
	all := []claim{own}
	for _, a := range others {
		c := claim{holder: status.ShortName(a.Node) + " in " + a.Region}
		if _, err := fmt.Sscan(a.Value, &c.fingerprint, &c.stage); err != nil {
			continue
		}
		i := slices.IndexFunc(all, func(known claim) bool { return known.fingerprint == c.fingerprint })
		if i < 0 {
			i, all = len(all), append(all, c)
		}
		all[i].stage = max(all[i].stage, c.stage)
		all[i].nodes += max(1, a.Nodes)
	}
	return all[0], all[1:]
}

// compare orders keys by their right to serve.
func (c claim) compare(rival claim) int {
	return cmp.Or(cmp.Compare(c.stage, rival.stage), cmp.Compare(c.nodes, rival.nodes), cmp.Compare(c.fingerprint, rival.fingerprint))
}

// yields returns why a key may not serve beside another, or nil. Of two, one at least yields.
func (c claim) checkAgainst(rival claim) error {
	switch {
	case c.stage == used && rival.stage == used:
		return fmt.Errorf("two different customer keys have both created carts: %s on this node, %s at %s", c.fingerprint, rival.fingerprint, rival.holder)
	case c.compare(rival) < 0:
		return fmt.Errorf("this node's customer key %s differs from the key in use: %s at %s", c.fingerprint, rival.fingerprint, rival.holder)
	}
	return nil
}

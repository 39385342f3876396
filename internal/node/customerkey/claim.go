package customerkey

import (
	"cmp"
	"fmt"
	"slices"

	"cartd/gossip/replication"
	"cartd/internal/ops/status"
)

// stage is how established a key is. A key at a higher stage takes precedence. Nodes announce these numbers, so they
// must not change.
type stage int

const (
	configured stage = iota
	serving
	used // the key has created customer carts
)

// claim summarizes the announcements of all nodes that have the same key.
type claim struct {
	fingerprint string
	stage       stage
	nodes       int
	holder      string // name of one of these nodes, for messages
}

func (c claim) announcement() string { return fmt.Sprintf("%s %d", c.fingerprint, c.stage) }

// tally groups this node's claim and the other nodes' announcements by key. It returns the combined claim of this
// node's key, and the claims of all other keys.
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

// compare orders two claims by precedence: first by stage, then by number of nodes, then by fingerprint. The greater
// claim wins.
func (c claim) compare(rival claim) int {
	return cmp.Or(cmp.Compare(c.stage, rival.stage), cmp.Compare(c.nodes, rival.nodes), cmp.Compare(c.fingerprint, rival.fingerprint))
}

// checkAgainst returns an error if the key of c must not serve customers because of rival. For any two different keys,
// at least one gets an error.
func (c claim) checkAgainst(rival claim) error {
	switch {
	case c.stage == used && rival.stage == used:
		return fmt.Errorf("two different customer keys have both created carts: %s on this node, %s at %s",
			c.fingerprint, rival.fingerprint, rival.holder)
	case c.compare(rival) < 0:
		return fmt.Errorf("this node's customer key %s differs from the key in use: %s at %s", c.fingerprint, rival.fingerprint, rival.holder)
	}
	return nil
}

package rules

import (
	"math/bits"

	"cartd/crdt"
)

// coverage is the join of many short version vectors that are all within a long one. Each write to an old cart needs
// that, and to join them in pairs would take longer than the write.
type coverage struct {
	whole crdt.VV
	seqs  []uint64 // covered, of each entry of whole
	// first is where the replicas begin in whole whose ids have some leading bits. Ids are random, so there are one or two.
	first []int32
	shift int
}

func newCoverage(whole crdt.VV) coverage {
	leading := bits.Len(uint(len(whole)))
	c := coverage{whole, make([]uint64, len(whole)), make([]int32, 1<<leading), 64 - leading}
	for i := len(whole) - 1; i >= 0; i-- {
		c.first[whole[i].Replica>>c.shift] = int32(i)
	}
	return c
}

func (c *coverage) add(vv crdt.VV) {
	for _, d := range vv {
		for i := int(c.first[d.Replica>>c.shift]); i < len(c.whole); i++ {
			if c.whole[i].Replica == d.Replica {
				c.seqs[i] = max(c.seqs[i], d.Seq)
				break
			}
		}
	}
}

// vector returns what is covered.
func (c *coverage) vector() crdt.VV {
	if len(c.uncovered()) == 0 {
		return c.whole
	}
	vv := make(crdt.VV, 0, len(c.whole))
	for i, seq := range c.seqs {
		if seq > 0 {
			vv = append(vv, crdt.Dot{Replica: c.whole[i].Replica, Seq: seq})
		}
	}
	return vv
}

// rest returns the entries of the long vector that are not covered to their end.
func (c *coverage) uncovered() (vv crdt.VV) {
	for i, d := range c.whole {
		if c.seqs[i] < d.Seq {
			vv = append(vv, d)
		}
	}
	return vv
}

package rules

import (
	"math/bits"
	"slices"

	"cartd/crdt"
)

// coverage computes the join of many short version vectors that are all contained in one long vector, whole. Every
// write to an old cart needs this join, and joining the vectors pairwise would take longer than the write itself.
type coverage struct {
	whole crdt.VV
	seqs  []uint64 // highest covered sequence number for each entry of whole
	// first maps the leading bits of a replica id to the first index in whole with those bits. Ids are random, so only
	// one or two entries share them.
	first []int32
	shift int
}

func newCoverage(whole crdt.VV) coverage {
	leading := bits.Len(uint(len(whole)))
	c := coverage{whole, make([]uint64, len(whole)), make([]int32, 1<<leading), 64 - leading}
	for i, w := range slices.Backward(whole) {
		c.first[w.Replica>>c.shift] = int32(i)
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

// vector returns the join of the vectors added so far.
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

// uncovered returns the entries of whole that the added vectors do not fully cover.
func (c *coverage) uncovered() (vv crdt.VV) {
	for i, d := range c.whole {
		if c.seqs[i] < d.Seq {
			vv = append(vv, d)
		}
	}
	return vv
}

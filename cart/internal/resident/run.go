package resident

import (
	"encoding/binary"
	"iter"

	"cartd/crdt"
)

// fragment is a run of encoded deltas that can be merged into one. Merging is deferred, because most fragments are
// saved by another node and dropped before more than their span is needed.
type fragment struct {
	span
	encoded []byte // the deltas in order of arrival, each after a header
	sender  uint64 // the start id of the peer that sent it, or 0
	safe    bool   // a write quorum holds it
	taken   bool   // it is in the current commit
	saved   bool   // the store has it; it is kept while a load that may have read the store earlier is in progress
	pulled  bool   // it was pulled from another region, and is retained under a separate limit
	savedIn period // when it was saved, if it comes from the retained changes; otherwise 0
}

const (
	sizeFragments = 160 // including the shard's map entry
	sizeFragment  = 96
	// maxMerged is the size at which a fragment stops growing, because decoding it takes one merge for each delta in
	// it.
	maxMerged = 16 << 10 // bytes
	// A delta's header has its length in 4 bytes, and the elapsed time of its arrival in 8.
	deltaHeader = 12
)

// size estimates the memory of a fragment that counts against the budget. A retained fragment has its own limit, and must
// not make the node reject the load that borrows it, or changes from peers meanwhile.
func (g *fragment) size() int64 {
	if g.savedIn != 0 {
		return 0
	}
	return int64(sizeFragment + sizeDot*(len(g.base)+len(g.end.vv)) + cap(g.encoded))
}

// append adds the encoding of a delta whose span is o.
func (g *fragment) append(encoded []byte, o span, arrived int64) {
	if g.encoded == nil {
		g.span = o
		g.encoded = make([]byte, 0, deltaHeader+len(encoded))
	} else {
		g.span = g.merge(o)
	}
	g.encoded = binary.BigEndian.AppendUint32(g.encoded, uint32(len(encoded)))
	g.encoded = binary.BigEndian.AppendUint64(g.encoded, uint64(arrived))
	g.encoded = append(g.encoded, encoded...)
}

// parts decodes the fragment's deltas, and yields each with the elapsed time of its arrival.
func (g *fragment) parts() iter.Seq2[*crdt.Delta, int64] {
	return func(yield func(*crdt.Delta, int64) bool) {
		for b := g.encoded; len(b) > 0; {
			end := deltaHeader + binary.BigEndian.Uint32(b)
			arrived := int64(binary.BigEndian.Uint64(b[4:]))
			d, err := crdt.DecodeDelta(b[deltaHeader:end])
			if err != nil {
				panic(err) // it was decoded successfully on arrival
			}
			if !yield(d, arrived) {
				return
			}
			b = b[end:]
		}
	}
}

// delta decodes the fragment and merges it into one delta.
func (g *fragment) delta() (merged *crdt.Delta) {
	for d := range g.parts() {
		if merged != nil {
			d = crdt.Merge(merged, d)
		}
		merged = d
	}
	return merged
}

// unsavedSince returns when the first delta arrived that m does not report as saved, or 0 if there is none.
func (g *fragment) unsavedSince(m watermark) int64 {
	for d, arrived := range g.parts() {
		if !d.Within(m.base, m.stored.vv) {
			return arrived
		}
	}
	return 0
}

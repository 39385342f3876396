package postgres

import (
	"cartd/cart"
	"cartd/crdt"
)

// maxKnown bounds how many carts one generation of a memory holds.
const maxCachedRows = 1 << 14

// known is what a process remembers of a row that it wrote.
type cachedRow struct {
	tag int64
	vv  crdt.VV
}

// tagOf returns what tells a row from what it was before, and from what others made of what it was before:
// its revision XOR the checksum of its state.
func tagOf(revision, checksum int64) int64 { return revision ^ checksum }

// memory remembers the rows that were written last, between maxKnown and twice as many. The zero
// memory is ready to use.
type rowCache struct {
	young, old map[cart.ID]cachedRow
}

func (m *rowCache) get(id cart.ID) (cachedRow, bool) {
	k, ok := m.young[id]
	if !ok {
		k, ok = m.old[id]
	}
	return k, ok
}

func (m *rowCache) put(id cart.ID, k cachedRow) {
	if m.young == nil || len(m.young) >= maxCachedRows {
		m.old, m.young = m.young, make(map[cart.ID]cachedRow)
	}
	m.young[id] = k
}

func (m *rowCache) forget(id cart.ID) {
	delete(m.young, id)
	delete(m.old, id)
}

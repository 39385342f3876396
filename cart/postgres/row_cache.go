package postgres

import (
	"cartd/cart/rules"
	"cartd/crdt"
)

// maxCachedRows is the capacity of one generation of a rowCache.
const maxCachedRows = 1 << 14

// cachedRow describes a row as this process last wrote it.
type cachedRow struct {
	tag  int64
	vv   crdt.VV
	kind rules.Kind
}

// tagOf returns the compare-and-set tag of a row: its revision XOR its checksum. The tag distinguishes the row from its
// earlier versions, and from other writers' updates of those versions.
func tagOf(revision, checksum int64) int64 { return revision ^ checksum }

// rowCache is a two-generation cache of recently written rows. Once full, it holds between maxCachedRows and twice as
// many. The zero value is ready to use.
type rowCache struct {
	young, old map[rules.ID]cachedRow
}

func (m *rowCache) get(id rules.ID) (cachedRow, bool) {
	k, ok := m.young[id]
	if !ok {
		k, ok = m.old[id]
	}
	return k, ok
}

func (m *rowCache) put(id rules.ID, k cachedRow) {
	if m.young == nil || len(m.young) >= maxCachedRows {
		m.old, m.young = m.young, make(map[rules.ID]cachedRow)
	}
	m.young[id] = k
}

func (m *rowCache) forget(id rules.ID) {
	delete(m.young, id)
	delete(m.old, id)
}

package resident

import (
	"encoding/binary"
	"errors"

	"cartd/cart/internal/source"
	"cartd/cart/rules"
	"cartd/crdt"
)

// watermark is a node's message to the other owners about how much of a cart is saved and durable.
type watermark struct {
	base    crdt.VV // the database has the events in stored that are not in base
	stored  extent
	durable extent // the events that the sender shows to readers
}

var errWatermark = errors.New("cart: malformed watermark")

// encode returns m as two length-prefixed deltas without content.
func (m watermark) encode() []byte {
	b := make([]byte, 0, 64)
	for _, d := range [...]crdt.Delta{
		{State: crdt.State{VV: m.stored.vv, Erased: m.stored.erased}, Base: m.base},
		{State: crdt.State{VV: m.durable.vv, Erased: m.durable.erased}},
	} {
		at := len(b)
		b = crdt.AppendDelta(append(b, 0, 0, 0, 0), &d)
		binary.BigEndian.PutUint32(b[at:], uint32(len(b)-at-4))
	}
	return b
}

func decodeWatermark(b []byte) (m watermark, err error) {
	var parts [2]*crdt.Delta
	for i := range parts {
		if len(b) < 4 {
			return m, errWatermark
		}
		n := binary.BigEndian.Uint32(b)
		b = b[4:]
		if uint64(n) > uint64(len(b)) {
			return m, errWatermark
		}
		parts[i], err = crdt.DecodeDelta(b[:n])
		if err != nil {
			return m, err
		}
		b = b[n:]
	}
	if len(b) > 0 {
		return m, errWatermark
	}
	return watermark{parts[0].Base, extentOf(&parts[0].State), extentOf(&parts[1].State)}, nil
}

// announceLocked sends r's watermark to the other owners, if it has anything that they need.
func (t *Table) announceLocked(r *Cart) {
	if !t.Mode.Clustered() {
		return
	}
	var m watermark
	if t.Mode.SharesStore() {
		m.stored = r.stored
	}
	if t.Peers.Tolerate > 1 && r.durable != nil {
		m.durable = extentOf(r.durable)
	}
	if m.stored.nonEmpty() || m.durable.nonEmpty() {
		t.Peers.Mark(r.id, m.encode())
	}
}

// applyWatermark marks the changes that m covers as saved or safe.
func (r *Cart) applyWatermark(m watermark) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.phase == evicted {
		return
	}
	now := r.table.Clock.Elapsed()
	hasBase := m.stored.erased || r.stored.vv.Descends(m.base)
	if hasBase && r.table.Mode.SharesStore() && !r.stored.includes(m.stored) {
		r.stored = r.stored.join(m.stored)
		r.table.peerSavedAt.Store(now)
	}
	r.confirmLocked(m.durable)
	r.settleLocked(now)
}

// Mark handles a peer's watermark for a cart. An empty watermark asks whether the cart was erased, and is answered with
// the tombstone if so.
func (t *Table) Mark(peer uint64, id [16]byte, encoded []byte) {
	m, err := decodeWatermark(encoded)
	if err != nil {
		t.Peers.CountMalformed()
		return
	}
	if m.isErasureQuery() {
		t.replyIfErased(peer, id)
		return
	}
	sh := t.shard(id)
	sh.mu.Lock()
	r := sh.carts[id]
	if f := sh.fragments[id]; f != nil {
		f.applyWatermarkLocked(m)
	}
	sh.mu.Unlock()
	if r != nil {
		r.applyWatermark(m)
	}
}

// QueryErasure asks the owners of a cart to send its tombstone, if there is one. An owner does not ask, because it
// receives the tombstone anyway.
func (t *Table) QueryErasure(id rules.ID) {
	if !t.shard(id).owns(id) {
		t.Peers.Mark(id, watermark{}.encode())
	}
}

// isErasureQuery reports whether m is empty, which is how an erasure query is encoded.
func (m watermark) isErasureQuery() bool { return !m.stored.nonEmpty() && !m.durable.nonEmpty() }

// replyIfErased answers a peer's erasure query with the tombstone, if the index shows the cart as erased.
func (t *Table) replyIfErased(peer uint64, id rules.ID) {
	if t.shard(id).isErased(id) {
		t.Peers.Offer(peer, id, tombstonePayload())
	}
}

// Erasure returns the tombstone of a cart as a payload, if this node's index shows it as erased. Otherwise it returns
// nil and queries the owners, so that a later call may succeed. It does not load the cart, and works only in a cluster.
func (t *Table) Erasure(id [16]byte) (payload []byte) {
	if t.shard(id).isErased(id) {
		return tombstonePayload()
	}
	t.QueryErasure(id)
	return nil
}

// isErased reports whether the index shows a cart as erased.
func (sh *shard) isErased(id rules.ID) bool {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	_, remembered := sh.erasures.Get(id)
	return remembered || sh.versionLocked(id) == source.ErasedVersion(id)
}

func tombstonePayload() []byte {
	return crdt.AppendDelta(nil, &crdt.Delta{State: crdt.State{Erased: true}})
}

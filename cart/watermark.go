package cart

import (
	"encoding/binary"
	"errors"

	"cartd/crdt"
)

// watermark is a node's message to the other owners about how much of a cart is saved and durable.
type watermark struct {
	base    crdt.VV // the database has the events in stored that are not in base
	stored  extent
	durable extent // the events that the sender shows to readers
}

var errWatermark = errors.New("cart: malformed mark")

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
		if b = b[4:]; uint64(n) > uint64(len(b)) {
			return m, errWatermark
		}
		if parts[i], err = crdt.DecodeDelta(b[:n]); err != nil {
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
func (s *Service) announceLocked(r *resident) {
	if !s.mode.clustered() {
		return
	}
	var m watermark
	if s.mode.sharesStore() {
		m.stored = r.stored
	}
	if s.tolerate > 1 && r.durable != nil {
		m.durable = extentOf(r.durable)
	}
	if m.stored.nonEmpty() || m.durable.nonEmpty() {
		s.replicator.Mark(r.id, m.encode())
	}
}

// applyWatermark marks the changes that m covers as saved or safe.
func (r *resident) applyWatermark(m watermark) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.phase == evicted {
		return
	}
	if r.service.mode.sharesStore() && (m.stored.erased || r.stored.vv.Descends(m.base)) {
		r.stored = r.stored.join(m.stored)
	}
	r.confirmLocked(m.durable)
	r.settleLocked(r.service.clock.Elapsed())
}

// Mark handles a peer's watermark for a cart. An empty watermark asks whether the cart was erased, and is answered with
// the tombstone if so.
func (s *Service) Mark(peer uint64, id [16]byte, encoded []byte) {
	m, err := decodeWatermark(encoded)
	if err != nil {
		s.counters.rejected.malformed.Add(1)
		return
	}
	if m.isErasureQuery() {
		s.replyIfErased(peer, id)
		return
	}
	sh := s.shard(id)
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

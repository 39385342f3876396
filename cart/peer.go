package cart

import (
	"context"
	"encoding/binary"
	"errors"
	"time"

	"cartd/cart/rules"
	"cartd/crdt"
)

// maxAhead is how far in the future a peer's timestamp may be. A hybrid logical clock continues from the largest
// timestamp that it has joined, even after the faulty clock is corrected [Kulkarni et al. 2014, section 3.3]. Rejecting
// a timestamp would therefore split the cluster until that time arrives, so the limit excludes only values that no real
// clock produces. A node whose clock is known to be wrong creates no events anyway.
const maxAhead = 100 * 365 * 24 * time.Hour

// Refused counts the payloads from peers that this node rejected, by reason.
type Refused struct {
	Malformed  int64 // not decodable, or impossible for a correct node to send
	TooNew     int64 // a timestamp is more than a century ahead
	OverMemory int64 // unsaved changes have exhausted the memory budget
	Expired    int64 // the cart is purged or due to be purged
}

// Deliver joins a peer's payload into its cart, or keeps it as a fragment if the cart is not resident. A payload is an
// encoded delta, and a whole state is a delta with an empty base.
//
// held reports that this node now has the changes, and keeps them until they are saved. lacks reports that the delta's
// base is missing, so the peer should send the whole state. If both are false, the payload was rejected.
func (s *Service) Deliver(peer uint64, id [16]byte, payload []byte) (held, lacks bool) {
	d := s.decodePeerDelta(payload)
	if d == nil {
		return false, false
	}
	return s.receive(peer, id, d, payload, false)
}

// decodePeerDelta decodes and validates a payload. If it rejects the payload, it counts the reason and returns nil.
func (s *Service) decodePeerDelta(payload []byte) *crdt.Delta {
	d, err := crdt.DecodeDelta(payload)
	switch {
	case err != nil:
		s.counters.rejected.malformed.Add(1)
	case d.Newest() > crdt.TimestampAt(s.clock.Wall().Add(maxAhead)):
		s.counters.rejected.tooNew.Add(1)
	case s.clock.Moment().Purged(&d.State):
		s.counters.rejected.expired.Add(1)
	case !s.memory.trim() && s.memory.used.Load() > s.memory.budget+s.memory.budget/8:
		s.counters.rejected.overMemory.Add(1)
	default:
		return d
	}
	return nil
}

// receive implements Deliver for the decoded delta d. durable reports that d is already known to be durable. peer is
// the sender's start id, or 0 if the sender is not a node of this region.
func (s *Service) receive(peer uint64, id rules.ID, d *crdt.Delta, payload []byte, durable bool) (held, lacks bool) {
	s.customers.Appeared(id, &d.State)
	// With a tolerance of 1, the sender and this node form a write quorum.
	safe := durable || s.tolerate <= 1
	s.storeTrusted(id) // verify the local store while the sender is still linked
	for {
		sh := s.shard(id)
		sh.mu.Lock()
		r := sh.wakeLocked(id)
		if r == nil {
			sh.addFragmentLocked(id, d, payload, safe, peer)
			sh.mu.Unlock()
			return true, false
		}
		sh.mu.Unlock()
		r.mu.Lock()
		if r.phase == evicted {
			r.mu.Unlock()
			continue
		}
		err := s.joinLocked(r, d, safe, peer)
		if err == nil {
			r.creditSenderLocked(peer, d)
			r.savedIn = s.retention.now() // in case the store already has it
		}
		if err == nil && durable {
			r.confirmLocked(extentOf(&d.State))
		}
		r.mu.Unlock()
		switch {
		case errors.Is(err, crdt.ErrGap):
			return false, true
		case errors.Is(err, errForged):
			s.counters.rejected.malformed.Add(1)
			return false, false
		case err != nil:
			s.log.Error("cannot join a received change into its cart; rejecting the change", "cart", id.String(), "error", err)
			return false, false
		}
		return true, false
	}
}

// joinLocked joins a delta that this replica did not create into r, followed by any fragments that depended on it.
// sender is a peer's start id, or 0.
func (s *Service) joinLocked(r *resident, d *crdt.Delta, safe bool, sender uint64) error {
	if err := s.joinOneLocked(r, d, safe, sender); err != nil {
		return err
	}
	s.joinFragmentsLocked(r)
	return nil
}

// errForged is the error for a delta that no correct node can have sent.
var errForged = errors.New("cart: the delta has events of this replica that it did not create, or too many replicas")

// joinOneLocked is like joinLocked, but leaves the fragments alone.
func (s *Service) joinOneLocked(r *resident, d *crdt.Delta, safe bool, sender uint64) error {
	if vv := r.latest.VV; !r.latest.Erased && d.VV.Get(r.replica) > vv.Get(r.replica) && d.VV.Date(r.replica) >= vv.Cutoff() {
		return errForged
	}
	from := r.latest
	state, err := from.Apply(d)
	switch {
	case err != nil:
		return err
	case state == from:
		s.counters.duplicates.Add(1)
		return nil
	case state.VV.Exceeds(crdt.MaxReplicas): // no node could decode the result
		return errForged
	}
	c := &change{state: state, delta: d, events: extentOf(&d.State), safe: safe}
	if sender != 0 && !safe {
		c.holders = []uint64{sender}
	}
	r.pushLocked(c)
	if !s.mode.sharesStore() && len(d.Base) == 0 { // a peer's whole state may lack events that the store has, so save the joined one
		d = &crdt.Delta{State: *state}
	}
	s.recordChangeLocked(r, from, d)
	if !safe {
		s.flusher.watch(c)
	}
	return nil
}

// recallWait limits how long a peer's fetch waits for the local store.
const recallWait = 100 * time.Millisecond

// Recall answers a peer's fetch from memory. It returns the cart's durable state as a payload, and whether this node
// knows anything about the cart.
//
// An empty state means that the cart may exist but cannot be provided: this node has only pending changes or a part of
// it, or knows that the database was emptied, which the peer may not know yet.
func (s *Service) Recall(id [16]byte) (payload []byte, known bool) {
	sh := s.shard(id)
	r := sh.peek(id)
	switch {
	case r != nil:
	case !s.mode.sharesStore():
		return nil, false // fragments may depend on the local store; see Reload
	default:
		whole, safe := sh.assemble(id)
		if !safe {
			whole = new(crdt.State)
		}
		return statePayload(whole), safe || sh.hasFragments(id) || sh.retains(id) || s.storeCaps.emptied()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return statePayload(r.durable), true
}

// Reload returns a function that is like [Service.Recall], but loads the cart from the local store and may therefore
// block. It returns nil if the store is shared, or is known not to have the cart.
func (s *Service) Reload(id [16]byte) (load func(context.Context) (payload []byte, known bool)) {
	if s.mode.sharesStore() || s.shard(id).certainlyLacks(id) {
		return nil
	}
	return func(ctx context.Context) (payload []byte, known bool) {
		ctx, cancel := s.scheduler.WithTimeout(ctx, recallWait)
		defer cancel()
		r, err := s.loader.acquire(ctx, id, false)
		if err != nil {
			return statePayload(nil), !errors.Is(err, rules.ErrNotFound)
		}
		defer r.mu.Unlock()
		return statePayload(r.durable), true
	}
}

// certainlyLacks reports whether a cart is neither in memory nor, according to a complete index, in the store.
func (sh *shard) certainlyLacks(id rules.ID) bool {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	_, indexed := sh.slot(id).versions.Get(id)
	return sh.indexed.has(id) && !indexed && !sh.inMemoryLocked(id)
}

// statePayload encodes a state as a payload. A nil state is encoded as the empty one.
func statePayload(s *crdt.State) []byte {
	if s == nil {
		s = new(crdt.State)
	}
	return crdt.AppendDelta(nil, &crdt.Delta{State: *s})
}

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

package cart

import (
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
			s.log.Error("a change cannot be joined with its cart", "cart", id.String(), "error", err)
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
var errForged = errors.New("cart: a delta with events of this residence that it did not make, or of too many")

// joinOneLocked is like joinLocked, but leaves the fragments alone.
func (s *Service) joinOneLocked(r *resident, d *crdt.Delta, safe bool, sender uint64) error {
	if !r.latest.Erased && d.VV.Get(r.replica) > r.latest.VV.Get(r.replica) {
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
	case len(state.VV) > crdt.MaxReplicas: // no node could decode the result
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

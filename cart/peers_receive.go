package cart

import (
	"errors"
	"time"

	"cartd/cart/rules"
	"cartd/crdt"
)

// A payload is an encoded delta; a whole state is one that needs nothing.

// maxAhead is how far in the future a timestamp may be. Who joins a greater one goes on from there, and so does everybody
// else [Kulkarni et al. 2014, section 3.3]: also when the clock it came from is right again. So what is ahead by what a clock
// can be is taken, as a refusal would part nodes for as long. Who is off makes no events, and the rest no clock says.
const maxAhead = 100 * 365 * 24 * time.Hour

// Refused counts payloads that peers sent and this node did not take.
type Refused struct {
	Malformed  int64 // they are not what a node sends
	TooNew     int64 // a timestamp is a century ahead
	OverMemory int64 // the node has no room for more that is unsaved
	Expired    int64 // the cart is one that is deleted, or about to be
}

// Deliver joins a payload that a peer sent, or keeps it as a fragment where the cart is not resident. It
// returns held when this node has what is in it and will not lose it while it runs. Otherwise the
// payload was refused, or, when lacks, needs what this node lacks: a whole state would be held.
func (s *Service) Deliver(peer uint64, id [16]byte, payload []byte) (held, lacks bool) {
	d := s.decodePeerDelta(payload)
	if d == nil {
		return false, false
	}
	return s.receive(peer, id, d, payload, false)
}

// admissible decodes a payload, unless it is to be refused.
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

// take joins a delta from elsewhere, where it is durable or not, or keeps its payload as a fragment. Its sender is a peer,
// or 0.
func (s *Service) receive(peer uint64, id rules.ID, d *crdt.Delta, payload []byte, durable bool) (held, lacks bool) {
	// Its sender holds it, and this node does now.
	safe := durable || s.tolerate <= 1
	s.storeTrusted(id) // while the sender is there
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
			r.savedIn = s.retention.now() // if the store has it already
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

// join joins a delta from elsewhere, of a peer or of 0, into a resident cart. r.mu is locked.
func (s *Service) joinLocked(r *resident, d *crdt.Delta, safe bool, sender uint64) error {
	if err := s.joinOneLocked(r, d, safe, sender); err != nil {
		return err
	}
	s.joinFragmentsLocked(r)
	return nil
}

// errForged says that a payload has what nobody can have sent.
var errForged = errors.New("cart: a delta with events of this residence that it did not make, or of too many")

// joinOne is join, but for the fragments that it makes fit. r.mu is locked.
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
	case len(state.VV) > crdt.MaxReplicas: // nobody could decode it
		return errForged
	}
	c := &change{state: state, delta: d, events: extentOf(&d.State), safe: safe}
	if sender != 0 && !safe {
		c.holders = []uint64{sender}
	}
	r.pushLocked(c)
	if !s.mode.sharesStore() && len(d.Base) == 0 { // maybe a state, which may not reach to what the store has
		d = &crdt.Delta{State: *state}
	}
	s.recordChangeLocked(r, from, d)
	if !safe {
		s.flusher.watch(c)
	}
	return nil
}

package rules

import (
	"bytes"
	"encoding/binary"
	"slices"
	"strings"

	"cartd/crdt"
)

// Each login leaves replicas, origins, checkpoints and activity records in a customer's cart. Compaction drops the old
// ones, with [crdt.Event.Compact]. It would ignore an old write that arrived afterwards, so it takes two steps, each
// at a node that has the writes of all regions. The first proposes a cutoff, and the second enacts it after a wait.
// Only a write that was missing at both steps is ignored.
//
// An old backup, region or device cannot bring back a removed line, because the line's replica counts as seen. A
// concurrent write survives, because its replica is newer than the cutoff. So do the units of a very old guest cart,
// whose replicas are dated at the login. Replicas that a line still refers to stay listed.
//
// Before each step, the checkouts of the old guest carts get the customer's id, so that export and erasure still find
// them. If that is not possible, as for a merged customer's checkouts, the cart keeps that guest cart's id.

const (
	// cutoffAge is how many days before its proposal a cutoff lies. It exceeds the time for which a merged guest cart is
	// kept, and together with cutoffWait the lifetime of a context.
	cutoffAge = 60
	// cutoffWait is how many days a proposal must stand. After a long partition, that lets the late writes of merged
	// guest carts arrive and those carts be purged. It also lets a forgotten region or a backup come back.
	cutoffWait = 45
	// longHistory is the number of version vector entries from which a cart is compacted. That is about 30 logins.
	longHistory = 128
)

// today returns the date for a new replica of s. It is never before the cart's last change, even if the clock is behind.
func (m Moment) today(s *State) crdt.Day {
	return max(crdt.DayOf(m.Time), crdt.DayOf(s.Lifetime.Updated.Time()))
}

// NeedsNewReplica reports whether by.Replica must not write to s again. A replica of a customer cart writes only on the
// day of its date, so that all of its events are old once that date is.
func (by Editor) NeedsNewReplica(s *State) bool {
	if date := s.VV.Date(by.Replica); date != 0 {
		return date < by.Now.today(s)
	}
	return s.VV.Cutoff() != 0 // it may have been dropped
}

// proposal is the value of registerProposal.
type proposal struct {
	day   crdt.Day // when it was made
	event crdt.Dot // the event that made it, which depends on all that its author had

	// The event and cutoff of the previous proposal, if there was one.
	enacted       crdt.Dot
	enactedCutoff crdt.Day
}

func (p proposal) cutoff() crdt.Day { return p.day - cutoffAge }

// storedProposal is the encoding of a proposal, in little-endian order.
type storedProposal struct {
	Day, EnactedCutoff crdt.Day
	Enacted            crdt.Dot
}

func (p proposal) encode() string {
	b, _ := binary.Append(nil, binary.LittleEndian, storedProposal{p.day, p.enactedCutoff, p.enacted}) // the size is fixed
	return string(b)
}

func proposalOf(s *State) (proposal, bool) {
	r := s.Registers.Find(registerProposal)
	if r == nil {
		return proposal{}, false
	}
	var stored storedProposal
	_, err := binary.Decode([]byte(r.Value), binary.LittleEndian, &stored)
	return proposal{stored.Day, r.Stamp.Dot, stored.Enacted, stored.EnactedCutoff}, err == nil && stored.Day > cutoffAge
}

// HasLongHistory reports whether s has enough replicas for [Moment.CompactionDue] to be true. It needs no clock.
func HasLongHistory(s *State) bool { return len(s.VV) >= longHistory }

// CompactionDue reports whether s is a customer cart in use for which the next step of compaction is due.
func (m Moment) CompactionDue(s *State) bool {
	if _, merged := MergedInto(s); merged || !HasLongHistory(s) {
		return false
	}
	inUse := KindOf(s) == CustomerCart && s.Lifetime.Created != 0 && !m.Dormant(s)
	if !inUse {
		return false
	}
	today := int(crdt.DayOf(m.Add(m.Doubt)))
	if p, ok := proposalOf(s); ok {
		return today > int(p.day)+cutoffWait
	}
	return today > int(crdt.DayOf(s.Lifetime.Created.Time()))+cutoffAge
}

// OldGuests returns the sorted ids of the guest carts that the next step of compaction may drop from s, or propose to.
func (m Moment) OldGuests(s *State) (guests []ID) {
	before := (m.today(s) - cutoffAge).Start()
	for _, r := range s.Registers.WithPrefix(crdt.OriginPrefix) {
		if id, ok := idOf(r.Value); ok && r.Stamp.At < before {
			guests = append(guests, id)
		}
	}
	slices.SortFunc(guests, func(a, b ID) int { return bytes.Compare(a[:], b[:]) })
	return slices.Compact(guests)
}

// Compact returns the delta that enacts the cutoff proposed in s, if any, and proposes the next one. It returns nil if
// that is not due or not safe yet. The cart's contents and lifetime stay the same, and so do [Guests] and [LoginTime] for
// the guest carts in keep.
func (by Editor) Compact(s *State, keep ...ID) *crdt.Delta {
	if !by.Now.CompactionDue(s) || !by.mayDropHistory() || by.needsRevival(s) {
		return nil
	}
	next := proposal{day: crdt.DayOf(by.Now.Add(by.Now.Doubt))}
	p, proposed := proposalOf(s)
	if proposed {
		next.enacted, next.enactedCutoff = p.event, p.cutoff()
		s = applyDelta(s, by.event(s, s.Lifetime.Updated+1).Compact(s, p.cutoff(), obsoleteIn(s, p, keep)))
	}
	event := by.event(s, s.Lifetime.Updated+1)
	d := event.Touch(s)
	event.Write(d, registerProposal, next.encode(), false)
	event.Observe(s, d)
	(&edit{Editor: by, state: s}).checkpoint(event, d)
	if proposed {
		return &crdt.Delta{State: *applyDelta(s, d)}
	}
	return d
}

// obsoleteIn returns a function that reports whether enacting p may drop a register of s from before its cutoff.
func obsoleteIn(s *State, p proposal, keep []ID) func(crdt.Register) bool {
	// Checkpoints stay a round longer, because a region may have named them in contexts until its partition ended.
	superseded := supersededBefore(s, p.enactedCutoff.Start())
	firstOrigins := make(map[string]crdt.Register) // by the id of a guest cart in keep
	for _, r := range s.Registers.WithPrefix(crdt.OriginPrefix) {
		id, _ := idOf(r.Value)
		first, found := firstOrigins[r.Value]
		earliest := !found || r.Stamp.At < first.Stamp.At
		if earliest && slices.Contains(keep, id) {
			firstOrigins[r.Value] = r
		}
	}
	return func(r crdt.Register) bool {
		switch {
		case strings.HasPrefix(r.Name, crdt.OriginPrefix):
			return firstOrigins[r.Value] != r
		case IsCheckpoint(r):
			return superseded[checkpointName(r)]
		}
		return strings.HasPrefix(r.Name, prefixActivity) || r.Deleted && endsWithCart(r)
	}
}

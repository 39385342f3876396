package crdt

import (
	"encoding/binary"
	"encoding/hex"
)

// Replica ids are never used twice, so a state can be joined into one that it is no replica of. Assignments to the one did not
// mean to replace those to the other: so the state that is joined into notes, in registers, where each replica came from.

// OriginPrefix begins the names of the registers that have origins. The replica id follows, in 16 hexadecimal digits.
const OriginPrefix = "o."

func originName(r ReplicaID) (name [len(OriginPrefix) + 16]byte) {
	var id [8]byte
	binary.BigEndian.PutUint64(id[:], uint64(r))
	hex.Encode(name[copy(name[:], OriginPrefix):], id[:])
	return name
}

// Adopt makes the event d, which e made, note the origin of a replica. No state may get events of that replica without d.
func (e Event) Adopt(d *Delta, r ReplicaID, origin string) {
	name := originName(r)
	e.Write(d, string(name[:]), origin, false)
}

// Origin returns where a replica came from, or "" for one of the state's own.
func (s *State) Origin(r ReplicaID) string {
	name := originName(r)
	origin, _ := s.Registers.Get(string(name[:]))
	return origin
}

// Adoption returns the stamp of the event that noted the origin of a replica, or false for one of the state's own.
func (s *State) Adoption(r ReplicaID) (Stamp, bool) {
	name := originName(r)
	if note := s.Registers.Find(string(name[:])); note != nil {
		return note.Stamp, true
	}
	return Stamp{}, false
}

// Adopter returns the replica that noted the origin of another, or r itself if that is one of the state's own.
func (s *State) Adopter(r ReplicaID) ReplicaID {
	if adoption, ok := s.Adoption(r); ok {
		return adoption.Dot.Replica
	}
	return r
}

// Superseded reports whether an entry of l is an assignment in whose place a later one of the same origin counts.
func (s *State) Superseded(l *Line, e Entry) bool {
	last, ok := s.lastAssignments(l.Counter, s.Counts)[s.Origin(e.Dot.Replica)]
	return ok && e.Kind == Assignment && last.stamp().Compare(e.stamp()) > 0
}

// lastAssignments returns the assignment that counts for each origin.
func (s *State) lastAssignments(c Counter, counts func(Dot) bool) map[string]Entry {
	last := make(map[string]Entry)
	for _, e := range c {
		if e.Kind != Assignment || !counts(e.Dot) {
			continue
		}
		if origin := s.Origin(e.Dot.Replica); e.stamp().Compare(last[origin].stamp()) > 0 {
			last[origin] = e
		}
	}
	return last
}

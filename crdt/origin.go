package crdt

import (
	"encoding/binary"
	"encoding/hex"
	"strconv"
	"strings"
)

// Replica ids are never reused, so one state can be joined into an unrelated one, as in a login merge. Assignments made
// in one of them were not meant to replace those made in the other. The receiving state therefore records the origin of
// each foreign replica in a register, and assignments compete only within an origin.

// OriginPrefix is the name prefix of the registers that record a replica's origin: the other state, such as a merged
// guest cart, in which the replica created its events. The replica id follows the prefix as 16 hexadecimal digits.
const OriginPrefix = "o."

func originName(r ReplicaID) (name [len(OriginPrefix) + 16]byte) {
	var id [8]byte
	binary.BigEndian.PutUint64(id[:], uint64(r))
	hex.Encode(name[copy(name[:], OriginPrefix):], id[:])
	return name
}

// adoptedBy returns the replica whose origin r records, and false if r is another kind of register.
func adoptedBy(r Register) (ReplicaID, bool) {
	digits, isOrigin := strings.CutPrefix(r.Name, OriginPrefix)
	if !isOrigin {
		return 0, false
	}
	id, err := strconv.ParseUint(digits, 16, 64)
	return ReplicaID(id), err == nil
}

// Adopt adds to d, which e must have created, a record that replica r created its events in another state, such as a
// merged guest cart. origin names that state; assignments compete only with others of the same origin. The caller must
// ensure that no state receives r's events without d.
func (e Event) Adopt(d *Delta, r ReplicaID, origin string) {
	name := originName(r)
	e.Write(d, string(name[:]), origin, false)
}

// Origin returns the recorded origin of replica r, or "" if r is one of the state's own replicas.
func (s *State) Origin(r ReplicaID) string {
	name := originName(r)
	origin, _ := s.Registers.Get(string(name[:]))
	return origin
}

// Adoption returns the stamp of the event that recorded the origin of replica r. It returns false if r is one of the
// state's own replicas.
func (s *State) Adoption(r ReplicaID) (Stamp, bool) {
	name := originName(r)
	if note := s.Registers.Find(string(name[:])); note != nil {
		return note.Stamp, true
	}
	return Stamp{}, false
}

// Adopter returns the replica that recorded the origin of r, or r itself if it is one of the state's own replicas.
func (s *State) Adopter(r ReplicaID) ReplicaID {
	if adoption, ok := s.Adoption(r); ok {
		return adoption.Dot.Replica
	}
	return r
}

// Superseded reports whether e, an entry of l, is an assignment that loses to a later assignment of the same origin.
func (s *State) Superseded(l *Line, e Entry) bool {
	last, ok := s.lastAssignments(l.Counter, s.Counts)[s.Origin(e.Dot.Replica)]
	return ok && e.Kind == Assignment && last.stamp().Compare(e.stamp()) > 0
}

// lastAssignments returns the winning assignment of each origin, among the entries for which counts returns true.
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

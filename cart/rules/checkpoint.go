package rules

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/cespare/xxhash/v2"

	"cartd/crdt"
)

// A version vector gains an entry for each replica that writes, so it would eventually outgrow any HTTP header. A cart
// therefore records checkpoints of its vector in registers, and a context names those checkpoints instead of the
// entries that they cover.
//
// A checkpoint is named by the hash of its content and is never overwritten, so partitioned regions create their own
// and keep all of them after a join. The event that writes a checkpoint depends on every event that its author had. A
// replica that has a checkpoint therefore has all events that it covers.

// summary is a compressed version vector: the events covered by some checkpoints, plus those in vv. The content of a
// checkpoint is also a summary, which refers to earlier checkpoints.
type summary struct {
	checkpoints []uint64 // checkpoint names, sorted
	vv          crdt.VV
}

// These bounds make a checkpoint fit into a register for any sequence numbers. A larger summary becomes a chain of
// checkpoints.
const (
	checkpointNames = 64
	checkpointDots  = 400
)

func (m summary) append(b []byte) []byte {
	b = binary.AppendUvarint(b, uint64(len(m.checkpoints)))
	for _, name := range m.checkpoints {
		b = binary.LittleEndian.AppendUint64(b, name)
	}
	return appendVV(b, m.vv)
}

// parse decodes the output of append into m, reusing its slices. It rejects any other encoding.
func (m *summary) parse(b []byte) (ok bool) {
	n, size := shortUvarint(b)
	if size <= 0 || n > uint64(len(b)-size)/8 {
		return false
	}
	m.checkpoints = m.checkpoints[:0]
	for b = b[size:]; n > 0; n, b = n-1, b[8:] {
		m.checkpoints = append(m.checkpoints, binary.LittleEndian.Uint64(b))
	}
	m.vv, ok = parseVV(m.vv, b)
	return ok && slices.IsSorted(m.checkpoints)
}

// seenBy reports whether s contains all events of m.
func (m summary) seenBy(s *State) bool {
	for _, name := range m.checkpoints {
		if _, found := checkpointsOf(s).find(name); !found {
			return false
		}
	}
	return s.VV.Descends(m.vv)
}

// vector expands m into a full version vector, using the checkpoints in s. s must contain all events of m.
func (m summary) vector(s *State) crdt.VV {
	if len(m.checkpoints) == 0 {
		return m.vv
	}
	all, covered := checkpointsOf(s), newCoverage(s.VV)
	covered.add(m.vv)
	visited := make([]bool, len(all))
	var one summary
	for todo := slices.Clone(m.checkpoints); len(todo) > 0; todo = todo[1:] {
		if i, found := all.find(todo[0]); found && !visited[i] && one.parse([]byte(all[i].Value)) {
			visited[i] = true
			covered.add(one.vv)
			todo = append(todo, one.checkpoints...)
		}
	}
	vv := covered.vector()
	// The checkpoints of old replicas may have been dropped, but a client that has seen the proposal has seen them all.
	p, ok := proposalOf(s)
	compacted := ok && p.enactedCutoff != 0
	if compacted && len(vv) < len(s.VV) && vv.Has(p.enacted) {
		covered.add(s.VV.Before(p.enactedCutoff))
		return covered.vector()
	}
	return vv
}

// summarize returns the version vector of s in compressed form: the checkpoints that no other checkpoint refers to, and
// the vector entries that no checkpoint covers.
func summarize(s *State) (m summary) {
	all := checkpointsOf(s)
	if len(all) == 0 {
		return summary{vv: s.VV}
	}
	covered := newCoverage(s.VV)
	earlier := make(map[uint64]bool, len(all))
	var one summary
	for i := range all {
		if !one.parse([]byte(all[i].Value)) {
			continue
		}
		covered.add(one.vv)
		m.checkpoints = append(m.checkpoints, checkpointName(all[i]))
		for _, name := range one.checkpoints {
			earlier[name] = true
		}
	}
	m.checkpoints = slices.DeleteFunc(m.checkpoints, func(name uint64) bool { return earlier[name] })
	m.vv = covered.uncovered()
	return m
}

// checkpoint adds checkpoint registers to the event's delta d if the cart's version vector, compressed with the
// existing checkpoints, has reached a third of e.ContextSize. At that threshold, a context still fits after three
// partitioned regions have been joined. It does nothing if e.ContextSize is 0.
func (e *edit) checkpoint(event crdt.Event, d *crdt.Delta) {
	const perEntry = 12 // bytes that one vector entry takes in a context's text
	threshold := e.ContextSize / 3 / perEntry
	if threshold == 0 || len(e.state.VV) < threshold {
		return
	}
	left := summarize(e.state)
	if len(left.checkpoints)+len(left.vv)+1 < threshold { // +1 for the dot of this event
		return
	}
	event.Observe(e.state, d)
	for len(left.checkpoints) > 1 || len(left.vv) > 0 {
		names, dots := min(len(left.checkpoints), checkpointNames), min(len(left.vv), checkpointDots)
		value := summary{left.checkpoints[:names], left.vv[:dots]}.append(nil)
		name := xxhash.Sum64(value)
		event.Write(d, fmt.Sprintf("%s%016x", prefixCheckpoint, name), string(value), false)
		left = summary{append(left.checkpoints[names:], name), left.vv[dots:]}
		slices.Sort(left.checkpoints)
	}
}

// supersededBefore returns the names of the checkpoints that another one, written before the given time, refers to. Only
// a region that has not received that one issues contexts that name them.
func supersededBefore(s *State, before crdt.Timestamp) map[uint64]bool {
	names := make(map[uint64]bool)
	var one summary
	for _, r := range checkpointsOf(s) {
		if r.Stamp.At < before && one.parse([]byte(r.Value)) {
			for _, name := range one.checkpoints {
				names[name] = true
			}
		}
	}
	return names
}

// IsCheckpoint reports whether a cart register holds a checkpoint of the version vector, as opposed to client data.
func IsCheckpoint(r crdt.Register) bool { return strings.HasPrefix(r.Name, prefixCheckpoint) }

// checkpoints is the list of a cart's checkpoint registers, sorted by name.
type checkpoints crdt.Registers

func checkpointsOf(s *State) checkpoints {
	return checkpoints(s.Registers.WithPrefix(prefixCheckpoint))
}

func checkpointName(r crdt.Register) uint64 {
	name, _ := strconv.ParseUint(r.Name[len(prefixCheckpoint):], 16, 64) // cannot fail: only edit.checkpoint writes these names
	return name
}

func (all checkpoints) find(name uint64) (int, bool) {
	return slices.BinarySearchFunc(all, name, func(r crdt.Register, name uint64) int { return cmp.Compare(checkpointName(r), name) })
}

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

// A version vector grows with each residence that writes, and would outgrow any header. So a cart notes checkpoints of it in
// registers, and a context names these in the place of what they cover.
//
// A checkpoint is named by the hash of its content and never replaced: regions that are cut off make their own, and keep
// all when they meet. Its event needs all that its author had, so who has a checkpoint has what it covers.

// summary is a version vector in short: the events of some checkpoints, and those of dots beside. A checkpoint is a summary,
// too, which names earlier ones.
type summary struct {
	checkpoints []uint64 // their names, sorted
	vv          crdt.VV
}

// With so many of each a checkpoint fits into a register, whatever the sequence numbers. More make a chain.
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

// parse reads what append wrote, and nothing else, into the storage of m.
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

// seenBy reports whether s holds all events of m.
func (m summary) seenBy(s *State) bool {
	for _, name := range m.checkpoints {
		if _, found := checkpointsOf(s).find(name); !found {
			return false
		}
	}
	return s.VV.Descends(m.vv)
}

// vector returns the events of m, which s has seen.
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
	return covered.vector()
}

// summarize returns the version vector of s by its latest checkpoints.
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

// checkpoint has an event note one when the summary has grown to a third of what a context should have at most: then that
// is enough for three regions that were cut off from each other, too.
func (e *edit) checkpoint(event crdt.Event, d *crdt.Delta) {
	const perEntry = 12 // bytes of text
	threshold := e.ContextSize / 3 / perEntry
	if threshold == 0 || len(e.state.VV) < threshold {
		return
	}
	left := summarize(e.state)
	if len(left.checkpoints)+len(left.vv)+1 < threshold { // with the dot of this event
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

// IsCheckpoint reports whether a register of a cart holds a checkpoint of its version vector, and nothing that a client wrote.
func IsCheckpoint(r crdt.Register) bool { return strings.HasPrefix(r.Name, prefixCheckpoint) }

// HasCheckpoints reports whether a cart has noted any.
func HasCheckpoints(s *State) bool { return len(checkpointsOf(s)) > 0 }

// checkpoints are the registers of a cart that hold one, in the order of their names.
type checkpoints crdt.Registers

func checkpointsOf(s *State) checkpoints {
	return checkpoints(s.Registers.WithPrefix(prefixCheckpoint))
}

func checkpointName(r crdt.Register) uint64 {
	name, _ := strconv.ParseUint(r.Name[len(prefixCheckpoint):], 16, 64) // only checkpoint writes them
	return name
}

func (all checkpoints) find(name uint64) (int, bool) {
	return slices.BinarySearchFunc(all, name, func(r crdt.Register, name uint64) int { return cmp.Compare(checkpointName(r), name) })
}

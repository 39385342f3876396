package history

import (
	"fmt"
	"slices"

	"cartd/cart/rules"
	"cartd/crdt"
)

// step is the effect of one event on one line, or on the whole cart if line is empty.
type step struct {
	dot       crdt.Dot
	id        string
	request   *request
	before    *crdt.State // the join of all earlier requests
	region    string
	place     string // the region's name in a sentence
	cause     Cause
	kind      Kind // never Retry
	line      string
	n         int64
	saw       crdt.VV   // the events that the author had seen
	canceled  crdt.Dots // the entries that the step canceled
	operation crdt.OperationID
	alias     *step // the first step with the same operation id, if this is a retry
	after     int64 // the line's quantity after the request

	// These describe the step at the end of the history.
	live   bool // its entry has not been canceled
	counts bool
}

// sees reports whether the author of s had seen the event of t.
func (s *step) sees(t *step) bool { return s.saw.Has(t.dot) }

// timeline is the result of replaying a record: the final state and the steps that led to it.
type timeline struct {
	state   *crdt.State
	steps   []*step
	entries map[crdt.Dot]placed // every entry, including canceled ones
}

// placed is an entry with the key of its line.
type placed struct {
	crdt.Entry
	line string
}

// replay joins the requests in execution order, and skips those that only their authors have. whole is false if a
// request depends on events that the record lacks.
func (r *record) replay(o Options) (tl *timeline, whole bool) {
	tl = &timeline{state: r.start, entries: make(map[crdt.Dot]placed)}
	tl.indexEntries(r.start.Lines)
	whole = true
	for i := range r.requests {
		q := &r.requests[i]
		next, err := tl.state.Apply(q.delta)
		if !q.held || err != nil {
			whole = whole && (err == nil || r.known.Descends(q.delta.Base))
			continue
		}
		tl.indexEntries(q.delta.Lines)
		split := tl.split
		if q.merges(next) {
			split = tl.mergeSteps
		}
		steps := split(q)
		for _, s := range steps {
			s.region = o.Regions[q.node]
			s.place = o.Places[s.region]
			s.before = tl.state
			s.after = quantity(next, s.line)
			if s.clearsSale() {
				s.cause = Sale
			}
		}
		tl.steps, tl.state = append(tl.steps, slices.DeleteFunc(steps, tl.soldBefore)...), next
	}
	for _, s := range tl.steps {
		s.live, s.counts = tl.finalStatus(s)
	}
	return tl, whole
}

func (tl *timeline) indexEntries(lines []*crdt.Line) {
	for _, l := range lines {
		for _, e := range l.Counter {
			tl.entries[e.Dot] = placed{e, l.Key}
		}
	}
}

// split returns the steps of a request. It omits the effects that the request's events had on each other.
func (tl *timeline) split(q *request) []*step {
	d := q.delta
	if d.Erased {
		return []*step{{id: "erase", request: q, kind: Erase, saw: q.saw}}
	}
	last := q.last()
	first := d.Base.Get(last.Replica) + 1
	// If an event put an entry on a line, that event also made the line's cancellations. Such lines are removed from
	// lines below.
	canceled, lines := tl.canceledEntries(q)

	kinds := make(map[uint64]Kind) // the kind of each event, by sequence number
	note := func(dot crdt.Dot, kind Kind) {
		if q.made(dot) && kinds[dot.Seq] == "" {
			kinds[dot.Seq] = kind
		}
	}
	if d.Lifetime.Created != 0 {
		note(crdt.Dot{Replica: last.Replica, Seq: first}, Create)
	}
	for _, m := range d.Members {
		note(m.Dot, Code)
	}
	for _, r := range d.Registers {
		if !rules.IsCheckpoint(r) { // any command may also write a checkpoint
			note(r.Stamp.Dot, Update)
		}
	}
	touched := make(map[uint64]string) // the line of each event that changed only a line's registers
	var steps []*step
	for _, l := range d.Lines {
		for _, e := range l.Counter {
			s := entryStep(l.Key, e)
			s.canceled = canceled[l.Key]
			steps = append(steps, s)
			lines = slices.DeleteFunc(lines, func(line string) bool { return line == l.Key })
			kinds[e.Dot.Seq] = s.kind
		}
		for _, r := range l.Registers {
			if kinds[r.Stamp.Dot.Seq] == "" {
				touched[r.Stamp.Dot.Seq] = l.Key
				note(r.Stamp.Dot, Update)
			}
		}
	}
	for seq := first; seq <= last.Seq; seq++ {
		dot := crdt.Dot{Replica: last.Replica, Seq: seq}
		switch kind := kinds[seq]; {
		case kind == Create, kind == Code, kind == Update:
			steps = append(steps, &step{dot: dot, kind: kind, line: touched[seq]})
		case kind != "": // an entry, whose step was added above
		case len(lines) > 0: // a removal: each event takes one line, and the last takes all remaining lines
			n := 1
			if seq == last.Seq {
				n = len(lines)
			}
			kind := Remove
			if n > 1 {
				kind = Clear
			}
			for _, line := range lines[:n] {
				steps = append(steps, &step{dot: dot, kind: kind, line: line, canceled: canceled[line], n: tl.units(canceled[line])})
			}
			lines = lines[n:]
		case tl.discards(d):
			steps = append(steps, &step{dot: dot, kind: Code})
		}
	}
	tl.complete(q, steps)
	return steps
}

// entryStep returns the step that put entry e on a line.
func entryStep(line string, e crdt.Entry) *step {
	s := &step{dot: e.Dot, kind: Add, line: line, n: e.N}
	if e.Kind == crdt.Assignment {
		s.kind = Set
	} else if e.N <= 0 {
		s.kind, s.n = Decrement, -e.N
	}
	return s
}

// canceledEntries returns the entries that a request canceled, grouped by line, and the keys of those lines. It omits
// entries that the same request created.
func (tl *timeline) canceledEntries(q *request) (dots map[string]crdt.Dots, lines []string) {
	dots = make(map[string]crdt.Dots)
	for _, dot := range q.delta.Cancelled {
		e, known := tl.entries[dot]
		if !known || q.made(dot) {
			continue
		}
		if dots[e.line] == nil {
			lines = append(lines, e.line)
		}
		dots[e.line] = append(dots[e.line], dot)
	}
	return dots, lines
}

// discards reports whether a delta removed a discount code.
func (tl *timeline) discards(d *crdt.Delta) bool {
	return slices.ContainsFunc(tl.state.Members, func(m crdt.Member) bool { return d.Cancelled.Has(m.Dot) })
}

// complete sorts a request's steps and fills in their request, id, saw, operation and alias fields.
func (tl *timeline) complete(q *request, steps []*step) {
	slices.SortStableFunc(steps, func(a, b *step) int { return a.dot.Compare(b.dot) })
	for i, s := range steps {
		s.request = q
		s.id = dotID(s.dot)
		if i > 0 && steps[i-1].dot == s.dot {
			n := 1
			for i-n > 0 && steps[i-n-1].dot == s.dot {
				n++
			}
			s.id += fmt.Sprintf("/%d", n)
		}
		s.saw = q.saw
		if s.dot.Seq > 1 {
			s.saw = s.saw.With(crdt.Dot{Replica: s.dot.Replica, Seq: s.dot.Seq - 1})
		}
		if s.kind == Set || len(s.canceled) > 0 {
			s.saw = tl.seenBy(s)
		}
		for _, o := range q.delta.Operations {
			if o.Dot == s.dot {
				s.operation = o.ID
				s.alias = tl.first(s)
			}
		}
	}
}

// seenBy infers the events that the client had seen when it set or removed a line. Its node may have had more. The
// client had not seen an entry that survived, nor any later event of that entry's replica.
func (tl *timeline) seenBy(s *step) crdt.VV {
	saw := s.saw
	if l := tl.state.Line(s.line); l != nil {
		for _, e := range l.Counter {
			if saw.Has(e.Dot) && !s.canceled.Has(e.Dot) {
				saw = saw.With(crdt.Dot{Replica: e.Dot.Replica, Seq: e.Dot.Seq - 1})
			}
		}
	}
	return saw
}

// first returns the earliest step with the same operation id and line as s, or nil.
func (tl *timeline) first(s *step) *step {
	for _, t := range tl.steps {
		if t.operation == s.operation && t.line == s.line {
			return t
		}
	}
	return nil
}

// units returns the quantity that the given entries of one line add up to.
func (tl *timeline) units(dots crdt.Dots) int64 {
	var l crdt.Line
	for _, d := range dots {
		l.Counter = append(l.Counter, tl.entries[d].Entry)
	}
	return new(crdt.State).Quantity(&l)
}

// finalStatus reports whether a step's entry is live in the final state, and whether the step counts. An assignment
// counts only if no later one supersedes it.
func (tl *timeline) finalStatus(s *step) (live, counts bool) {
	switch s.kind {
	case Add, Set, Decrement:
	default:
		return false, true
	}
	l := tl.state.Line(s.line)
	if l == nil {
		return false, false
	}
	for _, e := range l.Counter {
		if e.Dot == s.dot {
			return true, tl.state.Counts(s.dot) && !tl.state.Superseded(l, e)
		}
	}
	return false, false
}

package sim

import (
	"fmt"
	"math/bits"
	"slices"

	"cartd/crdt"
)

// model is an independent reference implementation of a cart's merge rules, defined by which events observed which. It
// keeps every event unchanged, and uses no lattice, deltas or dot store. A replica's expected contents follow from its
// set of events alone.
type model struct {
	events   []event
	replicas map[crdt.ReplicaID][]int // each replica's indexes into events, in sequence number order
}

// event is one accepted command.
type event struct {
	dot       crdt.Dot
	kind      kind
	line      string // the SKU, or the discount code for a command about a code
	n         int64  // quantity of the entry
	entry     bool   // the event has an entry
	at        crdt.Timestamp
	operation string // identifies retries of the same command; empty without an idempotency key
	kills     set    // the entries that the event cancels
}

// kind is the type of a command.
type kind string

const (
	create    kind = "create"
	add       kind = "add"
	assign    kind = "set"
	decrement kind = "decrement"
	remove    kind = "remove"
	clean     kind = "clear"
	putCode   kind = "code"
	dropCode  kind = "drop-code"
	touch     kind = "touch" // changes only the time of the cart's last write
)

func (k kind) aboutCode() bool { return k == putCode || k == dropCode }

// set is a bit set of indexes into model.events.
type set []uint64

func (s set) has(i int) bool { return i/64 < len(s) && s[i/64]>>(i%64)&1 != 0 }

func (s set) with(i int) set {
	for len(s) <= i/64 {
		s = append(s, 0)
	}
	s[i/64] |= 1 << (i % 64)
	return s
}

func (s set) union(o set) set {
	result := slices.Clone(s)
	for len(result) < len(o) {
		result = append(result, 0)
	}
	for i := range o {
		result[i] |= o[i]
	}
	return result
}

// less returns the events of s that are not in o.
func (s set) less(o set) set {
	result := slices.Clone(s)
	for i := range min(len(result), len(o)) {
		result[i] &^= o[i]
	}
	return result
}

func (s set) within(o set) bool { return s.less(o).len() == 0 }

func (s set) len() (n int) {
	for _, word := range s {
		n += bits.OnesCount64(word)
	}
	return n
}

// each calls f with each index in ascending order.
func (s set) each(f func(i int)) {
	for k, word := range s {
		for ; word != 0; word &= word - 1 {
			f(64*k + bits.TrailingZeros64(word))
		}
	}
}

// eventsOf returns the events that are in the version vector end but not in base. It fails if end includes an event
// that the model does not have.
func (m *model) eventsOf(base, end crdt.VV) (s set, err error) {
	for _, d := range end {
		known := m.replicas[d.Replica]
		if uint64(len(known)) < d.Seq {
			return nil, fmt.Errorf("event %d of replica %016x was never created", d.Seq, uint64(d.Replica))
		}
		for _, i := range known[min(base.Get(d.Replica), d.Seq):d.Seq] {
			s = s.with(i)
		}
	}
	return s, nil
}

// knows reports whether the model has every event of a version vector.
func (m *model) knows(vv crdt.VV) bool {
	for _, d := range vv {
		if uint64(len(m.replicas[d.Replica])) < d.Seq {
			return false
		}
	}
	return true
}

// list formats the events in s, one per line.
func (m *model) list(s set) (list string) {
	s.each(func(i int) { list += "\n\t" + m.events[i].String() })
	return list
}

// listMissing formats the events that the second version vector includes and the first does not.
func (m *model) listMissing(has, of crdt.VV) string {
	all, _ := m.eventsOf(nil, of)
	some, _ := m.eventsOf(nil, has)
	return m.list(all.less(some))
}

// reading evaluates the model for one set of visible events.
type reading struct {
	m            *model
	visible      set
	dead         set             // canceled entries
	spent        map[string]bool // operations with an execution that was canceled or has no entry
	countRetries bool            // count each execution of an operation, as a faulty implementation would
}

func (m *model) read(visible set) reading {
	r := reading{m: m, visible: visible, spent: map[string]bool{}}
	visible.each(func(i int) { r.dead = r.dead.union(m.events[i].kills) })
	visible.each(func(i int) {
		if e := &m.events[i]; e.operation != "" && (!e.entry || r.dead.has(i)) {
			r.spent[e.operation] = true
		}
	})
	return r
}

// counts reports whether the entry of event i contributes to the cart. It must be live. Of an operation's observed
// executions, only the one with the smallest dot counts, and none does if the operation is spent.
func (r reading) counts(i int, observed set) bool {
	e := &r.m.events[i]
	if !e.entry || r.dead.has(i) {
		return false
	}
	if e.operation == "" || r.countRetries {
		return true
	}
	if r.spent[e.operation] {
		return false
	}
	first := true
	observed.each(func(k int) {
		if o := &r.m.events[k]; o.operation == e.operation && o.dot.Compare(e.dot) < 0 {
			first = false
		}
	})
	return first
}

// raw returns a line's quantity according to the observed events. It may be negative.
func (r reading) raw(line string, observed set) int64 {
	var sum int64
	var assigned *event
	observed.each(func(i int) {
		e := &r.m.events[i]
		switch {
		case e.kind.aboutCode() || e.line != line || !r.counts(i, observed):
		case e.kind != assign:
			sum += e.n
		case assigned == nil || e.at > assigned.at || e.at == assigned.at && e.dot.Compare(assigned.dot) > 0:
			assigned = e
		}
	})
	if assigned != nil {
		sum += assigned.n
	}
	return sum
}

// units sums the entries of one kind that count.
func (r reading) units(of kind, entries set) (units int64) {
	entries.each(func(i int) {
		if e := &r.m.events[i]; e.kind == of && r.counts(i, r.visible) {
			units += e.n
		}
	})
	return units
}

// lines returns the quantity of each line that has a positive one.
func (r reading) lines() map[string]int64 {
	lines := map[string]int64{}
	r.visible.each(func(i int) {
		e := &r.m.events[i]
		if _, done := lines[e.line]; e.entry && !e.kind.aboutCode() && !done {
			lines[e.line] = max(0, r.raw(e.line, r.visible))
		}
	})
	for line, n := range lines {
		if n == 0 {
			delete(lines, line)
		}
	}
	return lines
}

// codes returns the discount codes in the cart.
func (r reading) codes() map[string]bool {
	codes := map[string]bool{}
	r.visible.each(func(i int) {
		if e := &r.m.events[i]; e.kind == putCode && r.counts(i, r.visible) {
			codes[e.line] = true
		}
	})
	return codes
}

// repetitions returns the entries that follow an earlier, counting entry of the same replica in the given set.
func (r reading) repetitions(entries set) (later set) {
	entries.each(func(i int) {
		entries.each(func(k int) {
			if a, b := r.m.events[i].dot, r.m.events[k].dot; a.Replica == b.Replica && a.Seq < b.Seq && r.counts(i, r.visible) {
				later = later.with(k)
			}
		})
	})
	return later
}

// author is a replica that creates events, with the events that it has seen.
type author struct {
	replica  crdt.ReplicaID
	seen     set
	narrowed bool
	context  set // the events that the client has seen, if narrowed is set
}

// execute records the event for a command. It records none if the author has already seen the operation, or if the
// command changes nothing and has no idempotency key.
func (m *model) execute(by *author, c command, operation string, at func(crdt.Dot) crdt.Timestamp) {
	if operation != "" {
		known := false
		by.seen.each(func(i int) {
			if m.events[i].operation == operation {
				known = true
				by.context = by.context.with(i) // later steps of the request observe the earlier execution
			}
		})
		if known {
			return
		}
	}
	r := m.read(by.seen)
	observed := by.seen
	if by.narrowed {
		observed = by.seen.less(by.seen.less(by.context))
	}
	e := event{kind: c.kind, line: c.line, n: c.n, operation: operation}
	live := func(in set, about func(*event) bool) (s set) {
		in.less(r.dead).each(func(i int) {
			if x := &m.events[i]; x.entry && about(x) {
				s = s.with(i)
			}
		})
		return s
	}
	ofLine := func(x *event) bool { return !x.kind.aboutCode() && x.line == c.line }
	ofCode := func(x *event) bool { return x.kind.aboutCode() && x.line == c.line }
	changes := true
	switch c.kind {
	case add:
		e.entry = true
		if r.raw(c.line, by.seen) < 0 {
			e.kills = live(by.seen, ofLine)
		}
	case assign:
		e.entry = c.n > 0
		if !e.entry {
			e.kind = remove
			changes = r.raw(c.line, by.seen) > 0
		}
		e.kills = live(observed, ofLine)
	case decrement:
		changes = r.raw(c.line, by.seen) > 0
		q := max(0, r.raw(c.line, observed))
		unseen := by.seen.less(observed)
		hasUnseenSet := r.units(assign, live(unseen, ofLine)) > 0
		ofSet := r.raw(c.line, by.seen) - r.units(add, live(unseen, ofLine))
		switch {
		case q == 0 && hasUnseenSet && ofSet > 0:
			e.n = -min(c.n, ofSet-1)
			e.entry = e.n < 0
		case operation == "" && q <= c.n:
			e.kills = live(observed, ofLine)
		default:
			e.n = -min(c.n, q)
			e.entry = q > 0
		}
	case remove:
		changes = r.raw(c.line, by.seen) > 0
		e.kills = live(observed, ofLine)
	case clean:
		changes = len(r.lines()) > 0
		e.kills = live(observed, func(x *event) bool { return !x.kind.aboutCode() })
	case putCode:
		e.entry = true
		e.kills = r.repetitions(live(by.seen, ofCode))
	case dropCode:
		changes = live(by.seen, ofCode).len() > 0
		e.kills = live(observed, ofCode)
	}
	if !changes && operation == "" {
		return
	}
	known := m.replicas[by.replica]
	e.dot = crdt.Dot{Replica: by.replica, Seq: uint64(len(known)) + 1}
	e.at = at(e.dot)
	if e.at == 0 { // a later step canceled the entry, so date it after all events that its author saw
		by.seen.each(func(i int) { e.at = max(e.at, m.events[i].at+1) })
	}
	i := len(m.events)
	m.events = append(m.events, e)
	m.replicas[by.replica] = append(known, i)
	by.seen = slices.Clone(by.seen).with(i)
	by.context = slices.Clone(by.context).with(i)
}

func (e *event) String() string {
	s := fmt.Sprintf("%s %s %d at %016x:%d", e.kind, e.line, e.n, uint64(e.dot.Replica), e.dot.Seq)
	if e.operation != "" {
		s += " as " + e.operation
	}
	return s
}

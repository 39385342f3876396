package crdt

import (
	"cmp"
	"slices"
)

// Event describes an event that is about to be created: its replica, its time, and the earlier events that it observes.
//
// Its methods are the delta-mutators. Those that return a [Delta] create one event and do not modify the state; use
// [State.Apply] for that. Those that take a Delta add further effects to a delta that the same Event created.
type Event struct {
	Replica   ReplicaID
	At        Timestamp   // must be greater than every timestamp in the state
	Operation OperationID // the command's idempotency key; zero if it has none
	Context   VV          // the events that the client had seen; used only if Narrowed is set
	Narrowed  bool        // observe only Context and Also, instead of the whole state
	Day       Day         // the date that the replica gets at its first event; 0 leaves it undated
	Also      Dots        // events observed in addition to Context: earlier commands of the same request
}

func (e Event) observed(d Dot) bool {
	if !e.Narrowed || e.Context.Has(d) {
		return true
	}
	return len(e.Also) > 0 && e.Also.Has(d)
}

// begin returns the delta and the dot of a new event that has no effects yet. The delta's base is only the replica's
// own earlier events.
func (e Event) begin(s *State) (*Delta, Dot) {
	dot := s.VV.Next(e.Replica)
	begun := &struct { // one allocation
		delta Delta
		ends  [2]Dot
	}{ends: [2]Dot{dot, {dot.Replica, dot.Seq - 1}}}
	d, ends := &begun.delta, begun.ends[:]
	d.VV = ends[:1:1]
	if dot.Seq > 1 {
		d.Base = ends[1:]
	}
	if e.Day != 0 || s.VV.Cutoff() != 0 {
		e.addDate(s, d)
	}
	d.Lifetime.Updated = e.At
	if e.Operation != (OperationID{}) {
		d.Operations = Operations{{ID: e.Operation, Dot: dot, At: e.At, Spent: true}}
	}
	return d, dot
}

// addDate adds the replica's date to the vectors of the new delta d. Without it, a compacted state that does not know the
// replica yet would take it for a dropped one.
func (e Event) addDate(s *State, d *Delta) {
	date := dateEntry(dateID(e.Replica), s.VV.Date(e.Replica))
	if s.VV.Has(date) {
		d.Base = d.Base.With(date)
	} else {
		date = dateEntry(date.Replica, max(cmp.Or(e.Day, DayOf(e.At.Time())), s.VV.Cutoff()))
	}
	d.VV = d.VV.With(date)
}

// requireAll makes d, the delta of the event dot, depend on all events in s. This is necessary if the event cancels
// entries or its effect was computed from s.
func (d *Delta) requireAll(s *State, dot Dot) {
	end := s.VV.With(dot)
	if date := d.VV.Date(dot.Replica); date != 0 && s.VV.Date(dot.Replica) == 0 {
		end = end.With(dateEntry(dateID(dot.Replica), date))
	}
	d.Base, d.VV = s.VV, end
}

// put sets entry as d's only entry, on the line with the given key, and marks d's operation record as live.
func (d *Delta) put(s *State, key string, at Timestamp, entry Entry) {
	put := &struct { // one allocation
		line  Line
		lines [1]*Line
		entry [1]Entry
	}{line: Line{Key: key, First: at}, entry: [1]Entry{entry}}
	if s.Horizon != 0 {
		put.line.Floor = s.Floor(key)
	}
	put.line.Counter, put.lines[0] = put.entry[:], &put.line
	d.Lines = put.lines[:]
	if len(d.Operations) > 0 {
		d.Operations[0].Spent = false
	}
}

func (d *Delta) cancel(s *State, dot Dot, cancelled Dots) {
	if len(cancelled) > 0 {
		d.requireAll(s, dot)
		slices.SortFunc(cancelled, Dot.Compare)
		d.Cancelled = cancelled
	}
}

// observedOf returns the dots of the entries that e observes on the line with the given key.
func (e Event) observedOf(s *State, key string) Dots {
	var dots Dots
	if l := s.Line(key); l != nil {
		for i := range l.Counter {
			if e.observed(l.Counter[i].Dot) {
				dots = append(dots, l.Counter[i].Dot)
			}
		}
	}
	return dots
}

// Add returns a delta that adds n ≥ 1 to a line. If concurrent decrements have left the line below zero, the delta also
// cancels all its entries, so that the debt does not swallow the new units.
func (e Event) Add(s *State, key string, n int64) *Delta {
	d, dot := e.begin(s)
	d.put(s, key, e.At, Entry{Dot: dot, N: n})
	if l := s.Line(key); l != nil && s.InDebt(l) {
		d.cancel(s, dot, Event{}.observedOf(s, key))
	}
	return d
}

// Assign returns a delta that sets a line to n ≥ 1 and cancels the line's observed entries.
func (e Event) Assign(s *State, key string, n int64) *Delta {
	d, dot := e.begin(s)
	d.put(s, key, e.At, Entry{Dot: dot, N: n, At: e.At, Kind: Assignment})
	d.cancel(s, dot, e.observedOf(s, key))
	return d
}

// Decrement returns a delta that subtracts n ≥ 1 from a line. If n is at least the observed quantity q, it removes the
// line instead.
//
// With an operation id it never removes the line, but subtracts min(n, q), because an alias at another replica may have
// observed a different quantity.
func (e Event) Decrement(s *State, key string, n int64) *Delta {
	q := e.Quantity(s, key)
	aliased := e.Operation != (OperationID{})
	if n >= q && !aliased {
		return e.Remove(s, key)
	}
	d, dot := e.begin(s)
	d.requireAll(s, dot)
	if q > 0 {
		d.put(s, key, e.At, Entry{Dot: dot, N: -min(n, q)})
	}
	return d
}

// Remove returns a delta that cancels the observed entries of a line.
func (e Event) Remove(s *State, key string) *Delta {
	d, dot := e.begin(s)
	d.cancel(s, dot, e.observedOf(s, key))
	return d
}

// Clear returns a delta that cancels the observed entries of all lines.
func (e Event) Clear(s *State) *Delta {
	d, dot := e.begin(s)
	var dots Dots
	for _, l := range s.Lines {
		dots = append(dots, e.observedOf(s, l.Key)...)
	}
	d.cancel(s, dot, dots)
	return d
}

// Cancel returns a delta that cancels the entries and members with the given dots. It sorts dots in place and retains
// the slice. The delta depends on all of s, even if dots is empty.
func (e Event) Cancel(s *State, dots Dots) *Delta {
	d, dot := e.begin(s)
	d.requireAll(s, dot)
	slices.SortFunc(dots, Dot.Compare)
	d.Cancelled = dots
	return d
}

// Reset returns a delta that cancels all observed entries and set members. It also retracts each observed state-level
// register for which retracts returns true.
func (e Event) Reset(s *State, retracts func(Register) bool) *Delta {
	var live Dots
	for _, l := range s.Lines {
		live = l.Counter.AppendDots(live)
	}
	for _, m := range s.Members {
		live = append(live, m.Dot)
	}
	d := e.Cancel(s, slices.DeleteFunc(live, func(d Dot) bool { return !e.observed(d) }))
	for _, r := range s.Registers {
		if retracts(r) && e.observed(r.Stamp.Dot) {
			e.Retract(d, r)
		}
	}
	return d
}

// Insert returns a delta that adds value to the set and cancels the observed members with the same value.
func (e Event) Insert(s *State, value string) *Delta {
	d := e.Discard(s, value)
	dot := s.VV.Next(e.Replica)
	d.Members = Set{{Dot: dot, Value: value}}
	if len(d.Operations) > 0 {
		d.Operations[0].Spent = false
	}
	return d
}

// Discard returns a delta that cancels the observed set members with the given value.
func (e Event) Discard(s *State, value string) *Delta {
	d, dot := e.begin(s)
	var dots Dots
	for _, m := range s.Members {
		if m.Value == value && e.observed(m.Dot) {
			dots = append(dots, m.Dot)
		}
	}
	d.cancel(s, dot, dots)
	return d
}

// Touch returns the delta of an event without an entry. Use it to write only registers.
func (e Event) Touch(s *State) *Delta {
	d, _ := e.begin(s)
	return d
}

// Observe makes d, which e created from s, depend on all events in s. No state can then include d's event without them.
func (e Event) Observe(s *State, d *Delta) { d.requireAll(s, Dot{e.Replica, d.VV.Get(e.Replica)}) }

// Quantity returns the quantity of a line, counting only the entries that e observes.
func (e Event) Quantity(s *State, key string) int64 {
	l := s.Line(key)
	if l == nil {
		return 0
	}
	if !e.Narrowed {
		return s.Quantity(l)
	}
	muted := s.Operations.muted(e.observed)
	return max(0, s.sum(l.Counter, func(d Dot) bool { return e.observed(d) && !muted.Has(d) }))
}

// Write adds a write or deletion of a state-level register to d, which e must have created.
func (e Event) Write(d *Delta, name, value string, deleted bool) {
	d.Registers = d.Registers.put(e.register(d, name, value, deleted))
}

// WriteLine adds a write or deletion of a line's register to d, which e must have created.
func (e Event) WriteLine(d *Delta, key, name, value string, deleted bool) {
	i, ok := findLine(d.Lines, key)
	if !ok {
		d.Lines = slices.Insert(d.Lines, i, &Line{Key: key})
	}
	l := d.Lines[i]
	l.Registers = l.Registers.put(e.register(d, name, value, deleted))
}

// RetractLine adds to d a deletion of the register write seen on the line with the given key. The deletion is
// timestamped just after that write, so later concurrent writes survive. e must have created d.
func (e Event) RetractLine(d *Delta, key string, seen Register) {
	if !seen.Deleted {
		e.At = seen.Stamp.At + 1
		e.WriteLine(d, key, seen.Name, "", true)
	}
}

// Retract is like [Event.RetractLine] for a state-level register.
func (e Event) Retract(d *Delta, seen Register) {
	if !seen.Deleted {
		e.At = seen.Stamp.At + 1
		e.Write(d, seen.Name, "", true)
	}
}

func (e Event) register(d *Delta, name, value string, deleted bool) Register {
	dot := Dot{e.Replica, d.VV.Get(e.Replica)}
	return Register{Name: name, Value: value, Deleted: deleted, Stamp: Stamp{e.At, dot}}
}

// Forget makes d, which e created from s, drop the records of old operations. An operation is dropped if at least one
// of its records is spent and old returns true for all. Its live aliases are canceled, because they would otherwise
// start to count.
func (e Event) Forget(s *State, d *Delta, old func(Operation) bool) {
	if !slices.ContainsFunc(s.Operations, func(o Operation) bool { return o.Spent && old(o) }) {
		return
	}
	var forgotten, canceled Dots
	for o := s.Operations; len(o) > 0; {
		group := o[:o.aliases()]
		o = o[len(group):]
		spent := slices.ContainsFunc(group, func(a Operation) bool { return a.Spent })
		recent := slices.ContainsFunc(group, func(a Operation) bool { return !old(a) })
		if !spent || recent {
			continue
		}
		for _, a := range group {
			forgotten = append(forgotten, a.Dot)
			if !a.Spent {
				canceled = append(canceled, a.Dot)
			}
		}
	}
	if len(forgotten) == 0 {
		return
	}
	slices.SortFunc(forgotten, Dot.Compare)
	slices.SortFunc(canceled, Dot.Compare)
	e.Observe(s, d)
	d.Forgotten = forgotten
	d.Cancelled = Dots(nil).union(d.Cancelled, canceled)
}

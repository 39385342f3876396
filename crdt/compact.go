package crdt

import "slices"

// A version vector gains a replica with every load, so it would grow for as long as its state is used. Compaction drops
// the old replicas that no content refers to.
//
// A compacted vector has a cutoff. A replica that is dated before the cutoff and is not listed has been dropped: all of
// its events count as included, and none of their effects remain. For each replica, "dropped" is thus greater than any
// sequence number, and cutoffs join by maximum, so the join remains commutative, associative and idempotent.
//
// The price is that an event which the compacting replica had not received is ignored if it is dated before the cutoff.

// Compact returns the delta of an event that drops the history of s from before cutoff. It drops the state-level
// registers of that time for which obsolete returns true, and each replica of that time that the remaining content does
// not refer to. An origin is dropped only together with its replica. The delta contains the whole new state.
//
// The caller must ensure that s has all events of the replicas dated before cutoff, and that they create no more. Each
// replica must write only on the day of its date, because a dropped register no longer hides the writes that it replaced.
func (e Event) Compact(s *State, cutoff Day, obsolete func(Register) bool) *Delta {
	touched, _ := s.Apply(e.Touch(s)) // s has the base
	z := *touched
	cutoff = max(cutoff, s.VV.Cutoff())
	unwanted := func(r Register) bool {
		return r.Stamp.At < cutoff.Start() && s.VV.Date(r.Stamp.Dot.Replica) < cutoff && obsolete(r)
	}
	z.Registers = slices.DeleteFunc(slices.Clone(z.Registers), unwanted)
	needed := z.referenced()
	needed[e.Replica] = true
	var origins Registers
	for _, r := range s.Registers.WithPrefix(OriginPrefix) {
		adopted, ok := adoptedBy(r)
		if !ok {
			continue
		}
		if !unwanted(r) || needed[adopted] || s.VV.Date(adopted) >= cutoff {
			origins = append(origins, r)
			needed[adopted], needed[r.Stamp.Dot.Replica] = true, true
		}
	}
	z.Registers = Registers(nil).join(z.Registers, origins)
	z.VV = slices.DeleteFunc(touched.VV.With(dateEntry(cutoffID, cutoff)), func(d Dot) bool {
		return touched.VV.dateOf(d) < cutoff && !needed[d.Replica] && !needed[dateID(d.Replica)]
	})
	return &Delta{State: z}
}

// referenced returns the replicas whose events the content of s refers to.
func (s *State) referenced() map[ReplicaID]bool {
	replicas := make(map[ReplicaID]bool)
	for _, l := range s.Lines {
		for _, e := range l.Counter {
			replicas[e.Dot.Replica] = true
		}
		for _, r := range l.Registers {
			replicas[r.Stamp.Dot.Replica] = true
		}
	}
	for _, m := range s.Members {
		replicas[m.Dot.Replica] = true
	}
	for _, r := range s.Registers {
		replicas[r.Stamp.Dot.Replica] = true
	}
	for _, o := range s.Operations {
		replicas[o.Dot.Replica] = true
	}
	return replicas
}

// compactedSince reports whether s includes a compaction that changes before, an earlier state.
func (s *State) compactedSince(before *State) bool {
	if s.VV.Cutoff() == 0 {
		return false
	}
	return s.VV.Cutoff() != before.VV.Cutoff() || len(before.VV.without(s.VV)) < len(before.VV) ||
		slices.ContainsFunc(before.Registers, func(r Register) bool { return s.Registers.Find(r.Name) == nil })
}

// dropped reports whether v has dropped the replica of entry, which is an entry of o.
func (v VV) dropped(entry Dot, o VV) bool {
	cutoff := v.Cutoff()
	return cutoff != 0 && v.Get(entry.Replica) == 0 && o.dateOf(entry) < cutoff
}

// without returns v without the replicas that o has dropped. The result may be v itself.
func (v VV) without(o VV) VV {
	if o.Cutoff() == 0 {
		return v
	}
	listed := cursor(o)
	return filter(v, func(d Dot) bool { return listed.get(d.Replica) > 0 || !o.dropped(d, v) })
}

// without returns d without the replicas and registers that o has dropped. The result shares memory with d.
//
// A vector with a cutoff is always that of a whole state, so what it does not list has been dropped even if o is a delta.
func (d *Delta) without(o *Delta) Delta {
	z := *d
	cutoff := o.VV.Cutoff()
	if cutoff == 0 {
		return z
	}
	z.VV = d.VV.without(o.VV)
	if len(z.VV) < len(d.VV) {
		z.keepListed()
	}
	if o.Base.Cutoff() == 0 { // otherwise the base has the registers of old replicas
		z.Registers = filter(z.Registers, func(r Register) bool {
			return o.Registers.Find(r.Name) != nil || !o.covers(r.Stamp.Dot) || o.VV.Date(r.Stamp.Dot.Replica) >= cutoff
		})
	}
	return z
}

// keepListed removes from d all that refers to replicas that are not in d.VV. It modifies no shared memory.
func (d *Delta) keepListed() {
	listed := func(dot Dot) bool { return d.VV.Get(dot.Replica) > 0 }
	written := func(r Register) bool { return listed(r.Stamp.Dot) }
	d.Base = filter(d.Base, listed)
	d.Cancelled = filter(d.Cancelled, listed)
	d.Forgotten = filter(d.Forgotten, listed)
	d.Members = filter(d.Members, func(m Member) bool { return listed(m.Dot) })
	d.Operations = filter(d.Operations, func(o Operation) bool { return listed(o.Dot) })
	d.Registers = filter(d.Registers, written)
	d.Lines = slices.Clone(d.Lines)
	for i, l := range d.Lines {
		entries, registers := filter(l.Counter, func(e Entry) bool { return listed(e.Dot) }), filter(l.Registers, written)
		if len(entries)+len(registers) < len(l.Counter)+len(l.Registers) {
			d.Lines[i] = &Line{Key: l.Key, First: l.First, Floor: l.Floor, Counter: entries, Registers: registers}
		}
	}
	d.Lines = slices.DeleteFunc(d.Lines, func(l *Line) bool { return l.impliedBy(d.Horizon) })
}

// filter returns the elements of s for which keep returns true, or s itself if that is all of them. It calls keep once
// for each element, in order.
func filter[S ~[]E, E any](s S, keep func(E) bool) S {
	i := slices.IndexFunc(s, func(e E) bool { return !keep(e) })
	if i < 0 {
		return s
	}
	kept := slices.Clone(s[:i])
	for _, e := range s[i+1:] {
		if keep(e) {
			kept = append(kept, e)
		}
	}
	return kept
}

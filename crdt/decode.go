package crdt

import (
	"slices"

	"cartd/internal/base/pack"

	"github.com/vmihailenco/msgpack/v5"
)

// DecodeState decodes a state written by [AppendState]. It accepts only the canonical encoding, so the result encodes
// to the same bytes. Every length is checked against the remaining input or [MaxDots] before memory is allocated.
// Errors wrap [ErrMalformed].
func DecodeState(b []byte) (*State, error) {
	r := decoder{Reader: pack.NewCanonicalReader(b, ErrMalformed)}
	d := r.delta(0)
	r.End()
	if r.Err() != nil {
		return nil, r.Err()
	}
	s := d.State // drop the fields that only deltas have
	s.derive(nil)
	return &s, nil
}

// DecodeDelta decodes a delta written by [AppendDelta], under the same rules as [DecodeState].
func DecodeDelta(b []byte) (*Delta, error) {
	r := decoder{Reader: pack.NewCanonicalReader(b, ErrMalformed)}
	d := r.delta(flagDelta)
	r.End()
	if r.Err() != nil {
		return nil, r.Err()
	}
	return d, nil
}

// DecodeMsgpack implements [msgpack.CustomDecoder]. It reads a value written by [State.EncodeMsgpack].
func (s *State) DecodeMsgpack(dec *msgpack.Decoder) error {
	b, err := dec.DecodeBytes()
	if err != nil {
		return err
	}
	z, err := DecodeState(b)
	if err == nil {
		*s = *z
	}
	return err
}

// DecodeMsgpack implements [msgpack.CustomDecoder]. It reads a value written by [Delta.EncodeMsgpack].
func (d *Delta) DecodeMsgpack(dec *msgpack.Decoder) error {
	b, err := dec.DecodeBytes()
	if err != nil {
		return err
	}
	z, err := DecodeDelta(b)
	if err == nil {
		*d = *z
	}
	return err
}

// decoder reads and validates the output of encoder.
type decoder struct {
	pack.Reader
	base, vv VV
	names    []string // interned register names, which repeat from line to line
}

func (r *decoder) string() string { return r.Text(MaxString) }

// sharedNames limits the number of interned register names. They are searched linearly, and a state may have thousands
// of unique names.
const sharedNames = 32

// name reads a register name, and reuses an earlier string if the name repeats.
func (r *decoder) name() string {
	b := r.TextBytes(MaxString)
	for _, name := range r.names {
		if name == string(b) {
			return name
		}
	}
	name := string(b)
	if len(r.names) < sharedNames {
		r.names = append(r.names, name)
	}
	return name
}

// replica returns the version vector entry at index, and fails if index is out of range.
func (r *decoder) replica(index uint64) Dot {
	if index >= uint64(len(r.vv)) {
		r.Failf("replica index %d is outside a version vector of length %d", index, len(r.vv))
		return Dot{}
	}
	return r.vv[index]
}

// dotAt returns the dot of event seq of the replica at index. It fails unless the version vector includes that event.
func (r *decoder) dotAt(index, seq uint64) Dot {
	e := r.replica(index)
	if seq == 0 || seq > e.Seq {
		r.Failf("sequence number %d is outside 1 to %d", seq, e.Seq)
	}
	return Dot{e.Replica, seq}
}

func (r *decoder) dot() Dot {
	index := r.Uint()
	return r.dotAt(index, r.Uint())
}

// aboveBase returns d, and fails if d is included in the delta's base. A delta may contain entries only for its own
// events.
func (r *decoder) aboveBase(d Dot) Dot {
	if d.Seq <= r.base.Get(d.Replica) {
		r.Failf("entry of an event below the delta's base")
	}
	return d
}

func (r *decoder) time(relativeTo Timestamp) Timestamp {
	ms := r.Int() + int64(relativeTo>>logicalBits)
	counter := r.Uint()
	if ms < 0 || ms >= 1<<(64-logicalBits) || counter >= 1<<logicalBits {
		r.Failf("timestamp out of range")
	}
	return Timestamp(ms)<<logicalBits | Timestamp(counter)
}

// nonzero returns t, and fails if t is zero. The canonical encoding omits zero timestamps.
func (r *decoder) nonzero(t Timestamp) Timestamp {
	if t == 0 {
		r.Failf("zero timestamp")
	}
	return t
}

func (r *decoder) delta(kind uint64) *Delta {
	d := new(Delta)
	if v := r.Uint(); v != wireVersion {
		r.Failf("unsupported version %d", v)
		return d
	}
	flags := r.Uint()
	allowed := uint64(flagsKnown)
	if kind != flagDelta {
		allowed &^= flagDelta | flagCancelled | flagForgotten
	}
	if flags&flagErased != 0 {
		allowed = kind | flagErased
	}
	if flags&flagDelta != kind || flags&^allowed != 0 {
		r.Failf("invalid flags %#x", flags)
		return d
	}
	d.Erased = flags&flagErased != 0
	if d.Erased {
		return d
	}
	r.vector(d, kind)
	if r.Err() == nil && (d.VV.Cutoff() != 0) != (flags&flagCutoff != 0) {
		r.Failf("the cutoff and its flag disagree")
	}
	updated := Timestamp(r.Uint())
	d.Lifetime.Updated = updated
	if flags&flagCreated != 0 {
		d.Lifetime.Created = r.nonzero(r.time(updated))
	}
	if flags&flagExpires != 0 {
		d.Lifetime.Expires = r.nonzero(r.time(updated))
	}
	if flags&flagHorizon != 0 {
		d.Horizon = Timestamp(r.Uint())
	}
	r.lines(d, flags&flagHorizon != 0)
	if r.Err() != nil {
		return d
	}
	if flags&flagHorizon != 0 && !d.pruned() {
		r.Failf("neither a horizon nor a floor")
	}
	if flags&flagMembers != 0 {
		r.members(d)
	}
	if flags&flagRegisters != 0 {
		d.Registers = r.registers(updated)
		r.requireNonEmpty(len(d.Registers))
	}
	if flags&flagOperations != 0 {
		r.operations(d)
	}
	if flags&flagCancelled != 0 {
		d.Cancelled = r.dots()
		r.requireNonEmpty(len(d.Cancelled))
	}
	if flags&flagForgotten != 0 {
		d.Forgotten = r.dots()
		r.requireNonEmpty(len(d.Forgotten))
	}
	r.checkConsistent(d)
	return d
}

// requireNonEmpty fails if a section's length n is zero. The canonical encoding omits empty sections.
func (r *decoder) requireNonEmpty(n int) {
	if n == 0 {
		r.Failf("empty section")
	}
}

// checkConsistent fails if d both contains and cancels an entry or member, or both contains and forgets an operation
// record. Joining two such deltas would depend on their order.
func (r *decoder) checkConsistent(d *Delta) {
	if len(d.Cancelled) > 0 {
		for _, l := range d.Lines {
			for i := range l.Counter {
				r.requireAbsent(l.Counter[i].Dot, d.Cancelled)
			}
		}
		for i := range d.Members {
			r.requireAbsent(d.Members[i].Dot, d.Cancelled)
		}
	}
	if len(d.Forgotten) > 0 {
		for i := range d.Operations {
			r.requireAbsent(d.Operations[i].Dot, d.Forgotten)
		}
	}
}

func (r *decoder) requireAbsent(d Dot, from Dots) {
	if from.Has(d) {
		r.Failf("event %d of replica %#x is both present and removed", d.Seq, uint64(d.Replica))
	}
}

func (r *decoder) vector(d *Delta, kind uint64) {
	n := r.Count(2)
	if n > maxEntries {
		r.Failf("version vector too long (%d entries)", n)
		return
	}
	d.VV = make(VV, n)
	for i := range d.VV {
		e := &d.VV[i]
		e.Replica = ReplicaID(r.Uint())
		var base uint64
		if kind == flagDelta {
			base = r.Uint()
		}
		e.Seq = base + r.Uint()
		ascending := i == 0 || d.VV[i-1].Replica < e.Replica
		if e.Seq == 0 || e.Seq < base || !ascending {
			r.Failf("invalid version vector")
			return
		}
		if base > 0 {
			d.Base = append(d.Base, Dot{e.Replica, base})
		}
	}
	if d.VV.Exceeds(MaxReplicas) {
		r.Failf("version vector too long (%d entries)", n)
	}
	r.base, r.vv = d.Base, d.VV
}

func (r *decoder) lines(d *Delta, floors bool) {
	n := r.Count(4)
	if n == 0 {
		return
	}
	d.Lines = make([]*Line, n)
	for i := range d.Lines {
		// A join may keep a single line. If the lines shared an array, that line would keep all the others in memory.
		l := new(Line)
		d.Lines[i] = l
		if floors {
			l.Floor = r.time(d.Horizon)
		}
		r.line(l, d.Lifetime.Updated)
		if l.impliedBy(d.Horizon) {
			r.Failf("a line that the horizon implies")
		}
		if i > 0 && d.Lines[i-1].Key >= l.Key {
			r.Failf("lines out of order")
		}
		if r.Err() != nil {
			return
		}
	}
}

func (r *decoder) line(l *Line, updated Timestamp) {
	l.Key = r.string()
	first := updated
	if !r.Nil() {
		first = r.nonzero(r.time(updated))
		l.First = first
	}
	l.Registers = r.registers(first)
	l.Counter = r.counter(first)
}

func (r *decoder) members(d *Delta) {
	d.Members = make(Set, r.Count(3))
	r.requireNonEmpty(len(d.Members))
	for i := range d.Members {
		m := &d.Members[i]
		m.Value = r.string()
		m.Dot = r.aboveBase(r.dot())
		if i > 0 && d.Members[i-1].Dot.Compare(m.Dot) >= 0 {
			r.Failf("members out of order")
		}
		if r.Err() != nil {
			return
		}
	}
}

func (r *decoder) registers(relativeTo Timestamp) Registers {
	n := r.Count(6)
	if n == 0 {
		return nil
	}
	z := make(Registers, n)
	for i := range z {
		g := &z[i]
		g.Name = r.name()
		g.Deleted = r.Nil()
		if !g.Deleted {
			g.Value = r.string()
		}
		g.Stamp.Dot = r.dot()
		g.Stamp.At = r.time(relativeTo)
		if i > 0 && z[i-1].Name >= g.Name {
			r.Failf("registers out of order")
		}
		if r.Err() != nil {
			return nil
		}
	}
	return z
}

func (r *decoder) counter(first Timestamp) Counter {
	runs := r.Count(4)
	if runs == 0 {
		return nil
	}
	c := make(Counter, 0, runs)
	for range runs {
		index := r.Uint()
		if Kind(index&1) == Assignment {
			c = append(c, r.assignment(index>>1, first))
		} else {
			c = r.increments(c, index>>1)
		}
		if r.Err() != nil {
			return nil
		}
	}
	for i := range c {
		if i > 0 && c[i-1].Dot.Compare(c[i].Dot) >= 0 {
			r.Failf("entries out of order")
		}
		if c[i].N > MaxN || c[i].N < -MaxN {
			r.Failf("quantity %d out of range", c[i].N)
		}
	}
	return c
}

func (r *decoder) assignment(index uint64, first Timestamp) Entry {
	e := Entry{Dot: r.aboveBase(r.dotAt(index, r.Uint())), N: r.Int(), At: r.time(first), Kind: Assignment}
	if e.N < 1 {
		r.Failf("assignment of %d is not positive", e.N)
	}
	return e
}

// increments appends a run of increments of the replica at index to c.
func (r *decoder) increments(c Counter, index uint64) Counter {
	n, replica := r.Count(2), r.replica(index).Replica
	if n == 0 {
		r.Failf("empty run of increments")
	}
	if last := len(c) - 1; last >= 0 && c[last].Kind == Increment && c[last].Dot.Replica == replica {
		r.Failf("adjacent runs of increments from one replica")
	}
	c = slices.Grow(c, n)
	seq := uint64(0)
	for range n {
		difference := r.Uint()
		seq += difference
		if seq < difference {
			r.Failf("sequence number overflows")
		}
		c = append(c, Entry{Dot: r.aboveBase(r.dotAt(index, seq)), N: r.Int()})
		if r.Err() != nil {
			return nil
		}
	}
	return c
}

func (r *decoder) operations(d *Delta) {
	d.Operations = make(Operations, r.Count(19))
	r.requireNonEmpty(len(d.Operations))
	for i := range d.Operations {
		o := &d.Operations[i]
		r.ID(o.ID[:])
		index := r.Uint()
		o.Spent = index&1 != 0
		o.Dot = r.aboveBase(r.dotAt(index>>1, r.Uint()))
		o.At = r.time(d.Lifetime.Updated)
		if i > 0 && d.Operations[i-1].compare(*o) >= 0 {
			r.Failf("operations out of order")
		}
		if r.Err() != nil {
			return
		}
	}
}

// dots reads a run-length encoded set of dots. It is the only list whose size is not bounded by the input's length, so
// MaxDots limits it.
func (r *decoder) dots() Dots {
	var z Dots
	for range r.Count(3) {
		d := r.dot()
		n := r.Uint()
		if len(z) > 0 {
			last := z[len(z)-1]
			adjacent := last == Dot{d.Replica, d.Seq - 1} // the two runs would be one
			if adjacent || last.Compare(d) >= 0 {
				r.Failf("runs of dots out of order")
			}
		}
		if n == 0 || n > uint64(MaxDots-len(z)) || n-1 > r.vv.Get(d.Replica)-d.Seq {
			r.Failf("invalid run of %d dots", n)
		}
		if r.Err() != nil {
			return nil
		}
		z = slices.Grow(z, int(n))
		for i := range n {
			z = append(z, Dot{d.Replica, d.Seq + i})
		}
	}
	return z
}

package crdt

import (
	"errors"
	"fmt"

	"cartd/internal/base/pack"

	"github.com/vmihailenco/msgpack/v5"
)

// wireVersion is the version of the encoding, which is a sequence of msgpack values:
//
//	version, flags, vector, times, [horizon], lines, [members], [registers], [operations], [canceled], [forgotten]
//
// A tombstone has only the version and flags. A section in brackets is present, and its flag set, exactly if it is not
// empty. The horizon is present if it or the floor of any line is not zero, and each line then has its floor. A vector
// with a cutoff has a flag too, so that a decoder that would take the cutoff for a replica rejects it.
//
// A dot is encoded as (index into the vector, seq). All timestamps except that of the last update are relative, as
// (milliseconds, counter). Consecutive increments by one replica on one line form a run: the index once, then (seq
// difference, n) for each. Everything is sorted, so equal states have equal encodings.
const wireVersion = 1

const (
	flagDelta uint64 = 1 << iota
	flagErased
	flagCreated
	flagExpires
	flagMembers
	flagRegisters
	flagOperations
	flagCancelled
	flagForgotten
	flagHorizon
	flagCutoff
	flagsKnown = 1<<iota - 1
)

// Limits that the decoder enforces.
const (
	MaxString   = 8 << 10 // bytes in a key, name or value
	MaxN        = 1 << 32 // absolute value of an entry's N
	MaxDots     = 1 << 20 // dots that one delta cancels, and dots that it forgets
	MaxReplicas = 1 << 16 // replicas in a version vector

	maxEntries = 2*MaxReplicas + 1 // entries in a version vector, including the dates and the cutoff
)

// ErrMalformed is wrapped by the errors for input that is not a valid encoding of a state or delta.
var ErrMalformed = errors.New("crdt: malformed encoding")

var (
	_ msgpack.CustomEncoder = (*State)(nil)
	_ msgpack.CustomDecoder = (*State)(nil)
	_ msgpack.CustomEncoder = (*Delta)(nil)
	_ msgpack.CustomDecoder = (*Delta)(nil)
)

// EncodeMsgpack implements [msgpack.CustomEncoder]. It writes the canonical encoding of s as a single byte string.
func (s *State) EncodeMsgpack(enc *msgpack.Encoder) error {
	return enc.EncodeBytes(AppendState(nil, s))
}

// EncodeMsgpack implements [msgpack.CustomEncoder]. It writes the canonical encoding of d as a single byte string.
func (d *Delta) EncodeMsgpack(enc *msgpack.Encoder) error {
	return enc.EncodeBytes(AppendDelta(nil, d))
}

// AppendState appends the canonical encoding of s to b and returns the extended buffer.
func AppendState(b []byte, s *State) []byte {
	w := encoder{b: b}
	w.delta(&Delta{State: *s}, 0)
	return w.b
}

// AppendDelta appends the canonical encoding of d to b and returns the extended buffer.
func AppendDelta(b []byte, d *Delta) []byte {
	w := encoder{b: b}
	w.delta(d, flagDelta)
	return w.b
}

// encoder appends to b. It encodes replica ids as indexes into vv.
type encoder struct {
	b  []byte
	vv VV
}

func (w *encoder) uint(n uint64)   { w.b = pack.AppendUint(w.b, n) }
func (w *encoder) int(n int64)     { w.b = pack.AppendInt(w.b, n) }
func (w *encoder) len(n int)       { w.b = pack.AppendUint(w.b, uint64(n)) }
func (w *encoder) string(s string) { w.b = pack.AppendString(w.b, s) }
func (w *encoder) nil()            { w.b = pack.AppendNil(w.b) }

// index returns the position of r in the version vector. It panics if r is missing, because the vector must cover every
// event that the content refers to.
func (w *encoder) index(r ReplicaID) uint64 {
	i, known := w.vv.find(r)
	if !known {
		panic(fmt.Sprintf("crdt: replica %#x is not in the version vector", uint64(r)))
	}
	return uint64(i)
}

func (w *encoder) dot(d Dot) {
	w.uint(w.index(d.Replica))
	w.uint(d.Seq)
}

func (w *encoder) time(t, relativeTo Timestamp) {
	w.int(int64(t>>logicalBits) - int64(relativeTo>>logicalBits))
	w.uint(uint64(t) & (1<<logicalBits - 1))
}

func (w *encoder) delta(d *Delta, flags uint64) {
	for _, f := range [...]struct {
		flag uint64
		set  bool
	}{
		{flagErased, d.Erased},
		{flagCreated, d.Lifetime.Created != 0},
		{flagExpires, d.Lifetime.Expires != 0},
		{flagMembers, len(d.Members) > 0},
		{flagRegisters, len(d.Registers) > 0},
		{flagOperations, len(d.Operations) > 0},
		{flagCancelled, len(d.Cancelled) > 0},
		{flagForgotten, len(d.Forgotten) > 0},
		{flagHorizon, !d.Erased && d.pruned()},
		{flagCutoff, !d.Erased && d.VV.Cutoff() != 0},
	} {
		if f.set {
			flags |= f.flag
		}
	}
	w.uint(wireVersion)
	w.uint(flags)
	if d.Erased {
		return
	}
	w.vv = d.VV
	w.len(len(d.VV))
	needed := cursor(d.Base)
	for _, e := range d.VV {
		w.uint(uint64(e.Replica))
		base := needed.get(e.Replica)
		if flags&flagDelta != 0 {
			w.uint(base)
		}
		w.uint(e.Seq - base)
	}
	updated := d.Lifetime.Updated
	w.uint(uint64(updated))
	if flags&flagCreated != 0 {
		w.time(d.Lifetime.Created, updated)
	}
	if flags&flagExpires != 0 {
		w.time(d.Lifetime.Expires, updated)
	}
	if flags&flagHorizon != 0 {
		w.uint(uint64(d.Horizon))
	}
	w.len(len(d.Lines))
	for _, l := range d.Lines {
		if flags&flagHorizon != 0 {
			w.time(l.Floor, d.Horizon)
		}
		w.line(l, updated)
	}
	if flags&flagMembers != 0 {
		w.len(len(d.Members))
		for i := range d.Members {
			w.string(d.Members[i].Value)
			w.dot(d.Members[i].Dot)
		}
	}
	if flags&flagRegisters != 0 {
		w.registers(d.Registers, updated)
	}
	if flags&flagOperations != 0 {
		w.operations(d.Operations, updated)
	}
	if flags&flagCancelled != 0 {
		w.dots(d.Cancelled)
	}
	if flags&flagForgotten != 0 {
		w.dots(d.Forgotten)
	}
}

// line writes l's key, its first timestamp (nil if unknown), its registers and its counter.
func (w *encoder) line(l *Line, updated Timestamp) {
	w.string(l.Key)
	first := l.First
	if first == 0 {
		w.nil()
		first = updated
	} else {
		w.time(first, updated)
	}
	w.registers(l.Registers, first)
	w.counter(l.Counter, first)
}

func (w *encoder) registers(registers Registers, relativeTo Timestamp) {
	w.len(len(registers))
	for i := range registers {
		r := &registers[i]
		w.string(r.Name)
		if r.Deleted {
			w.nil()
		} else {
			w.string(r.Value)
		}
		w.dot(r.Stamp.Dot)
		w.time(r.Stamp.At, relativeTo)
	}
}

// run returns the length of the run at the start of c: the number of consecutive increments by one replica, or 1 for an
// assignment.
func (c Counter) run() int {
	if c[0].Kind != Increment {
		return 1
	}
	n := 1
	for n < len(c) && c[n].Kind == Increment && c[n].Dot.Replica == c[0].Dot.Replica {
		n++
	}
	return n
}

// counter writes the number of runs in c, and then each run. A run starts with 2·index + kind. Increments continue with
// their count and a (seq difference, n) pair for each. An assignment continues with seq, n and timestamp.
func (w *encoder) counter(c Counter, first Timestamp) {
	runs := 0
	for rest := c; len(rest) > 0; rest = rest[rest.run():] {
		runs++
	}
	w.len(runs)
	for len(c) > 0 {
		run := c[:c.run()]
		c = c[len(run):]
		w.uint(w.index(run[0].Dot.Replica)<<1 | uint64(run[0].Kind))
		if run[0].Kind == Assignment {
			w.uint(run[0].Dot.Seq)
			w.int(run[0].N)
			w.time(run[0].At, first)
			continue
		}
		w.len(len(run))
		seq := uint64(0)
		for i := range run {
			w.uint(run[i].Dot.Seq - seq)
			w.int(run[i].N)
			seq = run[i].Dot.Seq
		}
	}
}

// operations writes the number of records, and then the id, 2·index + spent, seq and timestamp of each.
func (w *encoder) operations(operations Operations, updated Timestamp) {
	w.len(len(operations))
	for i := range operations {
		o := &operations[i]
		w.b = pack.AppendBytes(w.b, o.ID[:])
		spent := uint64(0)
		if o.Spent {
			spent = 1
		}
		w.uint(w.index(o.Dot.Replica)<<1 | spent)
		w.uint(o.Dot.Seq)
		w.time(o.At, updated)
	}
}

// run returns the number of dots at the start of s that are consecutive events of one replica.
func (s Dots) run() int {
	n := 1
	for n < len(s) && s[n].Replica == s[0].Replica && s[n].Seq == s[0].Seq+uint64(n) {
		n++
	}
	return n
}

// dots writes the number of runs of consecutive dots, and then the first dot and the length of each run.
func (w *encoder) dots(dots Dots) {
	runs := 0
	for rest := dots; len(rest) > 0; rest = rest[rest.run():] {
		runs++
	}
	w.len(runs)
	for len(dots) > 0 {
		n := dots.run()
		w.dot(dots[0])
		w.len(n)
		dots = dots[n:]
	}
}

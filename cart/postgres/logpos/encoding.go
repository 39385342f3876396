package logpos

import (
	"encoding/binary"
	"math"
	"slices"

	"cartd/cart/store"
)

// formatVersion starts each encoding. All numbers are unsigned varints. A list starts with its length, and ascending
// txids are stored as differences.
const formatVersion = 1

// Encode returns the encoding of p.
func (p Position) Encode() store.LogPosition {
	b := appendNumbers(nil, formatVersion, p.Log, int64(len(p.Marks)))
	for _, m := range p.Marks {
		b = appendMark(b, m)
	}
	b = appendNumbers(b, int64(len(p.Witnesses)))
	for _, w := range p.Witnesses {
		b = appendNumbers(b, w.Epoch, w.Txid, w.Time)
	}
	return b
}

// DecodePosition decodes untrusted input. If that is invalid, it returns the zero position, which causes a gap.
func DecodePosition(b store.LogPosition) Position {
	d := decoder{rest: b}
	if len(b) > store.MaxLogPosition || d.number() != formatVersion {
		return Position{}
	}
	p := Position{Log: d.number()}
	for range d.length(len(b)) {
		m := d.mark()
		d.require(len(p.Marks) == 0 || p.Marks[len(p.Marks)-1].Epoch < m.Epoch)
		p.Marks = append(p.Marks, m)
	}
	for range d.length(maxWitnesses) {
		w := Commit{d.number(), d.number(), d.number()}
		d.require(w.Txid >= 0 && p.Covers(w))
		p.Witnesses = append(p.Witnesses, w)
	}
	if !d.done() {
		return Position{}
	}
	return p
}

// Encode returns the encoding of h.
func (h Header) Encode() []byte {
	b := appendNumbers(nil, formatVersion, h.ID, h.PreviousID, h.Retired, int64(len(h.Floors)))
	for _, f := range h.Floors {
		b = appendTxids(appendMark(b, f.Mark), f.Recent)
	}
	return b
}

// DecodeHeader decodes a header and reports whether it is valid.
func DecodeHeader(b []byte) (h Header, ok bool) {
	d := decoder{rest: b}
	d.require(d.number() == formatVersion)
	h = Header{ID: d.number(), PreviousID: d.number(), Retired: d.number()}
	for range d.length(len(b)) {
		m := d.mark()
		h.Floors = append(h.Floors, Floor{m, d.txids(m.Next)})
	}
	if !d.done() || h.ID == 0 {
		return Header{}, false
	}
	return h, true
}

func appendNumbers(b []byte, numbers ...int64) []byte {
	for _, n := range numbers {
		b = binary.AppendUvarint(b, uint64(n))
	}
	return b
}

func appendMark(b []byte, m Mark) []byte {
	var closed int64
	if m.Closed {
		closed = 1
	}
	return appendTxids(appendNumbers(b, m.Epoch, m.Next, closed), m.Pending)
}

func appendTxids(b []byte, txids []int64) []byte {
	b = appendNumbers(b, int64(len(txids)))
	var previous int64
	for _, txid := range txids {
		b, previous = appendNumbers(b, txid-previous), txid
	}
	return b
}

// decoder reads numbers. After the first error, it returns only zeros.
type decoder struct {
	rest   []byte
	failed bool
}

func (d *decoder) require(ok bool) {
	if !ok {
		d.rest, d.failed = nil, true
	}
}

func (d *decoder) done() bool { return !d.failed && len(d.rest) == 0 }

func (d *decoder) number() int64 {
	n, size := binary.Uvarint(d.rest)
	d.require(size > 0)
	if d.failed {
		return 0
	}
	d.rest = d.rest[size:]
	return int64(n)
}

// length reads a number from 0 to limit.
func (d *decoder) length(limit int) int {
	n := d.number()
	d.require(0 <= n && n <= int64(limit))
	if d.failed {
		return 0
	}
	return int(n)
}

func (d *decoder) mark() Mark {
	m := Mark{Epoch: d.number(), Next: d.number(), Closed: d.length(1) == 1}
	d.require(0 <= m.Next && m.Next < math.MaxInt64)
	m.Pending = d.txids(m.Next)
	return m
}

// txids reads ascending txids that are below end.
func (d *decoder) txids(end int64) (all []int64) {
	var txid int64
	for range d.length(min(maxPending, len(d.rest))) {
		step := d.number()
		d.require(0 <= step && step < end-txid)
		d.require(step > 0 || len(all) == 0)
		txid += step
		all = append(all, txid)
	}
	return slices.Clip(all)
}

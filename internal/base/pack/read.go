package pack

import (
	"fmt"

	"github.com/vmihailenco/msgpack/v5/msgpcode"
)

// Reader decodes values from a byte slice. It records the first error, after which all reads return zero values.
type Reader struct {
	b         []byte
	err       error
	malformed error
	canonical bool
}

// NewReader returns a Reader of b whose errors wrap malformed.
func NewReader(b []byte, malformed error) Reader { return Reader{b: b, malformed: malformed} }

// NewCanonicalReader is like [NewReader], but the Reader rejects any value that is not in its shortest form. Equal
// values then have equal encodings, regardless of their source.
func NewCanonicalReader(b []byte, malformed error) Reader {
	return Reader{b: b, malformed: malformed, canonical: true}
}

// Err returns the first error.
func (r *Reader) Err() error { return r.err }

// Rest returns the bytes that have not been read.
func (r *Reader) Rest() []byte { return r.b }

// Failf records an error, unless there already is one, and discards the remaining input.
func (r *Reader) Failf(format string, args ...any) {
	if r.err == nil {
		r.err = fmt.Errorf("%w: %s", r.malformed, fmt.Sprintf(format, args...))
	}
	r.b = nil
}

// End fails if any input is unread.
func (r *Reader) End() {
	if len(r.b) > 0 {
		r.Failf("%d trailing bytes", len(r.b))
	}
}

// Take returns the next n raw bytes. If fewer remain, it fails and returns nil.
func (r *Reader) Take(n int) []byte {
	if n > len(r.b) {
		r.Failf("unexpected end of data")
		return nil
	}
	b := r.b[:n]
	r.b = r.b[n:]
	return b
}

// BigEndian reads size raw bytes as a big-endian unsigned integer.
func (r *Reader) BigEndian(size int) (n uint64) {
	for _, c := range r.Take(size) {
		n = n<<8 | uint64(c)
	}
	return n
}

func (r *Reader) code() byte {
	if len(r.b) == 0 {
		r.Failf("unexpected end of data")
		return 0
	}
	c := r.b[0]
	r.b = r.b[1:]
	return c
}

// operand reads the integer that follows a type code. form is 0, 1, 2 or 3 for an operand of 1, 2, 4 or 8 bytes. Values
// below fixed fit into the code itself, so they are not canonical as an operand.
func (r *Reader) operand(form byte, fixed uint64) uint64 {
	size, minimum := 1<<form, fixed
	if size > 1 {
		minimum = 1 << (4 * size)
	}
	return r.atLeast(minimum, size)
}

// atLeast reads an integer of size bytes. A canonical Reader fails if the value is below minimum, because it then has a
// shorter form.
func (r *Reader) atLeast(minimum uint64, size int) uint64 {
	n := r.BigEndian(size)
	if r.canonical && n < minimum {
		r.Failf("non-canonical encoding of %d in %d bytes", n, size)
	}
	return n
}

// Uint reads an unsigned number.
func (r *Reader) Uint() uint64 {
	c := r.code()
	switch {
	case c <= msgpcode.PosFixedNumHigh:
		return uint64(c)
	case c >= msgpcode.Uint8 && c <= msgpcode.Uint64:
		return r.operand(c-msgpcode.Uint8, uint64(msgpcode.PosFixedNumHigh)+1)
	}
	r.Failf("got type code %#x, want an unsigned integer", c)
	return 0
}

// Int reads a signed number.
func (r *Reader) Int() int64 {
	if len(r.b) == 0 || !isSigned(r.b[0]) {
		n := r.Uint()
		if n > 1<<63-1 {
			r.Failf("%d overflows int64", n)
			return 0
		}
		return int64(n)
	}
	c := r.code()
	if c >= msgpcode.NegFixedNumLow {
		return int64(int8(c))
	}
	size := 1 << (c - msgpcode.Int8)
	unused := 64 - 8*size
	n := int64(r.BigEndian(size)<<unused) >> unused
	lowestOfShorter := int64(-32) // the lowest number that has a shorter encoding
	if size > 1 {
		lowestOfShorter = -1 << (4*size - 1)
	}
	if r.canonical && n >= lowestOfShorter {
		r.Failf("non-canonical encoding of %d in %d bytes", n, size)
	}
	return n
}

// isSigned reports whether code starts a number in one of the signed encodings.
func isSigned(code byte) bool {
	sized := code >= msgpcode.Int8 && code <= msgpcode.Int64
	return sized || code >= msgpcode.NegFixedNumLow
}

// Bool reads a boolean.
func (r *Reader) Bool() bool {
	c := r.code()
	if c != msgpcode.True && c != msgpcode.False {
		r.Failf("got type code %#x, want a boolean", c)
	}
	return c == msgpcode.True
}

// Nil reports whether the next value is nil, and if so consumes it.
func (r *Reader) Nil() bool {
	if len(r.b) == 0 || r.b[0] != msgpcode.Nil {
		return false
	}
	r.b = r.b[1:]
	return true
}

// Array reads the length of an array whose elements take at least size bytes each. It fails if the remaining input is
// too short for that many, so the caller can safely allocate by the result.
func (r *Reader) Array(size int) int {
	var n uint64
	switch c := r.code(); {
	case msgpcode.IsFixedArray(c):
		n = uint64(c & msgpcode.FixedArrayMask)
	case c == msgpcode.Array16:
		n = r.atLeast(16, 2)
	case c == msgpcode.Array32:
		n = r.atLeast(1<<16, 4)
	default:
		r.Failf("got type code %#x, want an array", c)
	}
	return r.fitting(n, size)
}

// Count is like [Reader.Array] for a length that was written as an unsigned integer.
func (r *Reader) Count(size int) int { return r.fitting(r.Uint(), size) }

func (r *Reader) fitting(n uint64, size int) int {
	if n > uint64(len(r.b)/size) {
		r.Failf("%d elements cannot fit in the remaining %d bytes", n, len(r.b))
		return 0
	}
	return int(n)
}

// Bytes reads a byte string of up to limit bytes, without copying it.
func (r *Reader) Bytes(limit int) []byte {
	c := r.code()
	if c < msgpcode.Bin8 || c > msgpcode.Bin32 {
		r.Failf("got type code %#x, want a byte string", c)
		return nil
	}
	return r.limited(r.operand(c-msgpcode.Bin8, 0), limit)
}

// Text reads a string of up to limit bytes.
func (r *Reader) Text(limit int) string { return string(r.TextBytes(limit)) }

// TextBytes is like [Reader.Text], but returns a slice of the input instead of a copy.
func (r *Reader) TextBytes(limit int) []byte {
	var n uint64
	switch c := r.code(); {
	case msgpcode.IsFixedString(c):
		n = uint64(c & msgpcode.FixedStrMask)
	case c >= msgpcode.Str8 && c <= msgpcode.Str32:
		n = r.operand(c-msgpcode.Str8, 32)
	default:
		r.Failf("got type code %#x, want a string", c)
	}
	return r.limited(n, limit)
}

func (r *Reader) limited(n uint64, limit int) []byte {
	if n > uint64(limit) {
		r.Failf("value of %d bytes exceeds the limit of %d", n, limit)
		return nil
	}
	return r.Take(int(n))
}

// ID reads a byte string into id. It fails unless the string has exactly len(id) bytes.
func (r *Reader) ID(id []byte) {
	if n := copy(id, r.Bytes(len(id))); n != len(id) {
		r.Failf("id has the wrong length (%d bytes)", n)
	}
}

package rules

import (
	"encoding/base64"
	"encoding/binary"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"

	"cartd/crdt"
)

// Context is what a client has seen of a cart. Its text form is opaque to clients, who send it
// back: base64url of a byte for the form, the version vector, a checksum of what was shown, and a
// checksum that binds it all to the cart.
type Context struct {
	summary
	shown uint64
}

// ContextOf returns the context of who has seen the events of a vector.
func ContextOf(vv crdt.VV) *Context { return &Context{summary: summary{vv: vv}} }

// The forms of the vector in a context.
const (
	wholeVector  = 1
	byCheckpoint = 2 // a summary
)

// WireCheckpoints is the version that nodes announce from which on they read contexts that name checkpoints.
const WireCheckpoints = 2

// Bounds on the text form, in bytes.
const (
	// DefaultContextSize is what checkpoints keep a context within.
	DefaultContextSize = 1 << 10
	// MaxContextShown leaves room for other headers in the 4 KiB that nginx takes of an answer by default.
	MaxContextShown = 3 << 10
	// maxContext is what the first release handed out: about 1,600 residences that wrote.
	maxContext = 24 << 10
)

var errContext = &Error{Reason: MalformedContext, Detail: "Cart-Context is malformed or belongs to another cart; send the value from a response for this cart unchanged"}

// AppendShortContext appends the text form of the context of a client that was shown v. Where the whole vector takes more than
// size bytes it names checkpoints, if it may. It appends nothing where a proxy would refuse the answer for it: such a client goes on
// without.
func (v *View) AppendShortContext(b []byte, size int, byCheckpoints bool) []byte {
	m := summary{vv: v.state.VV}
	if byCheckpoints {
		if whole := v.appendContext(b, m, size); len(whole) > len(b) {
			return whole
		}
		m = summarize(v.state)
	}
	return v.appendContext(b, m, MaxContextShown)
}

// AppendContext is [View.AppendShortContext] with the whole vector, which nodes of every release read, up to 24 KiB.
func (v *View) AppendContext(b []byte) []byte {
	return v.appendContext(b, summary{vv: v.state.VV}, maxContext)
}

// appendContext appends nothing where it would be more than most bytes.
func (v *View) appendContext(b []byte, m summary, maxBytes int) []byte {
	if minDot*len(m.vv) > maxBytes {
		return b
	}
	raw := make([]byte, 0, 128)
	if len(m.checkpoints) == 0 {
		raw = appendVV(append(raw, wholeVector), m.vv)
	} else {
		raw = m.append(append(raw, byCheckpoint))
	}
	raw = binary.LittleEndian.AppendUint64(raw, v.shown())
	raw = binary.LittleEndian.AppendUint32(raw, bindingChecksum(v.ID, raw))
	if base64.RawURLEncoding.EncodedLen(len(raw)) > maxBytes {
		return b
	}
	return base64.RawURLEncoding.AppendEncode(b, raw)
}

// NamesCheckpoints reports whether the text of a context is of the form that nodes before [WireCheckpoints] refuse.
func NamesCheckpoints(text string) bool {
	head, _ := strictBase64.DecodeString(text[:min(len(text), 4)]) // what is malformed is of no form
	return len(head) > 0 && head[0] == byCheckpoint
}

// bind returns a checksum of a context's bytes and of the cart that it belongs to. It tells a
// client's mistake, not an attack: a context gives no access.
func bindingChecksum(cart ID, raw []byte) uint32 {
	var h xxhash.Digest
	h.Reset()
	h.Write(cart[:])
	h.Write(raw)
	return uint32(h.Sum64())
}

// ParseContext reads the text form of a context of the cart.
func ParseContext(cart ID, text string) (*Context, error) {
	if len(text) > maxContext || strings.ContainsAny(text, "\r\n") { // which strict would skip
		return nil, errContext
	}
	raw, err := strictBase64.DecodeString(text)
	if err != nil || len(raw) < 14 {
		return nil, errContext
	}
	raw, sum := raw[:len(raw)-4], raw[len(raw)-4:]
	if binary.LittleEndian.Uint32(sum) != bindingChecksum(cart, raw) {
		return nil, errContext
	}
	form, vector, shown := raw[0], raw[1:len(raw)-8], raw[len(raw)-8:]
	c := &Context{shown: binary.LittleEndian.Uint64(shown)}
	ok := false
	switch form {
	case wholeVector:
		c.vv, ok = parseVV(nil, vector)
	case byCheckpoint:
		ok = c.parse(vector) && len(c.checkpoints) > 0
	}
	if !ok {
		return nil, errContext
	}
	return c, nil
}

const minDot = 9 // bytes of an encoded one

func appendVV(b []byte, vv crdt.VV) []byte {
	b = binary.AppendUvarint(b, uint64(len(vv)))
	for _, d := range vv {
		b = binary.LittleEndian.AppendUint64(b, uint64(d.Replica))
		b = binary.AppendUvarint(b, d.Seq)
	}
	return b
}

// parseVV reads what appendVV wrote, and nothing else, into the storage of vv.
func parseVV(vv crdt.VV, b []byte) (_ crdt.VV, ok bool) {
	n, size := shortUvarint(b)
	if size <= 0 || n > uint64(len(b))/minDot {
		return nil, false
	}
	b, vv = b[size:], slices.Grow(vv[:0], int(n))[:n]
	for i := range vv {
		if len(b) < minDot {
			return nil, false
		}
		vv[i].Replica = crdt.ReplicaID(binary.LittleEndian.Uint64(b))
		vv[i].Seq, size = shortUvarint(b[8:])
		if size <= 0 || vv[i].Seq == 0 || i > 0 && vv[i-1].Replica >= vv[i].Replica {
			return nil, false
		}
		b = b[8+size:]
	}
	return vv, len(b) == 0
}

// shortUvarint is binary.Uvarint that refuses numbers with needless zeros.
func shortUvarint(b []byte) (n uint64, size int) {
	n, size = binary.Uvarint(b)
	if size > 1 && b[size-1] == 0 {
		return 0, 0
	}
	return n, size
}

// SeenBy reports whether s holds everything that the client has seen.
func (c *Context) SeenBy(s *State) bool { return c == nil || c.summary.seenBy(s) }

// Empty reports whether the client has seen no event, or does not tell.
func (c *Context) Empty() bool { return c == nil || len(c.vv)+len(c.checkpoints) == 0 }

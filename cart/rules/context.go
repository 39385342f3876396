package rules

import (
	"encoding/base64"
	"encoding/binary"
	"slices"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"

	"cartd/crdt"
)

// Context identifies the events of a cart that a client has seen. Clients treat its text form as opaque and send it
// back. That form is the base64url encoding of a format byte, the version vector, a checksum of the lines that were
// shown, and a checksum that binds the context to its cart.
type Context struct {
	summary
	shown   uint64
	expires uint32 // the day after the customer cart would have expired, counted from 1970; 0 if the context has no date
	partial bool   // vv has only some replicas and none of their dates, so they cannot be told from dropped ones
}

// ContextOf returns the context of a client that has seen the events in vv.
func ContextOf(vv crdt.VV) *Context { return &Context{summary: summary{vv: vv}} }

// The formats of the version vector in a context.
const (
	wholeVector  = 1
	byCheckpoint = 2 // the vector is encoded as a summary
	dated        = 3 // a customer cart's day of expiry, followed by a summary
)

// Size limits for the text form of a context, in bytes.
const (
	// DefaultContextSize is the size that checkpoints keep a context within.
	DefaultContextSize = 1 << 10
	// MaxContextShown is the largest context sent to clients. It leaves space for other headers within the 4 KiB of
	// response headers that nginx accepts by default.
	MaxContextShown = 3 << 10
	// maxContext is the largest context that a client may have stored from release 0.1.0, enough for about 1,600 writing replicas.
	maxContext = 24 << 10
)

var errContext = &Error{Reason: MalformedContext, Detail: "Cart-Context is malformed or belongs to another cart; send the value from a response for this cart unchanged"}

// AppendContext appends the text form of the context of a client that was shown v. If the text with the full version
// vector would exceed size bytes, the context names the cart's checkpoints (stored parts of the vector) instead, and may
// still exceed size. If that form would exceed [MaxContextShown], AppendContext appends nothing, because a proxy would
// reject the response. The client then continues without a context.
//
// The context of a customer cart also says when the cart expires, for [Context.Expired], because its id is used again.
func (v *View) AppendContext(b []byte, size int) []byte {
	var expires uint32
	if _, ok := CustomerOf(v.state); ok && len(v.state.VV) > 0 {
		expires = dayOf(v.ExpiresAt()) + 1
	}

	if whole := v.appendContext(b, summary{vv: v.state.VV}, expires, size); len(whole) > len(b) {
		return whole
	}
	return v.appendContext(b, summarize(v.state), expires, MaxContextShown)
}

// appendContext appends the text form of a context with the vector m, or nothing if that would exceed maxBytes.
func (v *View) appendContext(b []byte, m summary, expires uint32, maxBytes int) []byte {
	if minDot*len(m.vv) > maxBytes {
		return b
	}
	raw := make([]byte, 0, 128)
	switch {
	case expires != 0:
		raw = m.append(binary.LittleEndian.AppendUint32(append(raw, dated), expires))
	case len(m.checkpoints) == 0:
		raw = appendVV(append(raw, wholeVector), m.vv)
	default:
		raw = m.append(append(raw, byCheckpoint))
	}
	raw = binary.LittleEndian.AppendUint64(raw, v.shown())
	raw = binary.LittleEndian.AppendUint32(raw, bindingChecksum(v.ID, raw))
	if base64.RawURLEncoding.EncodedLen(len(raw)) > maxBytes {
		return b
	}
	return base64.RawURLEncoding.AppendEncode(b, raw)
}

// bindingChecksum returns a checksum of a context's bytes and its cart id. It detects client mistakes. It need not
// resist attacks, because a context grants no access.
func bindingChecksum(cart ID, raw []byte) uint32 {
	var h xxhash.Digest
	h.Reset()
	h.Write(cart[:])
	h.Write(raw)
	return uint32(h.Sum64())
}

// ParseContext parses the text form of a context. It returns a [MalformedContext] error if the text is invalid or
// belongs to another cart.
func ParseContext(cart ID, text string) (*Context, error) {
	if len(text) > maxContext || strings.ContainsAny(text, "\r\n") { // the base64 decoder would skip line breaks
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
	case dated:
		if len(vector) > 4 {
			c.expires = binary.LittleEndian.Uint32(vector)
			ok = c.expires != 0 && c.parse(vector[4:])
		}
	}
	if !ok {
		return nil, errContext
	}
	return c, nil
}

const minDot = 9 // minimum size of an encoded dot, in bytes

func appendVV(b []byte, vv crdt.VV) []byte {
	b = binary.AppendUvarint(b, uint64(len(vv)))
	for _, d := range vv {
		b = binary.LittleEndian.AppendUint64(b, uint64(d.Replica))
		b = binary.AppendUvarint(b, d.Seq)
	}
	return b
}

// parseVV decodes the output of appendVV, reusing the storage of vv. It rejects any other encoding.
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
		ascending := i == 0 || vv[i-1].Replica < vv[i].Replica
		if size <= 0 || vv[i].Seq == 0 || !ascending {
			return nil, false
		}
		b = b[8+size:]
	}
	return vv, len(b) == 0
}

// shortUvarint is like binary.Uvarint, but rejects encodings that are longer than necessary.
func shortUvarint(b []byte) (n uint64, size int) {
	n, size = binary.Uvarint(b)
	if size > 1 && b[size-1] == 0 {
		return 0, 0
	}
	return n, size
}

// SeenBy reports whether s contains every event that the client has seen. It is true for a nil context.
func (c *Context) SeenBy(s *State) bool {
	if c != nil && c.partial {
		return !slices.ContainsFunc(c.vv, func(last crdt.Dot) bool { return !s.VV.Has(last) })
	}
	return c == nil || c.summary.seenBy(s)
}

// Empty reports whether the context is nil or contains no events.
func (c *Context) Empty() bool { return c == nil || len(c.vv)+len(c.checkpoints) == 0 }

// A customer's cart is created again under the same id after it has been purged. A device may still have a context of
// the earlier cart, whose events no node will ever have again. Requests do not wait for such a context. It still narrows
// their removals, so that the device cannot remove what it has not seen.

// dayOf returns the number of days from 1970 to t.
func dayOf(t time.Time) uint32 { return uint32(max(0, t.Unix()) / (24 * 60 * 60)) }

// Dated reports whether c says when its cart expires. It is false for a nil context.
func (c *Context) Dated() bool { return c != nil && c.expires != 0 }

// Expired reports whether c is dated, and the cart as the client saw it has expired by now.
func (c *Context) Expired(now Moment) bool {
	return c.Dated() && dayOf(now.Add(now.Doubt)) >= c.expires
}

// Predates reports whether s is a customer cart that has none of the events of c. If s is known to be complete, c must
// be from an earlier cart with the same id. It is also true if c was issued before contexts had dates, and s has dropped
// history since.
func (c *Context) Predates(s *State) bool {
	if c.Empty() || KindOf(s) != CustomerCart {
		return false
	}
	if s.VV.Cutoff() != 0 && !c.Dated() && !c.partial {
		return true
	}
	hasCheckpoint := func(name uint64) bool { _, found := checkpointsOf(s).find(name); return found }
	hasReplica := func(d crdt.Dot) bool { return s.VV.Get(d.Replica) > 0 }
	return !slices.ContainsFunc(c.checkpoints, hasCheckpoint) && !slices.ContainsFunc(c.vv, hasReplica)
}

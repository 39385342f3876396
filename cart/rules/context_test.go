package rules

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
	"slices"
	"testing"
	"time"

	"cartd/crdt"
)

func TestContextRoundTrip(t *testing.T) {
	c := create(t, shop{}, addN("A", 1))
	s := c.read()
	x := c.contextOf(s)
	if !slices.Equal(x.vv, s.VV) || !x.SeenBy(s) || x.SeenBy(new(State)) {
		t.Fatalf("context of %v did not round-trip: got %v", s.VV, x.vv)
	}
	var none *Context
	if !none.SeenBy(new(State)) {
		t.Error("SeenBy = false for a nil context")
	}
	// The context's checksum covers the lines, quantities and prices that were shown.
	shown := map[uint64]string{x.shown: "A=1"}
	for _, command := range []Command{
		addN("A", 1), addN("B", 1),
		Add{bySKU("B"), 1, Details{UnitPrice: &Money{0, "EUR"}}},
		Set{bySKU("B"), 2, Details{UnitPrice: &Money{1, "EUR"}}},
	} {
		s := c.do(command).State
		x := c.contextOf(s)
		if before, ok := shown[x.shown]; ok {
			t.Errorf("%q and %q have the same checksum", before, linesOf(s))
		}
		shown[x.shown] = linesOf(s)
	}
	before := c.contextOf(c.read()).shown
	if after := c.contextOf(c.do(PutCode{"X"}).State); after.shown != before {
		t.Error("a code changed the checksum of the lines")
	}
}

// encodeContext returns the text of a context with a correct binding checksum and arbitrary content.
func encodeContext(cart ID, content []byte) string {
	raw := append(slices.Clip(content), make([]byte, 8)...) // the checksum of the lines
	return base64.RawURLEncoding.EncodeToString(binary.LittleEndian.AppendUint32(raw, bindingChecksum(cart, raw)))
}

// hasFormat reports whether the text of a context starts with the given format byte.
func hasFormat(text string, format byte) bool {
	head, _ := strictBase64.DecodeString(text[:min(len(text), 4)]) // malformed text is in no format
	return len(head) > 0 && head[0] == format
}

func TestMalformedContexts(t *testing.T) {
	c := create(t, shop{}, addN("A", 1))
	var v View
	v.Read(c.id, c.read(), DefaultLimits)
	text := string(v.AppendContext(nil, maxContext))
	dot := func(b []byte, replica uint64, seq ...byte) []byte {
		return append(binary.LittleEndian.AppendUint64(b, replica), seq...)
	}
	if _, err := ParseContext(c.id, encodeContext(c.id, dot(dot([]byte{1, 2}, 1, 1), 2, 0x80, 1))); err != nil {
		t.Fatalf("cannot parse a valid synthetic context: %v", err)
	}
	bad := map[string]string{
		"empty":                     "",
		"garbage":                   "not a context!",
		"padded":                    text + "=",
		"twice":                     text + text,
		"with a line break":         text[:10] + "\n" + text[10:],
		"in standard base64":        "+" + text[1:],
		"another version":           encodeContext(c.id, dot([]byte{3, 1}, 1, 1)),
		"no checkpoint":             encodeContext(c.id, dot([]byte{2, 0, 1}, 1, 1)),
		"checkpoints cut off":       encodeContext(c.id, dot([]byte{2, 2}, 1, 0)),
		"of another cart":           encodeContext(NewID(), dot([]byte{1, 1}, 1, 1)),
		"no vector":                 encodeContext(c.id, []byte{1}),
		"a vector too short":        encodeContext(c.id, dot([]byte{1, 2}, 1, 1)),
		"a vector too long":         encodeContext(c.id, dot(dot([]byte{1, 1}, 1, 1), 2, 1)),
		"unsorted":                  encodeContext(c.id, dot(dot([]byte{1, 2}, 2, 1), 1, 1)),
		"a replica twice":           encodeContext(c.id, dot(dot([]byte{1, 2}, 1, 1), 1, 2)),
		"seq 0":                     encodeContext(c.id, dot([]byte{1, 1}, 1, 0)),
		"seq with needless zeros":   encodeContext(c.id, dot([]byte{1, 1}, 1, 0x81, 0)),
		"length with needless zero": encodeContext(c.id, dot([]byte{1, 0x81, 0}, 1, 1)),
		"seq without an end":        encodeContext(c.id, dot([]byte{1, 1}, 1, 0x80)),
		"a huge length":             encodeContext(c.id, binary.AppendUvarint([]byte{1}, 1<<62)),
		"too long":                  encodeContext(c.id, make([]byte, maxContext)),
	}
	for i := range len(text) {
		bad["cut at "+text[:i]] = text[:i]
	}
	for name, text := range bad {
		x, err := ParseContext(c.id, text)
		if !errors.Is(err, errContext) || x != nil {
			t.Errorf("%s: got error %v, want errContext", name, err)
		}
	}
	if _, err := ParseContext(NewID(), text); !errors.Is(err, errContext) {
		t.Errorf("context of another cart: got error %v, want errContext", err)
	}
	// The unused trailing bits of the base64 text must be zero.
	if n := len(text); base64.RawURLEncoding.DecodedLen(n)*8 < n*6 {
		other := text[:n-1] + string(text[n-1]+1)
		if _, err := ParseContext(c.id, other); !errors.Is(err, errContext) {
			t.Errorf("non-canonical base64: got error %v, want errContext", err)
		}
	}
}

func FuzzParseContext(f *testing.F) {
	id := ID{1, 2, 3}
	a := author{f, 1, newClock().Now()}
	s := a.apply(a.create(Token{}), addN("A", 1))
	b := author{f, 1 << 60, newClock().Now()}
	s = b.addOnes(s, 300)
	var v View
	v.Read(id, s, DefaultLimits)
	text := string(v.AppendContext(nil, maxContext))
	f.Add(text)
	f.Add(string(v.appendContext(nil, summary{vv: s.VV}, dayOf(v.ExpiresAt()), maxContext)))
	f.Add("AwMDAwMDA0FBQQ0KQUFBQUkQQUFBQUFBQUFFS3dDAAAAAAAAAAAAuPuXeQ") // dated, with checkpoints
	f.Add(text[:len(text)-1])
	f.Add(encodeContext(id, []byte{1, 0}))
	f.Add(text[:10] + "\r\n" + text[10:])
	f.Add(string(summary{[]uint64{7}, s.VV}.append([]byte{byCheckpoint})))
	f.Add("")
	f.Fuzz(func(t *testing.T, text string) {
		// Random text fails the checksum, so also try it as the content of a context with a valid checksum.
		for _, text := range []string{text, encodeContext(id, []byte(text))} {
			x, err := ParseContext(id, text)
			if err != nil {
				continue
			}
			for i, d := range x.vv {
				if d.Seq == 0 || i > 0 && x.vv[i-1].Replica >= d.Replica {
					t.Fatalf("%v is not a version vector", x.vv)
				}
			}
			var raw []byte
			switch {
			case hasFormat(text, dated):
				raw = x.append(binary.LittleEndian.AppendUint32([]byte{dated}, x.expires))
			case hasFormat(text, byCheckpoint):
				raw = x.append([]byte{byCheckpoint})
			default:
				raw = appendVV([]byte{wholeVector}, x.vv)
			}
			raw = binary.LittleEndian.AppendUint64(raw, x.shown)
			raw = binary.LittleEndian.AppendUint32(raw, bindingChecksum(id, raw))
			if again := base64.RawURLEncoding.EncodeToString(raw); again != text {
				t.Fatalf("accepted %q, a non-canonical form of %q", text, again)
			}
		}
	})
}

// Commands that remove units affect only the units that the client has seen.
func TestCommandsAreNarrowedToTheContext(t *testing.T) {
	for _, tc := range []struct {
		name         string
		seen, unseen []Command
		do           Command
		want         string
	}{
		{"remove", []Command{addN("A", 2)}, []Command{addN("A", 3)}, remove("A"), "A=3"},
		{"remove unseen units", nil, []Command{addN("A", 3)}, remove("A"), "A=3"},
		{"set", []Command{addN("A", 2)}, []Command{addN("A", 3)}, setN("A", 1), "A=4"},
		{"set over a set that was not seen", []Command{setN("A", 2)}, []Command{setN("A", 5)}, setN("A", 3), "A=3"},
		{"set to 0", []Command{addN("A", 2)}, []Command{addN("A", 3)}, setN("A", 0), "A=3"},
		{"decrement some", []Command{addN("A", 5)}, []Command{addN("A", 3)}, decrement("A", 2), "A=6"},
		{"decrement all seen units", []Command{addN("A", 2)}, []Command{addN("A", 3)}, decrement("A", 4), "A=3"},
		{"decrement unseen units", nil, []Command{addN("A", 3)}, decrement("A", 1), "A=3"},
		{"decrement units removed meanwhile", []Command{addN("A", 5)}, []Command{remove("A"), addN("A", 4)}, decrement("A", 2), "A=4"},
		{"clear", []Command{addN("A", 2), addN("B", 1)}, []Command{addN("A", 3), addN("C", 1)}, Clear{}, "A=3 C=1"},
		{"add", []Command{addN("A", 2)}, []Command{addN("A", 3)}, addN("A", 1), "A=6"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			for _, key := range []string{"", "k"} {
				c := create(t, shop{}, tc.seen...)
				seen := c.contextOf(c.read())
				c.do(tc.unseen...)
				q := Request{Context: seen, Key: key, Steps: stepsOf([]Command{tc.do})}
				c.request(q)
				c.want(tc.want)
				if key != "" {
					wantReplayed(t, c.request(q), true)
					c.want(tc.want)
				}
			}
		})
	}
	t.Run("code", func(t *testing.T) {
		c := create(t, shop{})
		seen := c.contextOf(c.read())
		c.do(PutCode{"X"})
		c.request(Request{Context: seen, Steps: stepsOf([]Command{RemoveCode{"X"}})})
		if !c.read().Members.Has("X") {
			t.Error("a client removed a code that it had not seen")
		}
	})
}

// Repeated decrements under a stale context cannot grow a line's entries without bound.
func TestDecrementsUnderAStaleContextAreBounded(t *testing.T) {
	now := newClock()
	c := clientOf(t, shop{Now: now.Now}, nil)
	a := author{t, 1, now.Now()}
	c.state = a.addOnes(a.create(Token{}), maxEntries-1)
	seen := c.contextOf(c.read())
	q := Request{Context: seen, Steps: stepsOf([]Command{decrement("A", 1)})}
	c.request(q)
	_, err := c.try(q)
	wantReason(t, err, QuantityExceeded)
}

// A context with many replicas in its vector still fits the size limit.
func TestContextOfManyReplicas(t *testing.T) {
	a := author{t, 1, newClock().Now()}
	s := a.create(Token{})
	for i := range 300 {
		b := author{t, crdt.ReplicaID(1<<60 + i), newClock().Now()}
		s = b.addOnes(s, 10)
	}
	var v View
	v.Read(ID{}, s, DefaultLimits)
	x, err := ParseContext(ID{}, string(v.AppendContext(nil, maxContext)))
	if err != nil || !slices.Equal(x.vv, s.VV) {
		t.Fatal(err)
	}
}

// Every issued context can be parsed again. A vector that is too large yields no context.
func TestLargeContexts(t *testing.T) {
	s := author{t, 1, time.Now()}.create(NewToken())
	var v View
	for replicas := 1; replicas < 3000; replicas += 250 {
		many := *s
		many.VV = nil
		for i := range replicas {
			many.VV = append(many.VV, crdt.Dot{Replica: crdt.ReplicaID(1<<60 + i), Seq: 300})
		}
		id := NewID()
		v.Read(id, &many, DefaultLimits)
		text := string(v.AppendContext(nil, maxContext))
		if text == "" {
			if replicas < 1500 {
				t.Errorf("got no context for %d replicas", replicas)
			}
			continue
		}
		if c, err := ParseContext(id, text); err != nil || !c.SeenBy(&many) {
			t.Errorf("%d replicas: %v", replicas, err)
		}
	}
}

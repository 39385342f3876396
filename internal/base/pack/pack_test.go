package pack

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"github.com/vmihailenco/msgpack/v5"
)

var errBad = errors.New("bad")

// checkRoundTrip checks that v encodes as in the msgpack library, that it decodes again, and that a truncated encoding
// is rejected.
func checkRoundTrip[T any](t *testing.T, v T, write func([]byte, T) []byte, read func(*Reader) T) {
	t.Helper()
	var want bytes.Buffer
	enc := msgpack.NewEncoder(&want)
	enc.UseCompactInts(true)
	b := write(nil, v)
	if err := enc.Encode(v); err != nil || !bytes.Equal(b, want.Bytes()) {
		t.Fatalf("%.9x, want %.9x: %v", b, want.Bytes(), err)
	}
	r := NewCanonicalReader(b, errBad)
	again := write(nil, read(&r))
	r.End()
	if r.Err() != nil || !bytes.Equal(again, b) {
		t.Errorf("%.9x is read as %.9x: %v", b, again, r.Err())
	}
	r = NewReader(b[:len(b)-1], errBad)
	read(&r)
	if !errors.Is(r.Err(), errBad) {
		t.Errorf("%.9x, cut off: %v", b, r.Err())
	}
}

func TestBoundaryValues(t *testing.T) {
	for bits := range 64 {
		for _, n := range []uint64{1<<bits - 1, 1 << bits, 1<<bits + 1} {
			checkRoundTrip(t, n, AppendUint, (*Reader).Uint)
			checkRoundTrip(t, -int64(n), AppendInt, (*Reader).Int)
			checkRoundTrip(t, n%2 == 0, AppendBool, (*Reader).Bool)
			if bits <= 16 {
				checkRoundTrip(t, strings.Repeat("s", int(n)), AppendString, func(r *Reader) string { return r.Text(int(n)) })
				checkRoundTrip(t, make([]byte, n), AppendBytes, func(r *Reader) []byte { return r.Bytes(int(n)) })
			}
		}
	}
}

func TestLongFormsAreNotCanonical(t *testing.T) {
	for encoded, read := range map[string]func(*Reader){
		"\xcc\x7f":     func(r *Reader) { r.Uint() },
		"\xcd\x00\xff": func(r *Reader) { r.Uint() },
		"\xd0\xe0":     func(r *Reader) { r.Int() },
		"\xd9\x01s":    func(r *Reader) { r.Text(1) },
		"\xc5\x00\x00": func(r *Reader) { r.Bytes(1) },
		"\xdc\x00\x00": func(r *Reader) { r.Array(1) },
	} {
		lax, canonical := NewReader([]byte(encoded), errBad), NewCanonicalReader([]byte(encoded), errBad)
		read(&lax)
		read(&canonical)
		if lax.Err() != nil || !errors.Is(canonical.Err(), errBad) {
			t.Errorf("%x: %v and %v", encoded, lax.Err(), canonical.Err())
		}
	}
}

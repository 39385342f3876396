package partialgzip

import (
	"bytes"
	"compress/gzip"
	"io"
	"slices"
	"testing"
)

func TestCompressRoundTrips(t *testing.T) {
	before, after := []byte("<<"), []byte(">>")
	text := bytes.Repeat([]byte("longer than a block "), 4000)
	for _, body := range [][]byte{
		nil, text, slices.Concat(before, after), slices.Concat(after, before, text),
		bytes.Repeat(slices.Concat(text, before, text, after), 2),
	} {
		r, err := gzip.NewReader(bytes.NewReader(Encode(body, before, after)))
		if err != nil {
			t.Fatal(err)
		}
		got, err := io.ReadAll(r)
		if err != nil {
			t.Fatal(err)
		}
		if !bytes.Equal(got, body) {
			t.Errorf("round trip returned %d bytes, want the %d bytes of %.50q", len(got), len(body), body)
		}
	}
}

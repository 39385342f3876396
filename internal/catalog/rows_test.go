package catalog

import (
	"strings"
	"testing"
	"testing/iotest"
)

func TestUnclosedQuoteTakesLinearTime(t *testing.T) {
	text := `A,"Mug,9` + strings.Repeat("\nB,Cup,5", 20_000)
	s := newRows(iotest.OneByteReader(strings.NewReader(text)), ',')
	scanned := 0
	s.Split(func(data []byte, atEOF bool) (int, []byte, error) {
		scanned += len(data)
		return s.split(data, atEOF)
	})

	if !s.Scan() || !s.unclosed || scanned > 4*len(text) {
		t.Errorf("scanned %d bytes of %d; unclosed %t, error %v", scanned, len(text), s.unclosed, s.Err())
	}
}

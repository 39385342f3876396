package api

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"math"
	"slices"
	"sync"

	"github.com/klauspost/compress/flate"
)

// The length of compressed text tells how much of it repeats. Who can put a line into a cart, by a link say, and watch the
// network could so guess whatever is compressed together with it. [Gluck, Harris, Prado 2013, "BREACH"] Hence only lines are
// compressed, those of each cart or checkout by themselves. Ids, addresses, notes and codes go between them as they are.

// longAnswer is from how many bytes on an answer is compressed. A shorter one takes no more than a round trip anyway.
const minCompressedSize = 8 << 10

// What stands around the lines of a cart or a checkout. No text can imitate it, since its quotes would be escaped.
var (
	beforeLines = []byte(`"line_items":[`)
	afterLines  = []byte(`],"discount_codes":[`)
)

const (
	gzipHeader = "\x1f\x8b\x08\x00\x00\x00\x00\x00\x00\xff" // deflate, without a name or a time [RFC 1952, 2.3]
	lastBlock  = "\x01\x00\x00\xff\xff"                     // which is empty
)

// compressor is what compressing an answer needs and the next one can use again.
type compressor struct {
	lines *flate.Writer
	out   bytes.Buffer
}

var compressors = sync.Pool{New: func() any {
	lines, _ := flate.NewWriter(nil, flate.BestSpeed) // that is a level
	return &compressor{lines: lines}
}}

// compress returns the JSON of an answer in the format of gzip.
func compress(body []byte) []byte {
	c := compressors.Get().(*compressor)
	c.out.Reset()
	c.out.WriteString(gzipHeader)
	for rest := body; len(rest) > 0; {
		from, to := nextLines(rest)
		c.store(rest[:from])
		c.deflate(rest[from:to])
		rest = rest[to:]
	}
	end := binary.LittleEndian.AppendUint32([]byte(lastBlock), crc32.ChecksumIEEE(body))
	zipped := slices.Concat(c.out.Bytes(), binary.LittleEndian.AppendUint32(end, uint32(len(body))))
	if c.out.Cap() <= maxPooledSize {
		compressors.Put(c)
	}
	return zipped
}

// nextLines returns where the first list of lines is in some JSON: at its end where there is none.
func nextLines(text []byte) (from, to int) {
	before, rest, _ := bytes.Cut(text, beforeLines)
	n := bytes.Index(rest, afterLines)
	if n < 0 {
		return len(text), len(text)
	}
	from = len(before) + len(beforeLines)
	return from, from + n
}

// store writes text in blocks that are not compressed. [RFC 1951, 3.2.4]
func (c *compressor) store(text []byte) {
	for block := range slices.Chunk(text, math.MaxUint16) {
		n := uint16(len(block))
		c.out.Write(binary.LittleEndian.AppendUint16(binary.LittleEndian.AppendUint16([]byte{0}, n), ^n))
		c.out.Write(block)
	}
}

// deflate writes text in blocks that refer to nothing before them, and end with a whole byte.
func (c *compressor) deflate(text []byte) {
	if len(text) > 0 {
		c.lines.Reset(&c.out)
		_, _ = c.lines.Write(text) // a buffer takes everything
		_ = c.lines.Flush()
	}
}

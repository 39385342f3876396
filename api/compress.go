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

// Compressed length reveals how much of the input repeats. An attacker who can add a line to a cart, for example
// through a link, and can observe the network could therefore guess any secret that is compressed together with that
// line. [Gluck, Harris, Prado 2013, "BREACH"] To prevent this, only lines are compressed, separately for each cart or
// checkout. IDs, email addresses, notes and discount codes are stored uncompressed between them.

// minCompressedSize is the size, in bytes, from which a response is compressed. A smaller response fits in one round
// trip anyway.
const minCompressedSize = 8 << 10

// The JSON that delimits the lines of a cart or checkout. User text cannot imitate it, because quotes in strings are
// escaped.
var (
	beforeLines = []byte(`"line_items":[`)
	afterLines  = []byte(`],"discount_codes":[`)
)

const (
	gzipHeader = "\x1f\x8b\x08\x00\x00\x00\x00\x00\x00\xff" // deflate, no file name or timestamp [RFC 1952, 2.3]
	lastBlock  = "\x01\x00\x00\xff\xff"                     // an empty final block
)

// compressor holds the reusable state for compressing one response.
type compressor struct {
	lines *flate.Writer
	out   bytes.Buffer
}

var compressors = sync.Pool{New: func() any {
	lines, _ := flate.NewWriter(nil, flate.BestSpeed) // fails only for an invalid level
	return &compressor{lines: lines}
}}

// compress encodes a JSON response body in gzip format, compressing only its lists of lines.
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

// nextLines returns the start and end offsets of the first list of lines in text. Both are len(text) if there is no
// such list.
func nextLines(text []byte) (from, to int) {
	before, rest, _ := bytes.Cut(text, beforeLines)
	n := bytes.Index(rest, afterLines)
	if n < 0 {
		return len(text), len(text)
	}
	from = len(before) + len(beforeLines)
	return from, from + n
}

// store writes text as uncompressed deflate blocks. [RFC 1951, 3.2.4]
func (c *compressor) store(text []byte) {
	for block := range slices.Chunk(text, math.MaxUint16) {
		n := uint16(len(block))
		c.out.Write(binary.LittleEndian.AppendUint16(binary.LittleEndian.AppendUint16([]byte{0}, n), ^n))
		c.out.Write(block)
	}
}

// deflate writes text as compressed blocks that have no back-references to earlier output and that end on a byte
// boundary.
func (c *compressor) deflate(text []byte) {
	if len(text) > 0 {
		c.lines.Reset(&c.out)
		_, _ = c.lines.Write(text) // writing to a bytes.Buffer cannot fail
		_ = c.lines.Flush()
	}
}

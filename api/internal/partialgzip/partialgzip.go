// Package partialgzip writes gzip streams in which only marked sections are compressed, each on its own. The compressed
// length of a section therefore reveals nothing about the text outside it.
package partialgzip

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"math"
	"slices"
	"sync"

	"github.com/klauspost/compress/flate"
)

const (
	gzipHeader = "\x1f\x8b\x08\x00\x00\x00\x00\x00\x00\xff" // deflate, no file name or timestamp [RFC 1952, 2.3]
	lastBlock  = "\x01\x00\x00\xff\xff"                     // an empty final block
)

// compressor holds the reusable state for compressing one response.
type compressor struct {
	section *flate.Writer
	out     bytes.Buffer
}

// maxPooledSize is the capacity, in bytes, above which a compressor is not returned to its pool.
const maxPooledSize = 1 << 20

var compressors = sync.Pool{New: func() any {
	section, _ := flate.NewWriter(nil, flate.BestSpeed) // fails only for an invalid level
	return &compressor{section: section}
}}

// Encode returns body in gzip format. It compresses only the sections between before and the next after.
func Encode(body, before, after []byte) []byte {
	c := compressors.Get().(*compressor)
	c.out.Reset()
	c.out.WriteString(gzipHeader)
	for rest := body; len(rest) > 0; {
		from, to := nextSection(rest, before, after)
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

// nextSection returns the start and end offsets of the first section in text. Both are len(text) if there is none.
func nextSection(text, before, after []byte) (from, to int) {
	prefix, rest, _ := bytes.Cut(text, before)
	n := bytes.Index(rest, after)
	if n < 0 {
		return len(text), len(text)
	}
	from = len(prefix) + len(before)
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
		c.section.Reset(&c.out)
		_, _ = c.section.Write(text) // writing to a bytes.Buffer cannot fail
		_ = c.section.Flush()
	}
}

// Package textfile converts text files saved by editors, shells and spreadsheets to UTF-8.
//
// A byte order mark determines the encoding, and is removed. Without one, a zero in every other byte indicates UTF-16.
// Any other file is UTF-8, unless most of its non-ASCII content is invalid UTF-8, in which case it is Windows-1252. A
// few invalid bytes therefore do not garble the whole file; they are passed through so that the parser can report their
// position. Line endings are preserved.
package textfile

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"os"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
)

// Encoding is the common name of a file's character encoding.
type Encoding string

// The encodings that can be detected. UTF-32 is detected only by its byte order mark.
const (
	UTF8        Encoding = "UTF-8"
	UTF16LE     Encoding = "UTF-16LE"
	UTF16BE     Encoding = "UTF-16BE"
	UTF32LE     Encoding = "UTF-32LE"
	UTF32BE     Encoding = "UTF-32BE"
	Windows1252 Encoding = "Windows-1252"
)

const (
	bom      = "\ufeff"
	headSize = 4 << 10 // number of bytes examined to detect UTF-16
	pageSize = 64 << 10
)

var codecs = map[Encoding]encoding.Encoding{
	UTF16LE:     unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM),
	UTF16BE:     unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM),
	UTF32LE:     utf32.UTF32(utf32.LittleEndian, utf32.IgnoreBOM),
	UTF32BE:     utf32.UTF32(utf32.BigEndian, utf32.IgnoreBOM),
	Windows1252: charmap.Windows1252,
}

// ReadFile reads the file at path and returns its contents as UTF-8.
func ReadFile(path string) ([]byte, error) {
	saved, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	return Decode(saved), nil
}

// Decode converts the file contents saved to UTF-8.
func Decode(saved []byte) []byte {
	// Neither call can fail: the input is in memory, and the decoders replace invalid input with U+FFFD.
	r, _, _ := NewReader(bytes.NewReader(saved))
	text, _ := io.ReadAll(r)
	return text
}

// NewReader returns a reader that converts r to UTF-8, and the detected encoding. It fails only if r does.
//
// Detection may depend on the last byte, so a seekable r is read twice. Any other r, such as a pipe, is buffered in
// memory entirely.
func NewReader(r io.Reader) (io.Reader, Encoding, error) {
	file, start, err := rewindable(r)
	if err != nil {
		return nil, "", err
	}
	buffered := bufio.NewReaderSize(file, pageSize)
	saved, err := detect(buffered)
	if err != nil {
		return nil, "", err
	}
	if _, err := file.Seek(start, io.SeekStart); err != nil {
		return nil, "", err
	}
	buffered.Reset(file)
	if saved != UTF8 {
		buffered = bufio.NewReader(codecs[saved].NewDecoder().Reader(buffered))
	}
	// There may be several byte order marks, if a tool treated one as text and added its own.
	for {
		head, err := buffered.Peek(len(bom))
		if err != nil && !errors.Is(err, io.EOF) {
			return nil, "", err
		}
		if string(head) != bom {
			return buffered, saved, nil
		}
		_, _ = buffered.Discard(len(bom))
	}
}

// rewindable returns a seekable reader of the unread part of r, and the offset at which that part starts.
func rewindable(r io.Reader) (io.ReadSeeker, int64, error) {
	if file, ok := r.(io.ReadSeeker); ok {
		if start, err := file.Seek(0, io.SeekCurrent); err == nil {
			return file, start, nil
		}
	}
	all, err := io.ReadAll(r)
	return bytes.NewReader(all), 0, err
}

func detect(r *bufio.Reader) (Encoding, error) {
	head, err := r.Peek(headSize)
	if err != nil && !errors.Is(err, io.EOF) {
		return "", err
	}
	if saved, ok := byHead(head); ok {
		return saved, nil
	}
	return byMajority(r)
}

// byHead detects the encoding from a byte order mark, or from the zero bytes that UTF-16 has in digits, separators and
// Latin letters. It returns false if head shows neither.
func byHead(head []byte) (Encoding, bool) {
	var zeros [2]int // at even and at odd offsets
	for i, b := range head {
		if b == 0 {
			zeros[i%2]++
		}
	}
	begins := func(mark string) bool { return bytes.HasPrefix(head, []byte(mark)) }
	switch threshold := max(1, len(head)/32); {
	case begins(bom):
		return UTF8, true
	case begins("\xff\xfe\x00\x00"):
		return UTF32LE, true
	case begins("\x00\x00\xfe\xff"):
		return UTF32BE, true
	case begins("\xff\xfe"):
		return UTF16LE, true
	case begins("\xfe\xff"):
		return UTF16BE, true
	case zeros[1] > max(threshold, 3*zeros[0]):
		return UTF16LE, true
	case zeros[0] > max(threshold, 3*zeros[1]):
		return UTF16BE, true
	}
	return "", false
}

// byMajority reads all of r. It returns Windows-1252 if invalid bytes outnumber valid multibyte UTF-8 sequences, and
// UTF-8 otherwise.
func byMajority(r *bufio.Reader) (Encoding, error) {
	var sequences, invalid int
	for last := false; !last; {
		page, err := r.Peek(pageSize)
		last = errors.Is(err, io.EOF)
		if err != nil && !last {
			return "", err
		}
		i := 0
		for i < len(page) {
			if page[i] < utf8.RuneSelf {
				i++
				continue
			}
			if !last && !utf8.FullRune(page[i:]) {
				break
			}
			_, size := utf8.DecodeRune(page[i:])
			i += size
			if size > 1 {
				sequences++
			} else {
				invalid++
			}
		}
		_, _ = r.Discard(i)
	}
	if invalid > sequences {
		return Windows1252, nil
	}
	return UTF8, nil
}

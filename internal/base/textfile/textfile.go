// Package textfile turns a text file, as editors, shells and spreadsheets save it, into UTF-8.
//
// A byte order mark says what the file is, and is dropped. Without one, zeros in every other byte mean UTF-16. Any
// other file is UTF-8, unless most of what is not ASCII in it cannot be: then it is Windows-1252. So a few stray
// bytes do not garble all the rest; they are passed on, for the parser to say where they are. Ends of lines stay.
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

// Encoding is what a file was saved as, by the name that people know.
type Encoding string

// The encodings that are told apart. UTF-32 is known by its mark only.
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
	headSize = 4 << 10 // bytes in which UTF-16 is looked for
	pageSize = 64 << 10
)

var codecs = map[Encoding]encoding.Encoding{
	UTF16LE:     unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM),
	UTF16BE:     unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM),
	UTF32LE:     utf32.UTF32(utf32.LittleEndian, utf32.IgnoreBOM),
	UTF32BE:     utf32.UTF32(utf32.BigEndian, utf32.IgnoreBOM),
	Windows1252: charmap.Windows1252,
}

// ReadFile returns the text of the file at path.
func ReadFile(path string) ([]byte, error) {
	saved, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	return Decode(saved), nil
}

// Decode returns the text of a file that is in memory.
func Decode(saved []byte) []byte {
	// Memory can be read, and decoders put U+FFFD for what they do not understand.
	r, _, _ := NewReader(bytes.NewReader(saved))
	text, _ := io.ReadAll(r)
	return text
}

// NewReader returns the text of r as a stream, and what it was saved as. Its errors are those of r.
//
// The last byte may decide, so r is read twice if it can seek. If it cannot, as a pipe, all of it is kept in memory.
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
	// A tool that took the mark for text has put another before it.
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

// rewindable returns what r has left, and the offset at which that begins.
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

// byHead knows a file by its mark, or by the zeros that UTF-16 has beside digits, separators and Latin letters.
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

// byMajority reads r to its end, and weighs the longer sequences of UTF-8 against the bytes that are part of none.
func byMajority(r *bufio.Reader) (Encoding, error) {
	var sequences, invalid int
	for last := false; !last; {
		page, err := r.Peek(pageSize)
		if last = errors.Is(err, io.EOF); err != nil && !last {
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
			if i += size; size > 1 {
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

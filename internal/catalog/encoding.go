package catalog

import (
	"bufio"
	"errors"
	"io"
	"regexp"
	"strings"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/htmlindex"

	"cartd/internal/base/textfile"
)

// Encoding is the encoding of a text file that has no byte order mark. The zero value means UTF-8, or what an XML feed
// declares. It is the value of the flag --products-encoding.
type Encoding struct {
	name     string
	codePage encoding.Encoding // nil for UTF-8
}

// Set selects the encoding by one of the names that web browsers know.
func (e *Encoding) Set(name string) error {
	if name == "" {
		*e = Encoding{}
		return nil
	}

	codePage, err := htmlindex.Get(name)
	if err != nil {
		return errors.New("this is not a known encoding; use a name such as windows-1252, windows-1251 or shift_jis")
	}

	e.name, _ = htmlindex.Name(codePage) // every result of Get has a name
	e.codePage = codePage
	if e.name == "utf-8" {
		e.codePage = nil // its decoder would replace invalid bytes unnoticed
	}
	return nil
}

// String returns the encoding's canonical name, or "" if none is set.
func (e *Encoding) String() string { return e.name }

// Type names the kind of value in a command's help.
func (e *Encoding) Type() string { return "string" }

// decode returns the text of a file from its start.
func (e *Encoding) decode(file *io.SectionReader) *bufio.Reader {
	saved := bufio.NewReaderSize(io.NewSectionReader(file, 0, file.Size()), headSize)
	if e.codePage == nil {
		return bufio.NewReaderSize(textfile.NewReader(saved), headSize)
	}
	return bufio.NewReaderSize(textfile.NewCodePageReader(saved, e.codePage), headSize)
}

// describe names the encoding of a file that begins with start.
func (e *Encoding) describe(start string) string {
	switch {
	case strings.HasPrefix(start, "\xff\xfe"):
		return "UTF-16LE"
	case strings.HasPrefix(start, "\xfe\xff"):
		return "UTF-16BE"
	case strings.HasPrefix(start, "\ufeff"), e.codePage == nil:
		return "UTF-8"
	}
	return e.name
}

const chooseEncoding = `save it as "CSV UTF-8" or as an .xlsx workbook, or name its encoding with a flag such as --products-encoding windows-1252`

var xmlDeclaration = regexp.MustCompile(`^\s*<\?xml\s[^>]*\bencoding\s*=\s*["']([^"']+)`)

// useDeclaredEncoding applies the declaration of an XML feed that begins with start, unless an encoding is set. It returns
// false after a fault.
func (r *reader) useDeclaredEncoding(start []byte) bool {
	m := xmlDeclaration.FindSubmatch(start)
	if m == nil || r.Encoding.name != "" {
		return true
	}

	// A declaration that is readable as ASCII is not in UTF-16, although some libraries write that name.
	name := string(m[1])
	if strings.HasPrefix(fold(name), "utf") || strings.HasSuffix(fold(name), "ascii") {
		return true
	}

	if err := r.Encoding.Set(name); err != nil {
		r.fault(none, "the feed declares the unknown encoding %q; export it as UTF-8, or name its encoding with --products-encoding", shortened(name))
		return false
	}
	return true
}

var nulInFirstLine = regexp.MustCompile(`^[\r\n]*[^\r\n]*\x00`)

// checkEncoding reports whether all of a file can be decoded, and records a fault if not. It precedes parsing, so that the
// rows before an invalid byte cause no misleading faults.
func (r *reader) checkEncoding(file *io.SectionReader) (ok bool, err error) {
	if r.decodable {
		return true, nil
	}

	// UTF-32, and UTF-16 without a mark, can be valid UTF-8 with NUL characters.
	text := r.Encoding.decode(file)
	head, _ := text.Peek(headSize) // the next read gets any error again
	if nulInFirstLine.Match(head) {
		r.fault(none, "the file is not UTF-8 text, because it has NUL bytes; "+chooseEncoding)
		return false, nil
	}

	var lines lineCounter
	_, err = io.Copy(&lines, text)
	if errors.Is(err, textfile.ErrEncoding) {
		r.line = int(lines) + 1
		r.fault(none, "the file is not UTF-8 text; "+chooseEncoding)
		return false, nil
	}

	r.decodable = err == nil
	return r.decodable, err
}

// skipUndecodedSKU reports whether a SKU had bytes that are invalid in the file's encoding, and warns if so. Only UTF-8 is
// validated; the other decoders replace such bytes.
func (r *reader) skipUndecodedSKU(code string) bool {
	if r.report.Encoding == "UTF-8" || !strings.Contains(code, "\ufffd") {
		return false
	}

	r.countNotSold("", r.causeIn(sku, noSKU))
	r.skip(sku, `the SKU is not valid %s text, so the product is not sold; save the file as "CSV UTF-8", or correct --products-encoding`, r.report.Encoding)
	return true
}

// Package foreign recognizes request bodies that were not meant for a route, such as a form that a storefront passes on.
// A body is foreign if it names none of the route's fields, in any common syntax or encoding.
package foreign

import (
	"bytes"
	"compress/gzip"
	"compress/zlib"
	"encoding/json"
	"errors"
	"io"
	"mime"
	"mime/multipart"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// Finder looks for the fields of a route in a body of any syntax.
type Finder struct {
	names []string
	words []string       // identify the fields in text of an unknown syntax
	word  *regexp.Regexp // matches one of words, unless it is a part of a longer word
}

// NewFinder returns a Finder for the given field names. Those that are also in common are ordinary words, which count in
// text of an unknown syntax only if they are in double quotes.
func NewFinder(names []string, common ...string) *Finder {
	words := slices.Clone(names)
	for i, name := range names {
		if slices.Contains(common, name) {
			words[i] = `"` + name + `"`
		}
	}
	word := regexp.MustCompile(`(?:^|[^\w-])(?:` + strings.Join(words, "|") + `)(?:$|[^\w-])`)
	return &Finder{names: names, words: words, word: word}
}

// Decompress returns the content of a body. It returns false if the encoding is unknown, or the content is damaged or
// exceeds limit bytes.
func Decompress(body []byte, encoding string, limit int) ([]byte, bool) {
	var reader io.Reader
	var err error
	switch encoding {
	case "":
		return body, true
	case "gzip":
		reader, err = gzip.NewReader(bytes.NewReader(body))
	case "deflate":
		reader, err = zlib.NewReader(bytes.NewReader(body))
	default:
		return body, isBlank(body)
	}
	if err != nil {
		return body, isBlank(body)
	}
	content, err := io.ReadAll(io.LimitReader(reader, int64(limit)+1))
	return content, err == nil && len(content) <= limit
}

// isBlank reports whether a body is one that HTTP libraries send if they are given nothing to send. Such a body is
// ignored under any Content-Encoding.
func isBlank(body []byte) bool {
	switch string(bytes.TrimSpace(body)) {
	case "", "{}", "null", `""`:
		return true
	}
	return false
}

var (
	// formSyntax matches a URL-encoded form. The content type does not identify one: curl -d declares it for JSON too.
	formSyntax = regexp.MustCompile(`^[^\s"'{}<>=]+=[^\s"{}<>]*$`)
	// unfinishedName matches text that ends within the name of a JSON field or of a part of a multipart form.
	unfinishedName = regexp.MustCompile(`(?:[{,]\s*|name=)["']([a-z_]+)(?:\\(?:u[0-9a-fA-F]{0,3})?)?$`)
)

// InBody reports whether body names one of the fields. In a well-formed JSON object or form, only the
// top-level names count. In any other body, a name counts wherever it occurs, and even if the body ends within it.
func (f *Finder) InBody(body []byte, mediaType string) bool {
	text := narrow(body)
	var object map[string]json.RawMessage
	if json.Unmarshal([]byte(text), &object) == nil {
		return slices.ContainsFunc(f.names, func(name string) bool {
			_, present := object[name]
			return present
		})
	}
	if names, ok := partNames(body, mediaType); ok {
		return slices.ContainsFunc(names, f.inFormName)
	}
	if form := strings.TrimSpace(text); formSyntax.MatchString(form) {
		return f.inForm(form)
	}
	text = unescapeASCII(text)
	unfinished := unfinishedName.FindStringSubmatch(text)
	return f.inText(text) || unfinished != nil && f.hasPrefix(unfinished[1])
}

// narrow returns body without a byte order mark and zero bytes, which makes ASCII in UTF-16 or UTF-32 readable.
func narrow(body []byte) string {
	text := strings.ReplaceAll(string(body), "\x00", "")
	for _, mark := range []string{"\ufeff", "\xff\xfe", "\xfe\xff"} {
		text = strings.TrimPrefix(text, mark)
	}
	return text
}

// partNames returns the names of the fields of a multipart form, and false if body is not a complete one.
func partNames(body []byte, mediaType string) (names []string, ok bool) {
	_, parameters, _ := mime.ParseMediaType(mediaType) // an invalid type has no boundary
	boundary := parameters["boundary"]
	if boundary == "" || !bytes.Contains(body, []byte("--"+boundary+"--")) {
		return nil, false
	}
	parts := multipart.NewReader(bytes.NewReader(body), boundary)
	for {
		part, err := parts.NextRawPart()
		if errors.Is(err, io.EOF) {
			return names, len(names) > 0
		}
		if err != nil || part.FormName() == "" {
			return nil, false
		}
		names = append(names, part.FormName())
	}
}

// inForm is InBody for a URL-encoded form.
func (f *Finder) inForm(form string) bool {
	pairs := strings.FieldsFunc(form, func(r rune) bool { return r == '&' || r == ';' })
	for i, pair := range pairs {
		name, _, hasValue := strings.Cut(pair, "=")
		name = unescapeASCII(name)
		unfinished := i == len(pairs)-1 && !hasValue
		mayBecomeOne := unfinished && f.hasPrefix(name)
		if f.inFormName(name) || mayBecomeOne {
			return true
		}
	}
	return false
}

// inFormName reports whether a form's field is one of the fields or a member of one, such as
// expected_total[amount].
func (f *Finder) inFormName(name string) bool {
	if end := strings.IndexAny(name, "[."); end >= 0 {
		name = name[:end]
	}
	return slices.Contains(f.names, name) || f.inText(name) // some libraries send a whole JSON document as the name
}

func (f *Finder) hasPrefix(prefix string) bool {
	return slices.ContainsFunc(f.names, func(name string) bool { return strings.HasPrefix(name, prefix) })
}

// inText reports whether one of the fields occurs as a word in text of an unknown syntax.
func (f *Finder) inText(text string) bool {
	if !slices.ContainsFunc(f.words, func(name string) bool { return strings.Contains(text, name) }) {
		return false
	}
	binary := !utf8.ValidString(text) // formats such as CBOR do not separate words
	return binary || f.word.MatchString(text)
}

// unescapeASCII replaces the escapes of URLs and JSON for ASCII characters, such as %5F and \u005f.
func unescapeASCII(text string) string {
	const digits = 2
	var b strings.Builder
	b.Grow(len(text))
	for text != "" {
		code, escaped := strings.CutPrefix(text, "%")
		if !escaped {
			code, escaped = strings.CutPrefix(text, `\u00`)
		}
		if escaped && len(code) >= digits {
			if c, err := strconv.ParseUint(code[:digits], 16, 7); err == nil {
				b.WriteByte(byte(c))
				text = code[digits:]
				continue
			}
		}
		b.WriteByte(text[0])
		text = text[1:]
	}
	return b.String()
}

// ReadLarge reads the remainder of a body that begins with start, and reports whether the body is foreign. Such a body is
// too large to parse, so a name counts wherever it occurs. It is never held in memory as a whole. ReadLarge returns false
// as soon as it finds a name, or has read more than limit bytes.
func (f *Finder) ReadLarge(start []byte, rest io.Reader, limit int) (foreign bool, err error) {
	const (
		chunk   = 64 << 10
		overlap = 512 // more than a field's name takes with every character escaped, in UTF-32
	)
	window := bytes.NewBuffer(bytes.Clone(start))
	for size := len(start); size <= limit; {
		if f.inText(unescapeASCII(narrow(window.Bytes()))) {
			return false, nil
		}
		window.Next(max(window.Len()-overlap, 0))
		n, err := window.ReadFrom(io.LimitReader(rest, chunk))
		if err != nil {
			return false, err
		}
		if n == 0 {
			return true, nil
		}
		size += int(n)
	}
	return false, nil
}

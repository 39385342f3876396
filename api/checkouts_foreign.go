package api

import (
	"bytes"
	"compress/gzip"
	"compress/zlib"
	"encoding/json"
	"errors"
	"io"
	"mime"
	"mime/multipart"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// Release 0.2.0 ignored the body of a request that opens a checkout, so storefronts may pass on a form or JSON of their
// own. Such a foreign body is still ignored. A body that names one of openingFields is not foreign, even if it is
// malformed: ignoring it would open a checkout without the conditions that the client meant to set.

// maxForeignBody is the maximum size of a foreign body, in bytes. It is never held in memory as a whole.
const maxForeignBody = 8 << 20

// hasForeignBody reports whether r opens a checkout with a body that names none of openingFields.
func hasForeignBody(r *http.Request) bool {
	buffered, ok := r.Body.(*bufferedBody)
	if r.Pattern != openRoute || !ok || buffered.Len() > maxBody {
		return false
	}
	body, ok := decompress(buffered.Bytes(), contentEncoding(r))
	return ok && !namesOpeningField(body, r.Header.Get("Content-Type"))
}

// contentEncoding returns r's Content-Encoding in lowercase, or "" if the body is not encoded.
func contentEncoding(r *http.Request) string {
	encoding := strings.ToLower(strings.Join(r.Header["Content-Encoding"], ","))
	if encoding == "identity" {
		return ""
	}
	return encoding
}

// decompress returns the content of a body. It returns false if the encoding is unknown, or the content is damaged or
// exceeds maxBody.
func decompress(body []byte, encoding string) ([]byte, bool) {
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
	content, err := io.ReadAll(io.LimitReader(reader, maxBody+1))
	return content, err == nil && len(content) <= maxBody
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
	// openingWords identifies openingFields in text of an unknown syntax. Prose may contain "holds", so it needs its quotes.
	openingWords = []string{"quote_id", "expected_total", "adjustments", "private_metadata", `"holds"`}
	// openingWord matches one of openingWords, unless it is a part of a longer word.
	openingWord = regexp.MustCompile(`(?:^|[^\w-])(?:` + strings.Join(openingWords, "|") + `)(?:$|[^\w-])`)
)

// namesOpeningField reports whether body names one of openingFields. In a well-formed JSON object or form, only the
// top-level names count. In any other body, a name counts wherever it occurs, and even if the body ends within it.
func namesOpeningField(body []byte, mediaType string) bool {
	text := narrow(body)
	var object map[string]json.RawMessage
	if json.Unmarshal([]byte(text), &object) == nil {
		return slices.ContainsFunc(openingFields, func(name string) bool {
			_, present := object[name]
			return present
		})
	}
	if names, ok := partNames(body, mediaType); ok {
		return slices.ContainsFunc(names, isOpeningFormField)
	}
	if form := strings.TrimSpace(text); formSyntax.MatchString(form) {
		return formNamesOpeningField(form)
	}
	text = unescapeASCII(text)
	unfinished := unfinishedName.FindStringSubmatch(text)
	return mentionsOpeningField(text) || unfinished != nil && beginsOpeningField(unfinished[1])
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

// formNamesOpeningField is namesOpeningField for a URL-encoded form.
func formNamesOpeningField(form string) bool {
	pairs := strings.FieldsFunc(form, func(r rune) bool { return r == '&' || r == ';' })
	for i, pair := range pairs {
		name, _, hasValue := strings.Cut(pair, "=")
		name = unescapeASCII(name)
		unfinished := i == len(pairs)-1 && !hasValue
		mayBecomeOne := unfinished && beginsOpeningField(name)
		if isOpeningFormField(name) || mayBecomeOne {
			return true
		}
	}
	return false
}

// isOpeningFormField reports whether a form's field is one of openingFields or a member of one, such as
// expected_total[amount].
func isOpeningFormField(name string) bool {
	if end := strings.IndexAny(name, "[."); end >= 0 {
		name = name[:end]
	}
	return slices.Contains(openingFields, name) || mentionsOpeningField(name) // some libraries send a whole JSON document as the name
}

func beginsOpeningField(prefix string) bool {
	return slices.ContainsFunc(openingFields, func(name string) bool { return strings.HasPrefix(name, prefix) })
}

// mentionsOpeningField reports whether one of openingFields occurs as a word in text of an unknown syntax.
func mentionsOpeningField(text string) bool {
	if !slices.ContainsFunc(openingWords, func(name string) bool { return strings.Contains(text, name) }) {
		return false
	}
	binary := !utf8.ValidString(text) // formats such as CBOR do not separate words
	return binary || openingWord.MatchString(text)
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

// discardForeign empties a, which holds the first bytes of an opening's body that exceeds maxBody, if the body is
// foreign. It reads the remainder from rest. Such a body is too large to parse, so a name counts wherever it occurs.
func (a *bufferedBody) discardForeign(rest io.Reader) error {
	const overlap = 512 // more than a field's name takes with every character escaped, in UTF-32
	window := bytes.NewBuffer(bytes.Clone(a.Bytes()))
	for size := a.Len(); size <= maxForeignBody; {
		if mentionsOpeningField(unescapeASCII(narrow(window.Bytes()))) {
			return nil
		}
		window.Next(max(window.Len()-overlap, 0))
		n, err := window.ReadFrom(io.LimitReader(rest, maxBody))
		if err != nil {
			return err
		}
		if n == 0 {
			a.Reset()
			return nil
		}
		size += int(n)
	}
	return nil
}

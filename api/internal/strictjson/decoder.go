// Package strictjson decodes JSON without reflection, and locates invalid values with JSON pointers.
//
// It is stricter than encoding/json: it rejects duplicate and unknown fields, invalid UTF-8, control characters other
// than white space, integers with a fraction or exponent, and trailing data.
package strictjson

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// Decoder decodes one JSON document. Call Reset, read the top-level value, and then call End.
//
// A syntax error stops the decoder. After an invalid value it continues, so that one response can report all invalid
// values.
type Decoder struct {
	// FieldErrors lists the invalid values found so far.
	FieldErrors FieldErrors

	data       []byte
	pos        int
	commonKeys []string
	pointer    []byte // JSON pointer to the current value
	err        error  // the error that stopped parsing
}

// Reset makes d decode data, and keeps its buffer. Object keys in commonKeys are returned without an allocation.
func (d *Decoder) Reset(data []byte, commonKeys []string) {
	*d = Decoder{data: data, commonKeys: commonKeys, pointer: d.pointer[:0]}
}

// Empty reports whether the document has no bytes.
func (d *Decoder) Empty() bool { return len(d.data) == 0 }

// Pointer returns the JSON pointer to the current value.
func (d *Decoder) Pointer() string { return string(d.pointer) }

// malformed stops parsing with a syntax error, unless parsing has already stopped.
func (d *Decoder) malformed(format string, args ...any) {
	if d.err == nil {
		d.err = fmt.Errorf("invalid JSON body at byte %d: %s", d.pos, fmt.Sprintf(format, args...))
	}
}

// Invalid records a field error for the current value. Parsing stops once there are MaxFieldErrors errors.
func (d *Decoder) Invalid(format string, args ...any) {
	if d.err != nil {
		return
	}
	d.FieldErrors.Add(string(d.pointer), fmt.Sprintf(format, args...))
	if len(d.FieldErrors) == MaxFieldErrors {
		d.Abort()
	}
}

// InvalidMember records a field error for an invalid or missing member of the object that was just parsed.
func (d *Decoder) InvalidMember(name, detail string) {
	d.within(name, func() { d.Invalid("%s", detail) })
}

var errAborted = errors.New("parsing stopped at an invalid value")

// Abort stops parsing after a field error.
func (d *Decoder) Abort() { d.err = errAborted }

// Skip advances past the next JSON value, which has been reported as invalid.
func (d *Decoder) Skip() {
	rest := json.NewDecoder(bytes.NewReader(d.data[d.pos:]))
	if rest.Decode(new(json.RawMessage)) != nil {
		d.malformed("expected a JSON value")
	}
	d.pos += int(rest.InputOffset())
}

func (d *Decoder) space() {
	for d.pos < len(d.data) {
		switch d.data[d.pos] {
		case ' ', '\t', '\n', '\r':
			d.pos++
		default:
			return
		}
	}
}

// peek returns the first byte of the next token, or 0 at the end of the input or after an error.
func (d *Decoder) peek() byte {
	d.space()
	if d.err != nil || d.pos == len(d.data) {
		return 0
	}
	return d.data[d.pos]
}

func (d *Decoder) accept(c byte) bool {
	if d.peek() != c {
		return false
	}
	d.pos++
	return true
}

func (d *Decoder) expect(c byte) bool {
	if d.accept(c) {
		return true
	}
	d.malformed("expected %q", c)
	return false
}

// End checks that only white space follows the top-level value. It returns the error that stopped parsing, or nil if the
// whole document was read. In both cases, d.FieldErrors may list invalid values.
func (d *Decoder) End() error {
	d.space()
	if d.err == nil && d.pos < len(d.data) {
		d.malformed("unexpected data after the JSON value")
	}
	return d.err
}

// wrongType records that the next value is not of the type that want describes, and skips the value. If the input is
// not a JSON value at all, it reports a syntax error instead.
func (d *Decoder) wrongType(want string) {
	switch c := d.peek(); {
	case d.err != nil:
	case c == 0:
		d.malformed("unexpected end of input")
	case strings.IndexByte(`{["-0123456789tfn`, c) < 0:
		d.malformed("expected a JSON value")
	default:
		d.Invalid("expected %s", want)
		d.Skip()
	}
}

var pointerEscaper = strings.NewReplacer("~", "~0", "/", "~1")

// within calls read with name temporarily appended to the current JSON pointer.
func (d *Decoder) within(name string, read func()) {
	n := len(d.pointer)
	d.pointer = append(d.pointer, '/')
	if strings.ContainsAny(name, "~/") {
		name = pointerEscaper.Replace(name)
	}
	d.pointer = append(d.pointer, name...)
	read()
	d.pointer = d.pointer[:n]
}

// Object parses a JSON object and reports whether it succeeded. It calls member for each key, and member must consume
// the value.
func (d *Decoder) Object(member func(name string)) bool {
	if !d.accept('{') {
		d.wrongType("an object")
		return false
	}
	seen := make(map[string]bool)
	for d.err == nil && !d.accept('}') {
		if len(seen) > 0 {
			d.expect(',')
		}
		if d.peek() != '"' {
			d.malformed("expected a field name")
			break
		}
		name := d.name()
		if !d.expect(':') {
			break
		}
		if seen[name] {
			d.malformed("duplicate field %q", Truncate(name))
			break
		}
		seen[name] = true
		d.within(name, func() { member(name) })
	}
	return d.err == nil
}

// name parses an object key. Unlike quoted, it does not allocate for the common keys.
func (d *Decoder) name() string {
	rest := d.data[d.pos+1:]
	for _, name := range d.commonKeys {
		if len(rest) > len(name) && rest[len(name)] == '"' && string(rest[:len(name)]) == name {
			d.pos += len(name) + len(`""`)
			return name
		}
	}
	return d.quoted()
}

// Fields parses an object whose keys must be in names. It calls member for each value that is not null.
func (d *Decoder) Fields(names []string, member func(name string)) bool {
	return d.Object(func(name string) {
		if !slices.Contains(names, name) {
			d.Unknown(name, names...)
		} else if !d.Null() {
			member(name)
		}
	})
}

// Unknown stops parsing because of a field that is not among the known ones.
func (d *Decoder) Unknown(name string, known ...string) {
	name = Truncate(name)
	d.malformed("unknown field %q%s", name, fieldHint(name, known))
}

// Truncate shortens client input to 64 bytes and an ellipsis, for quoting in a response.
func Truncate(s string) string {
	const limit = 64
	if len(s) <= limit {
		return s
	}
	return strings.ToValidUTF8(s[:limit], "") + "…"
}

// AtArray reports whether the next value is an array.
func (d *Decoder) AtArray() bool { return d.peek() == '[' }

// Array parses a JSON array. It calls element for each index, and element must consume the value.
func (d *Decoder) Array(element func(i int)) {
	if !d.AtArray() {
		d.wrongType("an array")
		return
	}
	d.pos++
	if d.accept(']') {
		return
	}
	for i := 0; d.err == nil; i++ {
		d.within(strconv.Itoa(i), func() { element(i) })
		if d.err != nil || d.accept(']') {
			return
		}
		d.expect(',')
	}
}

// Null consumes the next value if it is null, and reports whether it did.
func (d *Decoder) Null() bool {
	if d.peek() != 'n' {
		return false
	}
	if !strings.HasPrefix(string(d.data[d.pos:min(len(d.data), d.pos+5)]), "null") {
		d.malformed("expected a JSON value")
		return false
	}
	d.pos += len("null")
	return true
}

// Boolean parses a value that must be true or false.
func (d *Decoder) Boolean() bool {
	if d.peek() != 0 {
		for _, word := range [...]string{"true", "false"} {
			if bytes.HasPrefix(d.data[d.pos:], []byte(word)) {
				d.pos += len(word)
				return word == "true"
			}
		}
	}
	d.wrongType("true or false")
	return false
}

// Integer parses a JSON number that must be an int64.
func (d *Decoder) Integer() int64 {
	if c := d.peek(); c != '-' && !isDigit(c) {
		d.wrongType("an integer")
		return 0
	}
	number := d.number()
	if d.err != nil {
		return 0
	}
	if strings.ContainsAny(number, ".eE") {
		d.Invalid("expected an integer, without a fraction or exponent")
		return 0
	}
	n, err := strconv.ParseInt(number, 10, 64)
	if err != nil {
		d.Invalid("the number must be between %d and %d", int64(math.MinInt64), int64(math.MaxInt64))
		return 0
	}
	return n
}

// number consumes a JSON number and returns its text.
func (d *Decoder) number() string {
	start := d.pos
	if d.at('-') {
		d.pos++
	}
	if d.at('0') {
		d.pos++
	} else {
		d.digits()
	}
	if d.at('.') {
		d.pos++
		d.digits()
	}
	if d.at('e') || d.at('E') {
		d.pos++
		if d.at('+') || d.at('-') {
			d.pos++
		}
		d.digits()
	}
	if d.atDigit() {
		d.malformed("a number must not have a leading zero")
	}
	return string(d.data[start:d.pos])
}

// at reports whether the next byte is c. Unlike peek, it does not skip white space.
func (d *Decoder) at(c byte) bool { return d.pos < len(d.data) && d.data[d.pos] == c }

func (d *Decoder) atDigit() bool { return d.pos < len(d.data) && isDigit(d.data[d.pos]) }

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

func (d *Decoder) digits() {
	start := d.pos
	for d.atDigit() {
		d.pos++
	}
	if d.pos == start {
		d.malformed("expected a digit")
	}
}

// Text parses a value that must be a JSON string.
func (d *Decoder) Text() string {
	if d.peek() != '"' {
		d.wrongType("a string")
		return ""
	}
	return d.quoted()
}

const unescaped = "unescaped control character %U in a string"

// quoted parses a JSON string. The next byte must be its opening quote.
func (d *Decoder) quoted() string {
	d.pos++
	start := d.pos
	for d.pos < len(d.data) {
		switch c := d.data[d.pos]; {
		case c == '"':
			s := d.data[start:d.pos]
			d.pos++
			return d.checked(string(s))
		case c == '\\':
			return d.checked(d.escaped(start))
		case c < ' ':
			d.malformed(unescaped, c)
			return ""
		}
		d.pos++
	}
	d.malformed("unterminated string")
	return ""
}

// escaped finishes parsing a string whose contents begin at offset start. The next byte must be the string's first
// backslash.
func (d *Decoder) escaped(start int) string {
	b := append(make([]byte, 0, 2*(d.pos-start)+16), d.data[start:d.pos]...)
	for d.pos < len(d.data) {
		c := d.data[d.pos]
		d.pos++
		switch {
		case c == '"':
			return string(b)
		case c < ' ':
			d.malformed(unescaped, c)
			return ""
		case c != '\\':
			b = append(b, c)
			continue
		}
		if d.pos == len(d.data) {
			break
		}
		c = d.data[d.pos]
		d.pos++
		switch c {
		case '"', '\\', '/':
			b = append(b, c)
		case 'b':
			b = append(b, '\b')
		case 'f':
			b = append(b, '\f')
		case 'n':
			b = append(b, '\n')
		case 'r':
			b = append(b, '\r')
		case 't':
			b = append(b, '\t')
		case 'u':
			r := d.hex()
			if utf16.IsSurrogate(r) {
				if d.pos+1 < len(d.data) && d.data[d.pos] == '\\' && d.data[d.pos+1] == 'u' {
					d.pos += 2
					r = utf16.DecodeRune(r, d.hex())
				} else {
					r = utf8.RuneError
				}
				if r == utf8.RuneError {
					d.malformed("unpaired UTF-16 surrogate")
				}
			}
			b = utf8.AppendRune(b, r)
		default:
			d.malformed("invalid escape sequence \\%c", c)
		}
		if d.err != nil {
			return ""
		}
	}
	d.malformed("unterminated string")
	return ""
}

func (d *Decoder) hex() rune {
	if d.pos+4 <= len(d.data) {
		if n, err := strconv.ParseUint(string(d.data[d.pos:d.pos+4]), 16, 16); err == nil {
			d.pos += 4
			return rune(n)
		}
	}
	d.malformed("expected four hexadecimal digits")
	return utf8.RuneError
}

// checked returns s, or stops parsing if s contains invalid UTF-8 or a control character other than white space.
// The caller decides which fields may contain line breaks and tabs.
func (d *Decoder) checked(s string) string {
	if d.err != nil {
		return ""
	}
	if !utf8.ValidString(s) {
		d.malformed("the preceding string is not valid UTF-8")
		return ""
	}
	for _, r := range s {
		if unicode.IsControl(r) && !unicode.IsSpace(r) {
			d.malformed("the preceding string contains the control character %U", r)
			return ""
		}
	}
	return s
}

package api

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"cartd/cart/rules"
)

// parser decodes one JSON document. It is stricter than encoding/json: it rejects duplicate and unknown fields, invalid
// UTF-8, control characters other than white space, integers with a fraction or exponent, and trailing data.
//
// A syntax error stops the parser. After an invalid value it continues, so that one response can report all invalid
// values.
type parser struct {
	data        []byte
	pos         int
	pointer     []byte // JSON pointer to the current value
	err         error  // the error that stopped parsing
	fieldErrors fieldErrors
	layout      layout
	step        [1]rules.Step // storage for single-command bodies, to avoid an allocation
}

// malformed stops parsing with a 400 problem, unless parsing has already stopped.
func (p *parser) malformed(format string, args ...any) {
	if p.err == nil {
		p.err = &problem{kind: malformedRequest, detail: fmt.Sprintf("invalid JSON body at byte %d: ", p.pos) + fmt.Sprintf(format, args...)}
	}
}

// invalid records a field error for the current value. Parsing stops once there are rules.MaxFaults errors.
func (p *parser) invalid(format string, args ...any) {
	if p.err != nil {
		return
	}
	p.fieldErrors.add(string(p.pointer), fmt.Sprintf(format, args...))
	if len(p.fieldErrors) == rules.MaxFaults {
		p.abort()
	}
}

// invalidMember records a field error for an invalid or missing member of the object that was just parsed.
func (p *parser) invalidMember(name, detail string) {
	p.within(name, func() { p.invalid("%s", detail) })
}

// abort stops parsing and reports the field errors found so far. There must be at least one.
func (p *parser) abort() { p.err = p.fieldErrors.problem(validationFailed) }

// skip advances past the next JSON value, which has been reported as invalid.
func (p *parser) skip() {
	rest := json.NewDecoder(bytes.NewReader(p.data[p.pos:]))
	if rest.Decode(new(json.RawMessage)) != nil {
		p.malformed("expected a JSON value")
	}
	p.pos += int(rest.InputOffset())
}

func (p *parser) space() {
	for p.pos < len(p.data) {
		switch p.data[p.pos] {
		case ' ', '\t', '\n', '\r':
			p.pos++
		default:
			return
		}
	}
}

// peek returns the first byte of the next token, or 0 at the end of the input or after an error.
func (p *parser) peek() byte {
	p.space()
	if p.err != nil || p.pos == len(p.data) {
		return 0
	}
	return p.data[p.pos]
}

func (p *parser) accept(c byte) bool {
	if p.peek() != c {
		return false
	}
	p.pos++
	return true
}

func (p *parser) expect(c byte) bool {
	if p.accept(c) {
		return true
	}
	p.malformed("expected %q", c)
	return false
}

// end reports a syntax error if anything but white space follows the top-level value.
func (p *parser) end() {
	p.space()
	if p.err == nil && p.pos < len(p.data) {
		p.malformed("unexpected data after the JSON value")
	}
}

// wrongType records that the next value is not of the type that want describes, and skips the value. If the input is
// not a JSON value at all, it reports a syntax error instead.
func (p *parser) wrongType(want string) {
	switch c := p.peek(); {
	case p.err != nil:
	case c == 0:
		p.malformed("unexpected end of input")
	case strings.IndexByte(`{["-0123456789tfn`, c) < 0:
		p.malformed("expected a JSON value")
	default:
		p.invalid("expected %s", want)
		p.skip()
	}
}

var pointerEscaper = strings.NewReplacer("~", "~0", "/", "~1")

// within calls read with name temporarily appended to the current JSON pointer.
func (p *parser) within(name string, read func()) {
	n := len(p.pointer)
	p.pointer = append(p.pointer, '/')
	if strings.ContainsAny(name, "~/") {
		name = pointerEscaper.Replace(name)
	}
	p.pointer = append(p.pointer, name...)
	read()
	p.pointer = p.pointer[:n]
}

// object parses a JSON object and reports whether it succeeded. It calls member for each key, and member must consume
// the value.
func (p *parser) object(member func(name string)) bool {
	if !p.accept('{') {
		p.wrongType("an object")
		return false
	}
	seen := make(map[string]bool)
	for p.err == nil && !p.accept('}') {
		if len(seen) > 0 {
			p.expect(',')
		}
		if p.peek() != '"' {
			p.malformed("expected a field name")
			break
		}
		name := p.name()
		if !p.expect(':') {
			break
		}
		if seen[name] {
			p.malformed("duplicate field %q", truncate(name))
			break
		}
		seen[name] = true
		p.within(name, func() { member(name) })
	}
	return p.err == nil
}

// name parses an object key. Unlike text, it does not allocate for the common keys in lineItemFields.
func (p *parser) name() string {
	rest := p.data[p.pos+1:]
	for _, name := range lineItemFields {
		if len(rest) > len(name) && rest[len(name)] == '"' && string(rest[:len(name)]) == name {
			p.pos += len(name) + len(`""`)
			return name
		}
	}
	return p.text()
}

// fields parses an object whose keys must be in names. It calls member for each value that is not null.
func (p *parser) fields(names []string, member func(name string)) bool {
	return p.object(func(name string) {
		if !slices.Contains(names, name) {
			p.unknown(name)
		} else if !p.null() {
			member(name)
		}
	})
}

// unknown stops parsing because of a field that the API does not define.
func (p *parser) unknown(name string) { p.malformed("unknown field %q", truncate(name)) }

// truncate shortens client input to 64 bytes and an ellipsis, for quoting in a response.
func truncate(s string) string {
	const limit = 64
	if len(s) <= limit {
		return s
	}
	return strings.ToValidUTF8(s[:limit], "") + "…"
}

// array parses a JSON array. It calls element for each index, and element must consume the value.
func (p *parser) array(element func(i int)) {
	if p.peek() != '[' {
		p.wrongType("an array")
		return
	}
	p.pos++
	if p.accept(']') {
		return
	}
	for i := 0; p.err == nil; i++ {
		p.within(strconv.Itoa(i), func() { element(i) })
		if p.err != nil || p.accept(']') {
			return
		}
		p.expect(',')
	}
}

// null consumes the next value if it is null, and reports whether it did.
func (p *parser) null() bool {
	if p.peek() != 'n' {
		return false
	}
	if !strings.HasPrefix(string(p.data[p.pos:min(len(p.data), p.pos+5)]), "null") {
		p.malformed("expected a JSON value")
		return false
	}
	p.pos += len("null")
	return true
}

// boolean parses a value that must be true or false.
func (p *parser) boolean() bool {
	if p.peek() != 0 {
		for _, word := range [...]string{"true", "false"} {
			if bytes.HasPrefix(p.data[p.pos:], []byte(word)) {
				p.pos += len(word)
				return word == "true"
			}
		}
	}
	p.wrongType("true or false")
	return false
}

// integer parses a JSON number that must be an int64.
func (p *parser) integer() int64 {
	if c := p.peek(); c != '-' && !isDigit(c) {
		p.wrongType("an integer")
		return 0
	}
	number := p.number()
	if p.err != nil {
		return 0
	}
	if strings.ContainsAny(number, ".eE") {
		p.invalid("expected an integer, without a fraction or exponent")
		return 0
	}
	n, err := strconv.ParseInt(number, 10, 64)
	if err != nil {
		p.invalid("the number must be between %d and %d", int64(math.MinInt64), int64(math.MaxInt64))
		return 0
	}
	return n
}

// number consumes a JSON number and returns its text.
func (p *parser) number() string {
	start := p.pos
	if p.at('-') {
		p.pos++
	}
	if p.at('0') {
		p.pos++
	} else {
		p.digits()
	}
	if p.at('.') {
		p.pos++
		p.digits()
	}
	if p.at('e') || p.at('E') {
		p.pos++
		if p.at('+') || p.at('-') {
			p.pos++
		}
		p.digits()
	}
	if p.atDigit() {
		p.malformed("a number must not have a leading zero")
	}
	return string(p.data[start:p.pos])
}

// at reports whether the next byte is c. Unlike peek, it does not skip white space.
func (p *parser) at(c byte) bool { return p.pos < len(p.data) && p.data[p.pos] == c }

func (p *parser) atDigit() bool { return p.pos < len(p.data) && isDigit(p.data[p.pos]) }

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

func (p *parser) digits() {
	start := p.pos
	for p.atDigit() {
		p.pos++
	}
	if p.pos == start {
		p.malformed("expected a digit")
	}
}

// string parses a value that must be a JSON string.
func (p *parser) string() string {
	if p.peek() != '"' {
		p.wrongType("a string")
		return ""
	}
	return p.text()
}

const unescaped = "unescaped control character %U in a string"

// text parses a JSON string. The next byte must be its opening quote.
func (p *parser) text() string {
	p.pos++
	start := p.pos
	for p.pos < len(p.data) {
		switch c := p.data[p.pos]; {
		case c == '"':
			s := p.data[start:p.pos]
			p.pos++
			return p.checked(string(s))
		case c == '\\':
			return p.checked(p.escaped(start))
		case c < ' ':
			p.malformed(unescaped, c)
			return ""
		}
		p.pos++
	}
	p.malformed("unterminated string")
	return ""
}

// escaped finishes parsing a string whose contents begin at offset start. The next byte must be the string's first
// backslash.
func (p *parser) escaped(start int) string {
	b := append(make([]byte, 0, 2*(p.pos-start)+16), p.data[start:p.pos]...)
	for p.pos < len(p.data) {
		c := p.data[p.pos]
		p.pos++
		switch {
		case c == '"':
			return string(b)
		case c < ' ':
			p.malformed(unescaped, c)
			return ""
		case c != '\\':
			b = append(b, c)
			continue
		}
		if p.pos == len(p.data) {
			break
		}
		c = p.data[p.pos]
		p.pos++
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
			r := p.hex()
			if utf16.IsSurrogate(r) {
				if p.pos+1 < len(p.data) && p.data[p.pos] == '\\' && p.data[p.pos+1] == 'u' {
					p.pos += 2
					r = utf16.DecodeRune(r, p.hex())
				} else {
					r = utf8.RuneError
				}
				if r == utf8.RuneError {
					p.malformed("unpaired UTF-16 surrogate")
				}
			}
			b = utf8.AppendRune(b, r)
		default:
			p.malformed("invalid escape sequence \\%c", c)
		}
		if p.err != nil {
			return ""
		}
	}
	p.malformed("unterminated string")
	return ""
}

func (p *parser) hex() rune {
	if p.pos+4 <= len(p.data) {
		if n, err := strconv.ParseUint(string(p.data[p.pos:p.pos+4]), 16, 16); err == nil {
			p.pos += 4
			return rune(n)
		}
	}
	p.malformed("expected four hexadecimal digits")
	return utf8.RuneError
}

// checked returns s, or stops parsing if s contains invalid UTF-8 or a control character other than white space.
// Package cart decides which fields may contain line breaks and tabs.
func (p *parser) checked(s string) string {
	if p.err != nil {
		return ""
	}
	if !utf8.ValidString(s) {
		p.malformed("the preceding string is not valid UTF-8")
		return ""
	}
	for _, r := range s {
		if unicode.IsControl(r) && !unicode.IsSpace(r) {
			p.malformed("the preceding string contains the control character %U", r)
			return ""
		}
	}
	return s
}

package xlsx

import "bytes"

// tag is an XML tag, scanned only as far as the budget needs it. encoding/xml would double the time to read a
// workbook, and allocates all of a tag's attributes before they can be counted.
type tag struct {
	name                       []byte // without a namespace prefix
	closes, empty              bool   // an empty-element tag both opens and closes
	attributes                 int
	reference, style, cellType []byte // the attributes r, s and t, or nil
	err                        error
}

// scan finds the next tag in text, and returns the text after it. It returns nil at the end, or after setting t.err.
// Comments, CDATA sections and processing instructions count as empty elements.
func (t *tag) scan(text []byte) (rest []byte) {
	i := bytes.IndexByte(text, '<')
	if i < 0 {
		return nil
	}
	text = text[i+1:]
	special := len(text) > 0 && (text[0] == '!' || text[0] == '?')
	if special {
		return t.skip(text)
	}
	t.closes = len(text) > 0 && text[0] == '/'
	var word []byte // the latest name, without its prefix
	for i, from := 0, 0; i < len(text); i++ {
		switch c := text[i]; c {
		case ':':
			from = i + 1
		case ' ', '\t', '\r', '\n', '=', '/', '>':
			if i > from {
				word = text[from:i]
				if t.name == nil {
					t.name = word
				}
			}
			from = i + 1
			if c == '>' {
				t.empty = i > 0 && text[i-1] == '/'
				t.closes = t.closes || t.empty
				return text[i+1:]
			}
		case '"', '\'':
			n := bytes.IndexByte(text[i+1:], c)
			if n < 0 {
				return t.fail()
			}
			switch value, name := text[i+1:i+1+n], string(word); {
			case name == "r" && t.reference == nil:
				t.reference = value
			case name == "s" && t.style == nil:
				t.style = value
			case name == "t":
				t.cellType = value
			case name == "r" || name == "s": // the decoder might use either value
				return t.fail()
			}
			t.attributes++
			i += n + 1
			from = i + 1
		}
	}
	return t.fail()
}

func (t *tag) skip(text []byte) (rest []byte) {
	for _, delimiters := range [...][2]string{{"?", "?>"}, {"!--", "-->"}, {"![CDATA[", "]]>"}} {
		if body, ok := bytes.CutPrefix(text, []byte(delimiters[0])); ok {
			_, rest, ok = bytes.Cut(body, []byte(delimiters[1]))
			if ok {
				t.name = text[:1]
				t.closes = true
				t.empty = true
				return rest
			}
		}
	}
	return t.fail()
}

func (t *tag) fail() []byte {
	t.err = damaged(errMalformed)
	return nil
}

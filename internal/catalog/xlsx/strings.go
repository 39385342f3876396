package xlsx

import (
	"bytes"
	"encoding/xml"
	"errors"
	"io"
	"regexp"
	"strconv"
	"strings"
)

// sharedStrings is a workbook's table of strings, to which cells refer by index. The library's own table takes some
// 300 bytes and several pointers for each string, which is too much for a million of them.
type sharedStrings struct {
	text string
	ends []uint32
}

// escaped matches a character that XML cannot hold, such as _x000D_.
var escaped = regexp.MustCompile(`_x[0-9A-Fa-f]{4}_`)

func unescape(match []byte) []byte {
	code, _ := strconv.ParseUint(string(match[2:6]), 16, 16)
	return []byte(string(rune(code)))
}

// decodeStrings decodes a part, and overwrites it.
func decodeStrings(part []byte) (s sharedStrings, err error) {
	d := xml.NewDecoder(bytes.NewReader(part))
	text := part[:0] // it never reaches the decoder's position, because text is not longer than its XML
	var inText, inReading bool
	for {
		token, err := d.RawToken()
		switch t := token.(type) {
		case xml.StartElement:
			inText = t.Name.Local == "t"
			inReading = inReading || t.Name.Local == "rPh" // a phonetic reading is not shown
		case xml.EndElement:
			inText = false
			inReading = inReading && t.Name.Local != "rPh"
			if t.Name.Local == "si" {
				s.ends = append(s.ends, uint32(len(text)))
			}
		case xml.CharData:
			if inText && !inReading {
				if bytes.Contains(t, []byte("_x")) {
					t = escaped.ReplaceAllFunc(t, unescape)
				}
				text = append(text, t...)
			}
		}
		if errors.Is(err, io.EOF) {
			s.text = string(text)
			return s, nil
		} else if err != nil {
			return s, damaged(err)
		}
	}
}

func (s *sharedStrings) lookUp(index string) (string, error) {
	i, err := strconv.Atoi(strings.TrimSpace(index))
	switch {
	case index == "":
		return "", nil
	case err != nil || i < 0 || i >= len(s.ends):
		return "", damaged(errors.New("a cell refers to a missing string"))
	case i == 0:
		return s.text[:s.ends[0]], nil
	}
	return s.text[s.ends[i-1]:s.ends[i]], nil
}

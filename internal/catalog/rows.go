package catalog

import (
	"bufio"
	"bytes"
	"encoding/csv"
	"errors"
	"io"
	"slices"
	"strings"
)

// rows is a lenient CSV scanner. In addition to RFC 4180, it accepts any line ending, spaces around quotes, and quotes
// inside unquoted cells. encoding/csv accepts the last only with LazyQuotes, and then silently swallows all rows after
// an unclosed quote.
type rows struct {
	*bufio.Scanner
	separator byte
	phpQuotes bool // a quote after a backslash may be undoubled, as PHP's fputcsv writes it
	lines     int  // lines consumed so far

	// These fields describe the current row, and are valid until the next Scan.
	cells     [][]byte
	row, line int
	ended     bool // the row ends with a line break, not at the end of the file
	unclosed  bool // a cell has an opening quote but no closing one
	misquoted bool // a quoted cell has a backslash, and does not end at its closing quote
}

// maxCells limits the cells in a row. It exceeds the number of columns in any spreadsheet.
const maxCells = 1 << 15

func newRows(text io.Reader, separator byte) *rows {
	s := &rows{Scanner: bufio.NewScanner(fillingReader{text}), separator: separator}
	s.Buffer(make([]byte, headSize), maxRow)
	s.Split(s.split)
	return s
}

// fillingReader fills the scanner's buffer, which then doubles. The scanner splits an incomplete row again after each read,
// so small reads would take quadratic time.
type fillingReader struct{ io.Reader }

func (f fillingReader) Read(p []byte) (int, error) {
	n, err := io.ReadFull(f.Reader, p)
	if n > 0 && errors.Is(err, io.ErrUnexpectedEOF) {
		return n, nil
	}
	return n, err
}

func (s *rows) split(data []byte, atEOF bool) (advance int, row []byte, err error) {
	if len(data) == 0 {
		return 0, nil, nil
	}
	s.cells = s.cells[:0]
	s.unclosed, s.misquoted = false, false
	end := s.cell(data, atEOF)
	for end < len(data) && data[end] == s.separator {
		if len(s.cells) == maxCells {
			return 0, nil, bufio.ErrTooLong
		}
		end += 1 + s.cell(data[end+1:], atEOF)
	}
	if end+1 >= len(data) && !atEOF { // need more data: the row may continue, or LF may follow CR
		return 0, nil, nil
	}
	s.row = s.row + 1
	s.line = s.lines + 1
	s.ended = end < len(data)
	s.lines += 1 + bytes.Count(data[:end], []byte("\n"))
	if bytes.HasPrefix(data[end:], []byte("\r\n")) {
		return end + 2, data[:end], nil
	}
	return min(end+1, len(data)), data[:end], nil
}

// cell appends the first cell in data to s.cells, and returns the offset of its end.
func (s *rows) cell(data []byte, atEOF bool) (end int) {
	if quoted := skipBlanks(data); len(quoted) > 0 && quoted[0] == '"' {
		text, rest, closed := s.unquote(quoted[1:], atEOF)
		rest = skipBlanks(rest)
		switch {
		case !closed && !atEOF:
			return len(data)
		case closed && s.atCellEnd(rest):
			s.cells = append(s.cells, text)
			return len(data) - len(rest)
		case !closed || bytes.ContainsAny(text, "\r\n"):
			s.unclosed = true
		}
		s.misquoted = s.misquoted || bytes.ContainsRune(text, '\\')
	}
	for end < len(data) && !s.ends(data[end]) {
		end++
	}
	s.cells = append(s.cells, data[:end])
	return end
}

func (s *rows) ends(b byte) bool { return b == s.separator || b == '\n' || b == '\r' }

func (s *rows) atCellEnd(rest []byte) bool { return len(rest) == 0 || s.ends(rest[0]) }

func skipBlanks(data []byte) []byte {
	for len(data) > 0 && data[0] == ' ' {
		data = data[1:]
	}
	return data
}

// unquote splits data at the quote that closes a cell. If PHP's rule finds none, the cell may end in a backslash.
func (s *rows) unquote(data []byte, atEOF bool) (text, rest []byte, closed bool) {
	if s.phpQuotes {
		text, rest, closed = unquotePHP(data)
		fits := closed && s.atCellEnd(rest)
		needsData := !closed && !atEOF
		if fits || needsData {
			return text, rest, closed
		}
	}
	return unquoteStandard(data)
}

// phpEscapes keeps the backslash, which is part of the value.
var phpEscapes = strings.NewReplacer(`\"`, `\"`, `""`, `"`)

// unquotePHP is like unquoteStandard, but skips each quote that follows a backslash.
func unquotePHP(data []byte) (text, rest []byte, closed bool) {
	for i := 0; i < len(data); i++ {
		switch {
		case data[i] != '"':
		case i > 0 && data[i-1] == '\\':
		case i+1 < len(data) && data[i+1] == '"':
			i++
		default:
			text = data[:i]
			if bytes.Contains(text, []byte(`""`)) {
				text = []byte(phpEscapes.Replace(string(text)))
			}
			return text, data[i+1:], true
		}
	}
	return nil, nil, false
}

// unquoteStandard splits data at the first quote that is not doubled, and unescapes the text before it.
func unquoteStandard(data []byte) (text, rest []byte, closed bool) {
	for from := 0; ; {
		i := bytes.IndexByte(data[from:], '"')
		if i < 0 {
			return nil, nil, false
		}
		text, rest = data[:from+i], data[from+i+1:]
		switch {
		case len(rest) > 0 && rest[0] == '"':
			from += i + 2
		case from > 0:
			return bytes.ReplaceAll(text, []byte(`""`), []byte(`"`)), rest, true
		default:
			return text, rest, true
		}
	}
}

// isStandard reports whether the row's quotes follow RFC 4180.
func (s *rows) isStandard() bool {
	strict := csv.NewReader(bytes.NewReader(s.Bytes()))
	strict.Comma = rune(s.separator)
	_, err := strict.Read()
	return err == nil
}

// filled returns the number of cells in the row, ignoring trailing blank ones.
func (s *rows) filled() int {
	n := len(s.cells)
	for n > 0 && isBlank(s.cells[n-1]) {
		n--
	}
	return n
}

// hasOneValue reports whether exactly one cell of the row is not blank.
func (s *rows) hasOneValue() bool {
	first := slices.IndexFunc(s.cells, func(cell []byte) bool { return !isBlank(cell) })
	return first >= 0 && first == s.filled()-1
}

func isBlank(cell []byte) bool { return len(bytes.TrimFunc(cell, isInvisible)) == 0 }

// trimmed returns a copy of the row's cells without surrounding spaces.
func (s *rows) trimmed() []string {
	cells := make([]string, len(s.cells))
	for i, cell := range s.cells {
		cells[i] = trim(string(cell))
	}
	return cells
}

package catalog

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

var (
	jsonStart      = regexp.MustCompile(`^(\[\s*([{\[\]]|$)|\{\s*(["}]|$))`)
	jsonObjects    = regexp.MustCompile(`^(\[\s*)?\{`)
	jsonProductKey = regexp.MustCompile(`(?i)(sku|prices?)"\s*:`)
	// embeddedJSON matches the start of an object on a new line, or right after a comment or a code fence.
	embeddedJSON = regexp.MustCompile("(?m)(^|\\*/|```\\w*)" + `\s*(\[\s*)?\{\s*"[^"]+"\s*:`)
	// jsonWrapper matches the start of an object whose first member is the list of products.
	jsonWrapper = regexp.MustCompile(`^\s*\{\s*"(products|items|data)"\s*:\s*\[`)
)

// isEmbeddedJSON reports whether a file that starts with head is JSON after other text, and not a table with JSON in a cell.
func (r *reader) isEmbeddedJSON(head []byte) bool {
	at := embeddedJSON.FindIndex(head)
	if at == nil {
		return false
	}

	above := findHeader(head[:at[0]], separatorsOf(head), &r.Options)
	return !above.usable(&r.Options)
}

// maxKeys limits the distinct keys of a JSON file's objects.
const maxKeys = 1 << 10

// readJSON reads a JSON array or JSON Lines of objects, whose keys are the headings. An object may omit keys, so a first
// scan collects them.
func (r *reader) readJSON(file *io.SectionReader) error {
	var keys, samples []string
	var nested string // describes the first value that may hide products
	columns := make(map[string]int)
	err := r.scanJSON(file, func(object map[string]json.RawMessage) error {
		for _, key := range newKeys(object, columns) {
			if len(keys) == maxKeys {
				return fmt.Errorf("the objects have more than %d different keys", maxKeys)
			}
			columns[key], keys = len(keys), append(keys, trim(key))
			samples = append(samples, shortened(string(jsonCell(object[key], false))))
			nested = cmp.Or(nested, describeNested(key, object[key]))
		}
		return nil
	})
	l := layoutOf(keys, &r.Options)
	l.samples = samples
	noPrice := !l.has(price) && !l.has(netPrice) && l.unmatched == "" && l.candidates(price) == nil
	if err == nil && nested != "" && noPrice {
		r.fault(none, "%s, but cartd reads only flat JSON; write an array with one object for each product or variant, each with a sku and a price",
			nested)
		return nil
	}
	if err == nil && keys != nil && r.useLayout(l, nil) {
		record := make([][]byte, len(keys))
		amounts := map[int]bool{}
		for _, c := range r.layout.prices {
			amounts[c.column], amounts[c.sale] = true, true
		}
		err = r.scanJSON(file, func(object map[string]json.RawMessage) error {
			clear(record)
			for key, value := range object {
				if i, ok := columns[key]; ok {
					record[i] = jsonCell(value, amounts[i])
				}
			}
			if len(object) == 0 {
				return nil
			}
			r.setRow(record)
			if f := r.nestedField(); f != none {
				r.fault(f, "the value is nested; write a string or a number, and give each variant its own object")
			} else {
				r.processRow()
			}
			return nil
		})
	}
	if err != nil && !errors.As(err, new(*fs.PathError)) {
		r.fault(none, "the JSON is malformed, cut off or not a list of products (%q); write an array of objects, or one object on each line",
			shortened(err.Error()))
		return nil
	}
	return err
}

// describeNested describes a member whose value is an object or a list of objects with prices or SKUs. It returns ""
// for others.
func describeNested(key string, value json.RawMessage) string {
	switch {
	case !jsonObjects.Match(value) || !jsonProductKey.Match(value):
		return ""
	case value[0] == '{':
		return fmt.Sprintf("the key %q holds an object", shortened(key))
	}
	return fmt.Sprintf("the key %q holds a list of objects", shortened(key))
}

// nestedField returns a field of the current row that holds JSON which could pass for its text, or none.
func (r *reader) nestedField() field {
	for _, f := range [...]field{sku, title} {
		text := r.cells[f]
		looksNested := strings.HasPrefix(text, "{") || strings.HasPrefix(text, "[")
		if looksNested && json.Valid([]byte(text)) {
			return f
		}
	}
	return none
}

// newKeys returns the keys of object that are not in known, sorted.
func newKeys(object map[string]json.RawMessage, known map[string]int) (keys []string) {
	for key := range object {
		if _, ok := known[key]; !ok {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}

// scanJSON calls each for every object of the file's list, with r.row set to its position. After an error, r.row is the
// position at which it occurred.
func (r *reader) scanJSON(file *io.SectionReader, each func(map[string]json.RawMessage) error) error {
	text := r.Encoding.decode(file)
	head, _ := text.Peek(headSize) // the decoder gets any error again
	opening := 0                   // tokens before the first object
	if jsonWrapper.Match(head) {
		opening = 3
	} else if bytes.HasPrefix(bytes.TrimSpace(head), []byte("[")) {
		opening = 1
	}
	limited := &boundedReader{Reader: text, left: maxRow}
	d := json.NewDecoder(limited)
	for range opening {
		if _, err := d.Token(); err != nil {
			return err
		}
	}
	object := make(map[string]json.RawMessage)
	for r.row = 1; d.More(); r.row++ {
		clear(object)
		limited.left = maxRow
		if err := d.Decode(&object); errors.As(err, new(*json.UnmarshalTypeError)) {
			return errors.New("this is not an object")
		} else if err != nil {
			return err
		}
		if err := each(object); err != nil || r.full {
			return err
		}
	}
	r.row = 0
	return closeJSON(d, opening)
}

// closeJSON reads what follows the objects, and returns an error unless the file ends properly. opening is the number
// of tokens before the objects.
func closeJSON(d *json.Decoder, opening int) error {
	for depth := min(opening, 2); ; {
		token, err := d.Token()
		switch {
		case errors.Is(err, io.EOF) && depth == 0:
			return nil
		case errors.Is(err, io.EOF):
			return io.ErrUnexpectedEOF
		case err != nil:
			return err
		case depth == 0:
			return errors.New("there is more after the list")
		case token == json.Delim('[') || token == json.Delim('{'):
			depth++
		case token == json.Delim(']') || token == json.Delim('}'):
			depth--
		}
	}
}

// jsonCell returns the text of a value. A list of strings, such as images, stands for its first one. Other lists and
// objects stay JSON, which is not valid as a price.
func jsonCell(value json.RawMessage, amount bool) []byte {
	switch c := value[0]; {
	case c == 'n', string(value) == "[]":
		return nil
	case c == '"' && !bytes.Contains(value, []byte(`\`)):
		return value[1 : len(value)-1]
	case c == '"':
		var text string
		_ = json.Unmarshal(value, &text) // the decoder has validated it
		return []byte(text)
	case c == '[' && !amount:
		var first [1]string
		if json.Unmarshal(value, &first) == nil {
			return []byte(first[0])
		}
	case amount && isDigit(rune(c)):
		// Drop binary rounding errors, as in 19.990000000000002. Six or more decimals cannot be mistaken for thousands.
		if x, err := strconv.ParseFloat(string(value), 64); err == nil && x < 1e12 && bytes.ContainsAny(value, ".eE") {
			return strconv.AppendFloat(nil, x, 'f', 6, 64)
		}
	}
	return value
}

// boundedReader fails once it has read more than left bytes, to limit the size of a value that a decoder buffers.
type boundedReader struct {
	io.Reader
	left int
}

func (b *boundedReader) Read(p []byte) (int, error) {
	if b.left <= 0 {
		return 0, fmt.Errorf("a value has more than %d MiB", maxRow>>20)
	}
	n, err := b.Reader.Read(p[:min(len(p), b.left)])
	b.left -= n
	return n, err
}

package xlsx

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/xuri/excelize/v2"
)

// Decoding takes time and memory for each tag and attribute, however few bytes it has. These limits therefore count
// markup: start tags, end tags and attributes. They do not depend on the machine, so all nodes accept the same files.
const (
	maxMarkup       = 30_000_000 // in all parts; 500,000 products with five columns need about 25 million
	formattedMarkup = 30         // the cost of formatting one cell, as markup

	maxDepth      = 64
	maxAttributes = 256
	maxStrings    = 2_000_000
	maxRowText    = 64 << 20 // bytes that one row could get from shared strings
)

// partKind holds the limits of a kind of part.
type partKind struct {
	markup     int    // in the whole part
	item       string // the element of which the part is a list, if any
	itemMarkup int    // in one such element
}

var (
	smallPart   = partKind{markup: 1_000_000}
	stringsPart = partKind{10_000_000, "si", 4096}
	sheetPart   = partKind{maxMarkup, "row", 200_000}
)

// budget tracks what reading one workbook has cost.
type budget struct {
	limit       int64 // of bytes
	bytes, text int64
	markup      int

	formatted     []bool // whether each cell style has a number format
	longestString int    // an upper bound, in bytes
	rows          int    // the number of the latest part's last item
}

var errTooLarge = errors.New("the workbook has too many cells, or too much text or formatting")

func (b *budget) spendBytes(n uint64) error {
	if n > uint64(b.limit-b.bytes) {
		return fmt.Errorf("the workbook is larger than %d MiB after decompression", b.limit>>20)
	}
	b.bytes += int64(n)
	return nil
}

// spendText accounts for a row. Shared strings and gaps between cells can make it much larger than its XML.
func (b *budget) spendText(cells []string) error {
	for _, cell := range cells {
		b.text += int64(len(cell)) + 1 + int64(strings.Count(cell, `"`))
	}
	if b.text > b.limit/2 {
		return fmt.Errorf("the workbook's cells have more than %d MiB of text, counting a byte for each empty one", b.limit/2>>20)
	}
	return nil
}

// spendMarkup accounts for a part's markup without allocating. It only finds the tags; the decoder checks their syntax.
func (b *budget) spendMarkup(part []byte, kind partKind) error {
	var depth, itemDepth, itemStart, itemMarkup, values int
	start := b.markup
	b.rows = 0
	for rest := part; ; {
		var t tag
		if rest = t.scan(rest); rest == nil {
			if t.err == nil && depth != 0 {
				t.fail()
			}
			return t.err
		}
		before := b.markup
		b.markup += 1 + t.attributes
		if !t.closes || t.empty {
			depth++
			switch name := string(t.name); {
			case name == kind.item:
				if err := b.startItem(&t, kind, itemDepth > 0); err != nil {
					return err
				}
				itemDepth, itemStart, itemMarkup, values = depth, len(rest), before, 0
			case kind == sheetPart && name == "c" && itemDepth == 0:
				return damaged(errors.New("a cell is outside a row"))
			case kind == sheetPart && name == "c" && b.isFormatted(t.style):
				b.markup += formattedMarkup
			case name == "v":
				values++
			}
		}
		if t.empty {
			b.markup++
		}
		if depth > maxDepth || t.attributes > maxAttributes || b.markup > maxMarkup || b.markup-start > kind.markup ||
			itemDepth > 0 && (b.markup-itemMarkup > kind.itemMarkup || values*b.longestString > maxRowText) {
			return errTooLarge
		}
		if t.closes {
			if depth == itemDepth {
				if itemDepth = 0; kind == stringsPart {
					b.longestString = max(b.longestString, itemStart-len(rest))
				}
			}
			depth--
		}
	}
}

// startItem counts a row or a shared string. The library would merge rows that are nested or out of order.
func (b *budget) startItem(t *tag, kind partKind, nested bool) error {
	number := b.rows + 1
	if t.reference != nil && kind == sheetPart {
		number, _ = strconv.Atoi(string(t.reference))
	}
	switch {
	case nested || number <= b.rows:
		return damaged(errors.New("its rows or strings are out of order"))
	case number > maxStrings || kind == sheetPart && number > excelize.TotalRows:
		return errTooLarge
	}
	b.markup += (number - b.rows - 1) / 4 // skipped rows cost a little too
	b.rows = number
	return nil
}

func (b *budget) isFormatted(style []byte) bool {
	if style == nil {
		return false
	}
	i, err := strconv.Atoi(string(style))
	return err != nil || i > 0 && i < len(b.formatted) && b.formatted[i]
}

package sqlite

import (
	"bytes"
	"database/sql"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
)

// Slack is the bytes of the database that belong to no row. secure_delete zeroes a row where it is deleted, but not the
// copies that it left when pages were balanced, nor what was deleted without that setting. VACUUM would, but it needs room
// for the database twice more and cannot be done in steps. So the pages are read here, by https://sqlite.org/fileformat.html,
// and written by SQLite, in its transactions. A page that is not as it should be is left alone.

const (
	selectPage = "SELECT data FROM sqlite_dbpage WHERE pgno = ?"
	updatePage = "UPDATE sqlite_dbpage SET data = ? WHERE pgno = ?"
)

// The kinds of pages of b-trees, by their first byte.
const (
	indexInterior = 2
	tableInterior = 5
	indexLeaf     = 10
	tableLeaf     = 13
)

const (
	linkSize     = 4 // bytes of the number of a page
	overflowRoom = pageSize - linkSize
	// So much of a row that overflows stays in its leaf.
	maxLocal = pageSize - 35
	minLocal = (pageSize-12)*32/255 - 23
)

// page is one of the database, of pageSize bytes.
type page []byte

func (p page) uint16(at int) int    { return int(binary.BigEndian.Uint16(p[at:])) }
func (p page) uint32(at int) uint32 { return binary.BigEndian.Uint32(p[at:]) }

// span is a part of a page.
type span struct{ from, to int }

// layout returns where the cells of a page of a b-tree begin, and the slack between them. Of other pages it returns nothing.
func (p page) layout() (cells []int, slack []span) {
	var pointers int
	switch p[0] {
	case indexLeaf, tableLeaf:
		pointers = 8
	case indexInterior, tableInterior:
		pointers = 12
	default:
		return nil, nil
	}
	gap := span{pointers + 2*p.uint16(3), p.uint16(5)}
	if gap.from > gap.to || gap.to > pageSize {
		return nil, nil
	}
	slack = []span{gap}
	for block, end := p.uint16(1), gap.to; block != 0; block = p.uint16(block) { // a free block begins with the next, and its size
		if block < end || block+4 > pageSize {
			return nil, nil
		}
		if end = block + p.uint16(block+2); end < block+4 || end > pageSize {
			return nil, nil
		}
		slack = append(slack, span{block + 4, end})
	}
	for at := pointers; at < gap.from; at += 2 {
		cell := p.uint16(at)
		if cell < gap.to || cell >= pageSize || slices.ContainsFunc(slack, func(s span) bool { return s.from <= cell && cell < s.to }) {
			return nil, nil
		}
		cells = append(cells, cell)
	}
	return cells, slack
}

// varint returns a number in SQLite's encoding, and where it ends.
func (p page) varint(at int) (n uint64, end int) {
	for i, b := range p[at:] {
		if i == 8 {
			return n<<8 | uint64(b), at + i + 1
		}
		if n = n<<7 | uint64(b&0x7f); b < 0x80 {
			return n, at + i + 1
		}
	}
	return 0, len(p)
}

// overflow returns the first overflow page of a cell in a leaf of a table, and the bytes in all of them, if the last one
// has slack. Else there are no bytes: SQLite fills them where the rest then fits into the leaf.
func (p page) overflow(cell int) (first uint32, size uint64) {
	size, at := p.varint(cell)
	_, at = p.varint(at) // the rowid
	if size <= maxLocal || minLocal+(size-minLocal)%overflowRoom <= maxLocal || at+minLocal+linkSize > pageSize {
		return 0, 0
	}
	return p.uint32(at + minLocal), size - minLocal
}

// survey finds slack that is not zero. It is good until somebody changes a row.
type survey struct {
	reader *sql.Stmt
	pages  uint32
	free   map[uint32]int  // the pages of the freelist, with where their slack begins
	zeroed map[uint32]page // as they are to be written
}

var (
	errFormat   = errors.New("page_size, auto_vacuum or the reserved bytes of the database were changed")
	errFreelist = errors.New("the freelist of the database is damaged")
)

func newSurvey(reader *sql.Stmt) (*survey, error) {
	v := &survey{reader: reader, free: make(map[uint32]int), zeroed: make(map[uint32]page)}
	header, err := v.read(1)
	if err != nil {
		return nil, err
	}
	if reserved, autoVacuum := header[20], header.uint32(52); reserved != 0 || autoVacuum != 0 {
		return nil, errFormat
	}
	v.pages = header.uint32(28)
	return v, v.readFreelist(header.uint32(32), header.uint32(36))
}

// readFreelist reads a chain of trunks: each has the next one, a count, and so many leaves.
func (v *survey) readFreelist(trunk, pages uint32) error {
	for trunk != 0 {
		p, err := v.read(trunk)
		if err != nil {
			return err
		}
		if _, again := v.free[trunk]; again || p.uint32(linkSize) > pageSize/linkSize-2 {
			return errFreelist
		}
		end := (2 + int(p.uint32(linkSize))) * linkSize
		v.free[trunk] = end
		for at := 2 * linkSize; at < end; at += linkSize {
			v.free[p.uint32(at)] = 0
		}
		trunk = p.uint32(0)
	}
	if len(v.free) != int(pages) {
		return errFreelist
	}
	return nil
}

func (v *survey) read(number uint32) (page, error) {
	var p []byte
	if err := v.reader.QueryRow(number).Scan(&p); err != nil {
		return nil, fmt.Errorf("read page %d: %w", number, err)
	}
	if len(p) != pageSize {
		return nil, errFormat
	}
	return p, nil
}

// visit looks at a page other than the first, and at the overflow of its rows.
func (v *survey) visit(number uint32) error {
	p, err := v.read(number)
	if err != nil {
		return err
	}
	if from, free := v.free[number]; free {
		v.zero(number, p, span{from, pageSize})
		return nil
	}
	// Overflow begins with the number of a page. No leaf of a table looks so in less than 832 GiB.
	if p.uint32(0) <= v.pages {
		return nil
	}
	cells, slack := p.layout()
	v.zero(number, p, slack...)
	if p[0] != tableLeaf {
		return nil
	}
	for _, cell := range cells {
		if err := v.visitOverflow(p.overflow(cell)); err != nil {
			return err
		}
	}
	return nil
}

// visitOverflow looks at the end of a chain of pages that has so many bytes.
func (v *survey) visitOverflow(number uint32, size uint64) error {
	for ; 1 < number && number <= v.pages && size/overflowRoom < uint64(v.pages); size -= overflowRoom {
		p, err := v.read(number)
		if err != nil {
			return err
		}
		next := p.uint32(0)
		if size <= overflowRoom {
			if next == 0 {
				v.zero(number, p, span{linkSize + int(size), pageSize})
			}
			break
		}
		number = next
	}
	return nil
}

func (v *survey) zero(number uint32, p page, slack ...span) {
	for _, s := range slack {
		if part := p[s.from:s.to]; !bytes.Equal(part, zeros[:len(part)]) {
			clear(part)
			v.zeroed[number] = p
		}
	}
}

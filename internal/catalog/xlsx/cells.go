package xlsx

import (
	"errors"
	"strconv"
	"strings"

	"github.com/xuri/excelize/v2"
)

// cells completes the library's rows, which have neither types nor styles. It locates the cells of a sheet that hold a
// formatted number or a shared string.
type cells struct {
	styles   []format
	strings  sharedStrings
	date1904 bool

	pending []pendingCell // in the order of their rows
	column  int           // of the latest cell, counted from 1
}

type pendingCell struct {
	row    int32
	column int16
	format format
}

// note examines the next cell of a row. It retypes a shared string as a number, so that the library returns its index.
func (c *cells) note(cell *tag, row int) error {
	previous := c.column
	c.column++
	if cell.reference != nil {
		c.column, _ = excelize.ColumnNameToNumber(strings.Trim(string(cell.reference), "$0123456789"))
	}
	if c.column <= previous || c.column > excelize.MaxColumns { // the library would shift such a cell
		return damaged(errors.New("a cell is out of order or out of range"))
	}
	f := noFormat
	switch string(cell.cellType) {
	case "s":
		f, cell.cellType[0] = sharedString, 'n'
	case "", "n", "d":
		if cell.style == nil {
			break
		}
		if i, _ := strconv.Atoi(string(cell.style)); 0 <= i && i < len(c.styles) {
			f = c.styles[i]
		}
	}
	if f != noFormat {
		c.pending = append(c.pending, pendingCell{int32(row), int16(c.column), f})
	}
	return nil
}

// complete replaces the stored values of the next row with their text.
func (c *cells) complete(row int, values []string) (err error) {
	for ; err == nil && len(c.pending) > 0 && int(c.pending[0].row) <= row; c.pending = c.pending[1:] {
		switch p, i := c.pending[0], int(c.pending[0].column)-1; {
		case i >= len(values):
		case p.format == sharedString:
			values[i], err = c.strings.lookUp(values[i])
		default:
			values[i] = p.format.apply(values[i], c.date1904)
		}
	}
	return err
}

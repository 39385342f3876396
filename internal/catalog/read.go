package catalog

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"os"
	"time"

	"cartd/cart/rules"
	"cartd/internal/base/textfile"
)

// Bounds of a file. While it is read, the catalogue before it is still in memory.
const (
	MaxBytes  = 256 << 20
	MaxPrices = 500_000

	maxRow   = 16 << 20 // bytes; descriptions may have pictures in them
	headSize = 64 << 10 // bytes in which the header is looked for
)

// Options say how a file is meant.
type Options struct {
	// MinorUnits is for a file of --catalog. Its prices are whole numbers of minor units, SKUs and titles keep their
	// spelling, and what is unlikely to be meant, but can be sold, is a warning and no fault.
	MinorUnits bool
	Currency   string    // of prices that name none; or empty
	Now        time.Time // at which the samples are shown
}

// ReadFile reads the file of a name, which may be a pipe, as [Read] does.
func ReadFile(name string, o Options) (*Report, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close() //nolint:errcheck // it was only read
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	if info.Mode().IsRegular() {
		return Read(name, f, info.Size(), o)
	}
	all, err := io.ReadAll(io.LimitReader(f, MaxBytes+1))
	if err != nil {
		return nil, err
	}
	return Read(name, bytes.NewReader(all), int64(len(all)), o)
}

// Read reads a file of size bytes. Its errors are those of reading: what is wrong in the file, the report has.
func Read(name string, file io.ReaderAt, size int64, o Options) (*Report, error) {
	known := &crossRowState{parents: make(map[string]parent), missed: make(map[string]bool)}
	pass := func(counting bool) (*reader, error) {
		known.revised = false
		r := &reader{Options: o, crossRowState: known, report: newReport(name), catalog: new(rules.Catalogue), counting: counting}
		return r, r.read(io.NewSectionReader(file, 0, size))
	}
	// Counting is several times as fast as reading, so a file that may have too many prices is counted first.
	var lines lineCounter
	if size > MaxPrices && size <= MaxBytes {
		if _, err := io.Copy(&lines, io.NewSectionReader(file, 0, size)); err != nil {
			return nil, err
		}
	}
	r, err := pass(lines > MaxPrices+1)
	if err == nil && r.counting && (!r.full || known.revised || len(known.missed) > 0) {
		r, err = pass(false)
	}
	if err == nil && known.revised {
		r, err = pass(false)
	}
	if err != nil {
		return nil, err
	}
	r.finish()
	return r.report, nil
}

type lineCounter int

func (n *lineCounter) Write(b []byte) (int, error) {
	*n += lineCounter(bytes.Count(b, []byte("\n")))
	return len(b), nil
}

// hindsight is what rows tell about other rows. A second reading has all of it from the start.
type crossRowState struct {
	separators [fields]separators // the decimal signs that a column has shown
	relied     bool               // a price was read, or refused, by them
	parents    map[string]parent  // by what their variants call them
	missed     map[string]bool    // parents that were asked for before their rows
	revised    bool               // a row has changed what an earlier one was read by
}

// reader is one reading of a file.
type reader struct {
	Options
	*crossRowState
	report  *Report
	catalog *rules.Catalogue
	layout  layout

	row, line int            // where the present row is; 0: at none
	cells     [fields]string // of that row, as they are written
	highest   rules.Money    // of the prices in currencies with a minor unit
	counting  bool           // prices are only counted
	prices    int            // so far, good or not
	full      bool           // there are more than MaxPrices
}

func (r *reader) read(file *io.SectionReader) error {
	if file.Size() > MaxBytes {
		r.fault(none, "the file is larger than %d MiB; export fewer columns, and leave out descriptions in particular", MaxBytes>>20)
		return nil
	}
	var magic [4]byte
	if _, err := file.ReadAt(magic[:], 0); err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	switch m := string(magic[:]); {
	case m == "PK\x03\x04" || m == "\xd0\xcf\x11\xe0":
		r.fault(none, `the file is a workbook (.xlsx, .xls, .ods) or a ZIP archive, not text; open it and save the sheet as "CSV UTF-8"`)
		return nil
	case m[:2] == "\x1f\x8b":
		r.fault(none, "the file is compressed; unpack it with gunzip")
		return nil
	}
	decoded, encoding, err := textfile.NewReader(file)
	if err != nil {
		return err
	}
	r.report.Encoding = string(encoding)
	text := bufio.NewReaderSize(decoded, headSize)
	head, err := text.Peek(headSize)
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	switch start := bytes.TrimSpace(head); {
	case len(start) == 0:
		r.fault(none, "the file is empty; export or upload it again")
		return nil
	case start[0] == '<':
		r.counting = false // its time goes into the XML
		return r.readFeed(text)
	}
	return r.readTable(text, head)
}

// finish judges the file as a whole.
func (r *reader) finish() {
	const cheap = 500 // minor units
	rep := r.report
	r.row, r.line = 0, 0
	rep.Format, rep.Products, rep.Prices = string(r.layout.system), r.catalog.Products(), r.catalog.Len()
	if rep.Prices == 0 && len(rep.Faults) == 0 {
		r.suspect(none, "the file has no products for sale; export active products, each with a SKU and a price")
	}
	if m := r.highest; r.MinorUnits && m.Amount > 0 && m.Amount <= cheap {
		r.warn(none, "the prices look like whole currency units, but are read as minor units: the highest, %d, means %s; if you meant %d %s, "+
			"load the file with --products", m.Amount, formatMoney(m), m.Amount, m.Currency)
	}
	if len(rep.Faults) == 0 {
		rep.Catalogue = r.catalog
	}
}

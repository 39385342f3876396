package catalog

import (
	"bytes"
	"errors"
	"io"
	"os"
	"time"

	"cartd/cart/rules"
	"cartd/internal/catalog/xlsx"
)

// Limits on a products file. The previous catalog stays in memory while a new one is read.
const (
	MaxBytes  = 256 << 20
	MaxPrices = 500_000

	maxRow   = 16 << 20 // bytes; descriptions may contain embedded images
	headSize = 64 << 10 // bytes at the start of the file that are searched for the header
)

// Options controls how a file is interpreted.
type Options struct {
	// MinorUnits selects the rules of --catalog. Prices are whole numbers of minor units, SKUs and titles keep their
	// spelling, and suspicious but usable values cause warnings instead of faults.
	MinorUnits bool
	Stock      bool           // read the columns for stock, availability and quantity rules
	Currency   string         // optional default for prices without a currency
	Columns    Mapping        // overrides the meaning of headings
	Encoding   Encoding       // of a text file without a byte order mark
	Zone       *time.Location // of sale dates without an offset; nil means UTC, unless the system has localDates
	DeriveSKU  bool           // give a product without a SKU one that is derived from its handle or id
	ZeroIsFree bool           // a regular price of 0 is a price, not a missing one
	Now        time.Time      // for sample prices, and to tell which sales are over

	dialect dialect
}

// ReadFile is like [Read] for the named file, which may be a pipe.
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

// Read reads a products file of size bytes. It returns an error only if reading fails. Problems with the content are in
// the report.
func Read(name string, file io.ReaderAt, size int64, o Options) (*Report, error) {
	known := &crossRowState{
		parents: make(map[string]*parent), missed: make(map[string]bool), withheldSKUs: make(map[string]*cause),
		followers: make(map[string]followers), shared: make(map[offerKey]*sharedSKU), overrides: make(map[string]override),
		laterStocks: make(map[string]*int64),
	}
	pass := func(counting bool) (*reader, error) {
		known.revised = false
		r := &reader{
			Options: o, crossRowState: known, report: newReport(name), catalog: new(rules.Catalogue), counting: counting,
			salesLimits: make(map[string]firstLimit), listedWarnings: make(map[warningKind]int),
			doubtfulSKUs: make(map[string]*cause), sharedStocks: make(map[int]*rules.SharedStock), contents: o.dialect.contents,
		}
		err := r.read(io.NewSectionReader(file, 0, size))
		if r.dialect == o.dialect { // otherwise the pass has ended early
			r.identifyByTypes()
			r.withholdOtherRows()
		}
		return r, err
	}
	// Counting prices is several times faster than parsing them, so count first if the file may have too many.
	var lines lineCounter
	if size > MaxPrices && size <= MaxBytes {
		if _, err := io.Copy(&lines, io.NewSectionReader(file, 0, size)); err != nil {
			return nil, err
		}
	}
	parse := func() (*reader, error) { return pass(false) }
	r, err := pass(lines > MaxPrices+1)
	countSuffices := r.full && !known.revised && len(known.missed) == 0
	if err == nil && r.dialect == o.dialect && r.counting && !countSuffices {
		r, err = parse()
	}
	for err == nil && r.dialect == o.dialect && known.revised { // this ends, because each revision adds a fact and none is removed
		r, err = parse()
	}
	if err != nil {
		return nil, err
	}
	if r.dialect != o.dialect { // this ends, because each change adds a fact and none is removed
		return Read(name, file, size, r.Options)
	}
	r.finish()
	return r.report, nil
}

type lineCounter int

func (n *lineCounter) Write(b []byte) (int, error) {
	*n += lineCounter(bytes.Count(b, []byte("\n")))
	return len(b), nil
}

// crossRowState holds information from some rows that affects the interpretation of others. A second pass starts with
// all of it.
type crossRowState struct {
	separators    [fields]separators   // the decimal separators seen in each column
	assumed       separators           // those that only a price's currency has implied, as in ¥1,200
	relied        bool                 // an ambiguous number was parsed or rejected based on separators
	countRelied   bool                 // the same for a count, which also depends on assumed
	dateOrders    dateOrders           // the orders of day and month that dates have shown
	createdOrders dateOrders           // the same for creation dates, which count only if dateOrders is empty
	undated       bool                 // an ambiguous date was parsed or rejected based on dateOrders
	followers     map[string]followers // keyed like parents
	shared        map[offerKey]*sharedSKU
	overrides     map[string]override // by canonical SKU
	sheet         *xlsx.Sheet         // the workbook's sheet with the products, once it is converted
	parents       map[string]*parent  // keyed by the name by which variants refer to them
	missed        map[string]bool     // parents that were referenced before their own rows
	laterStocks   map[string]*int64   // by canonical SKU, the stock of a row that follows one with a looser limit
	withheldSKUs  map[string]*cause   // by canonical SKU, for those with a doubtful cell in one of several rows
	decodable     bool                // the file has no invalid bytes
	revised       bool                // a row changed the interpretation of an earlier one, so another pass is needed
}

// reader holds the state of one pass over a file.
type reader struct {
	Options
	*crossRowState
	report  *Report
	catalog *rules.Catalogue
	layout  layout

	csvHeader *header // nil unless the file is delimited text

	row, line int            // position of the current row; 0 if there is none
	record    [][]byte       // the current row's cells, in column order
	cells     [fields]string // the current row's untrimmed values
	cutOff    bool           // the file seems to end within the price in the current row's last cell
	item      item           // the current row's product
	unit      string         // the currency code or symbol in the heading of the current price
	group     string         // the name of the latest product, to which following rows may belong
	notes     []Message
	tallies   []tally

	listedWarnings map[warningKind]int

	visibilityColumns []int // nil until the first row; see unlisted

	skipped     []Message // about products that are not sold because of a mistake
	moreSkipped int

	salesLimits     map[string]firstLimit // by canonical SKU
	withdrawnLimits rules.Catalogue       // has no prices
	sheetNotes      xlsx.Notes            // about the current row of a workbook
	typeColumns     []typeColumn
	withdrawals     [fields]withdrawal
	suspects        []suspect // the ignored columns that have been empty so far

	contents [fields]contents // of each column, as far as they are known
	noted    [fields][]string // the first cells that were added to contents

	doubtfulSKUs map[string]*cause          // by canonical SKU, the rows that this pass has withheld
	sharedStocks map[int]*rules.SharedStock // by item.stockRow

	lastSources   [4]string // from which readCurrency determined lastCurrency
	lastCurrency  string
	packWarning   string      // see isPackSize; empty until a row needs it
	highest       rules.Money // highest price in a currency that has a minor unit
	counting      bool        // this pass only counts prices
	prices        int         // prices seen so far, valid or not
	hasVariations bool        // a row is a variation of a WooCommerce product
	offered       int         // products so far with a price that is sold; a SKU counts once for each row
	askedForZone  bool        // a fault says that the file needs a time zone
	underived     bool        // a product has no SKU, but one could be derived
	full          bool        // the file has more than MaxPrices prices
}

// setRow makes record the current row. It is used until the next call.
func (r *reader) setRow(record [][]byte) {
	r.record = record
	for _, f := range r.layout.system.inherits { // these are set even if the file has no such column
		r.cells[f] = ""
	}
	for _, f := range r.layout.bound {
		// Avoid an allocation, since many cells repeat the previous row's value.
		if cell := r.column(r.layout.columns[f]); r.cells[f] != string(cell) {
			r.cells[f] = string(cell)
		}
	}
}

// column returns a cell of the current row, which is empty if the row ends before it.
func (r *reader) column(i int) []byte {
	if i >= len(r.record) {
		return nil
	}
	return r.record[i]
}

func (r *reader) read(file *io.SectionReader) error {
	if file.Size() > MaxBytes {
		r.fault(none, "the file is larger than %d MiB; export fewer columns, and leave out descriptions in particular", MaxBytes>>20)
		return nil
	}
	saved := make([]byte, 256) // enough for an XML declaration
	if _, err := file.ReadAt(saved, 0); err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	switch m := string(saved[:4]); {
	case m == "PK\x03\x04":
		r.report.FileType, r.counting = "XLSX", false
		return r.readWorkbook(file)
	case m == "\xd0\xcf\x11\xe0":
		r.fault(none, `the file is an .xls workbook or has a password; open it and save it as .xlsx without a password, or as "CSV UTF-8"`)
		return nil
	case m[:2] == "\x1f\x8b":
		r.fault(none, "the file is compressed; unpack it with gunzip")
		return nil
	}
	if !r.useDeclaredEncoding(saved) {
		return nil
	}
	r.report.Encoding = r.Encoding.describe(string(saved))
	if ok, err := r.checkEncoding(file); !ok {
		return err
	}

	text := r.Encoding.decode(file)
	head, err := text.Peek(headSize)
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	switch start := bytes.TrimSpace(head); {
	case len(start) == 0:
		r.fault(none, "the file is empty; export or upload it again")
		return nil
	case start[0] == '<' && bytes.Contains(head, []byte(`xmlns:wp="http://wordpress.org/export/`)):
		r.fault(none, "the file is a WordPress export, not a product feed; use Export on WooCommerce's Products page, which writes CSV")
		return nil
	case jsonStart.Match(start):
		r.report.FileType, r.counting = "JSON", false
		return r.readJSON(file)
	case start[0] == '<':
		r.report.FileType, r.counting = "XML", false // XML parsing dominates the time, so a counting pass would save nothing
		return r.readFeed(text)
	}

	if r.isEmbeddedJSON(head) {
		r.fault(none, "the file looks like JSON, but has other text before its first [ or {; remove any comment or code fence around the JSON")
		return nil
	}
	r.report.FileType = "CSV"
	return r.readTable(text, findHeader(head, separatorsOf(head), &r.Options))
}

// finish runs the checks on the file as a whole and completes the report.
func (r *reader) finish() {
	const cheap = 500 // minor units
	rep := r.report
	r.row, r.line = 0, 0
	rep.Products, rep.Prices = r.catalog.Products(), r.catalog.Len()
	r.applySalesLimits()
	rep.Limited = len(r.salesLimits)
	if s := r.layout.system; s != nil {
		rep.Format = s.name
	}
	if r.Columns.sheet != "" && rep.FileType != "XLSX" {
		r.note("the file is not a workbook, so the sheet in --products-columns is ignored")
	}
	r.rejectUnknownWords()
	r.collectSkipped()
	if rep.Prices == 0 && len(rep.Faults) == 0 {
		or := ""
		if r.underived {
			or = orDerive
		}
		r.suspect(none, "the file has no products for sale; %s, each with a SKU and a price%s", r.explainWithdrawals(), or)
	}
	hasVariable := len(r.parents) > 0 && r.layout.system.grouping == byReference
	if hasVariable && !r.hasVariations {
		r.note("the column %q marks products as variable, but the file has no variations, so they are not sold; export the variations too",
			shortened(r.layout.headings[kind]))
	}
	if m := r.highest; r.MinorUnits && m.Amount > 0 && m.Amount <= cheap {
		r.warn(none, "the prices look like whole currency units, but are read as minor units: the highest, %d, means %s; if you meant %d %s, "+
			"load the file with --products", m.Amount, FormatMoney(m), m.Amount, m.Currency)
	}
	r.collectWarnings()
	if len(rep.Faults) == 0 {
		rep.Catalogue = r.catalog
	}
}

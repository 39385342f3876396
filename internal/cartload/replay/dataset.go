package replay

import (
	"bufio"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"cartd/cart/rules"
	"cartd/internal/base/textfile"
)

// invoice is what a file says about one cart: the rows of one invoice number, in the file's order.
type invoice struct {
	file    string // base name
	number  string
	country string // of its first row
	rows    []row
}

// row is one command: an add where quantity is above zero, else a decrement.
type row struct {
	line     int // of the file, from 1
	sku      string
	title    string // as it stands in the file; empty where there is none
	quantity int64  // units; not 0, at most maxQuantity either way
	price    int64  // of one unit, in pence
}

// Bounds of what cartd takes as one command.
const (
	maxQuantity = 9_999
	maxPrice    = 100_000_000_000 // minor units
	maxSKU      = 128             // bytes
)

// skip is why a row is left out that is well formed: a shop's books have entries that no cart can hold.
type skip string

const (
	skipAdjustment    skip = "adjustment"
	skipNegativePrice skip = "negative price"
	skipTinyPrice     skip = "price below a penny"
	skipNoQuantity    skip = "no units"
	skipLargeQuantity skip = "too many units"
)

func (s skip) Error() string { return string(s) }

// skips counts the rows that were left out, by reason.
type skips map[string]int64

// openInvoices reads the invoices of a file in the format online-retail. The error, if there is
// one, comes last and names the file.
func openInvoices(path string, skipped skips) iter.Seq2[invoice, error] {
	return func(yield func(invoice, error) bool) {
		f, err := os.Open(path)
		if err != nil {
			yield(invoice{}, err)
			return
		}
		defer func() { _ = f.Close() }() // it was only read
		for inv, err := range readInvoices(f, filepath.Base(path), skipped) {
			if !yield(inv, err) {
				return
			}
		}
	}
}

// readInvoices reads the invoices of r, one at a time. All rows of an invoice stand together; a
// number that comes back later would be a cart that is half replayed, so it is an error. The error,
// if there is one, comes last; it names the file and the line.
func readInvoices(r io.Reader, file string, skipped skips) iter.Seq2[invoice, error] {
	return func(yield func(invoice, error) bool) {
		fail := func(line int, err error) { yield(invoice{}, fmt.Errorf("%s:%d: %w", file, line, err)) }

		text, _, err := textfile.NewReader(r)
		if err != nil {
			fail(1, err)
			return
		}
		lines := bufio.NewReader(text)
		cols, above, err := readHeader(lines)
		if err != nil {
			fail(above, err)
			return
		}
		in := cols.reader(lines)
		in.ReuseRecord = true
		in.FieldsPerRecord = -1 // checked below, in words

		seen := map[string]bool{}
		current := invoice{file: file}
		for {
			record, err := in.Read()
			if errors.Is(err, io.EOF) {
				break
			}
			if err != nil {
				yield(invoice{}, csvError(file, above, err))
				return
			}
			if !slices.ContainsFunc(record, func(cell string) bool { return rules.Trim(cell) != "" }) {
				continue
			}
			line, _ := in.FieldPos(0)
			line += above
			number, row, err := cols.parseRow(record)
			if why, ok := errors.AsType[skip](err); ok {
				skipped[string(why)]++
				continue
			}
			if err != nil {
				fail(line, err)
				return
			}
			row.line = line
			if number != current.number {
				if seen[number] {
					fail(line, fmt.Errorf("invoice %s appears again after another invoice: its rows must be consecutive", number))
					return
				}
				seen[number] = true
				if current.rows != nil && !yield(current, nil) {
					return
				}
				current = invoice{file: file, number: number, country: rules.Trim(record[cols.country])}
			}
			current.rows = append(current.rows, row)
		}
		if current.rows != nil {
			yield(current, nil)
		}
	}
}

// csvError puts an error of encoding/csv into the form of the others. It has not seen the lines above the rows.
func csvError(file string, above int, err error) error {
	var parse *csv.ParseError
	if errors.As(err, &parse) {
		return fmt.Errorf("%s:%d: %w", file, above+parse.Line, parse.Err)
	}
	return fmt.Errorf("%s: %w", file, err)
}

var (
	adjustment   = regexp.MustCompile(`^A\d+$`)                  // an invoice, with the StockCode B: bad debt
	rounded      = regexp.MustCompile(`^\d([.,]\d+)?E\+\d+$`)    // what a spreadsheet leaves of a long code
	zeroDecimals = regexp.MustCompile(`[.,]00?$`)                // three might be thousands
	ambiguous    = regexp.MustCompile(`^[1-9]\d{0,2}[.,]\d{3}$`) // decimals, or thousands
	belowPenny   = regexp.MustCompile(`^0\.00+[1-9]\d*$`)
)

// parseRow reads a row, and the number of its invoice. The error may be a [skip].
func (c columns) parseRow(record []string) (number string, r row, err error) {
	if len(record) != c.count {
		return "", row{}, fmt.Errorf("%d columns, want %d as in the header", len(record), c.count)
	}
	number, r.sku, r.title = rules.Trim(record[c.number]), rules.CanonicalSKU(record[c.sku]), record[c.title]
	switch {
	case number == "":
		return "", row{}, errors.New("InvoiceNo is empty")
	case r.sku == "":
		return "", row{}, errors.New("StockCode is empty")
	case len(r.sku) > maxSKU:
		return "", row{}, fmt.Errorf("StockCode has %d bytes, at most %d are allowed", len(r.sku), maxSKU)
	case !utf8.ValidString(number) || !utf8.ValidString(r.sku) || !utf8.ValidString(r.title):
		return "", row{}, errors.New("not UTF-8, unlike the rest of the file") // JSON would replace it, and the title not compare equal
	case rounded.MatchString(number) || rounded.MatchString(r.sku):
		return "", row{}, fmt.Errorf("a spreadsheet has rounded InvoiceNo %q or StockCode %q: export the column as text", number, r.sku)
	case r.sku == "B" && adjustment.MatchString(number):
		return "", row{}, skipAdjustment
	}
	if r.quantity, err = parseQuantity(record[c.quantity]); err != nil {
		return "", row{}, err
	}
	if r.price, err = c.parsePrice(record[c.price]); err != nil {
		return "", row{}, err
	}
	return number, r, nil
}

func parseQuantity(cell string) (int64, error) {
	quantity, err := strconv.ParseInt(zeroDecimals.ReplaceAllString(rules.Trim(cell), ""), 10, 64)
	switch {
	case err != nil:
		return 0, fmt.Errorf("quantity %q is not a whole number: write it as 1200 or -3", cell)
	case quantity == 0:
		return 0, skipNoQuantity
	case quantity < -maxQuantity || quantity > maxQuantity:
		return 0, skipLargeQuantity
	}
	return quantity, nil
}

// parsePrice reads pounds with a decimal point or comma, and returns pence. Only where commas separate the columns is
// a point sure to be the decimal sign.
func (c columns) parsePrice(cell string) (int64, error) {
	text, negative := strings.CutPrefix(rules.Trim(cell), "-")
	text = rules.Trim(strings.Trim(text, "£"))
	if ambiguous.MatchString(text) && (c.separator != ',' || strings.Contains(text, ",")) {
		return 0, fmt.Errorf("unit price %q is ambiguous (three decimals or thousands): write it as 1.25 or 1250.00", cell)
	}
	if !strings.Contains(text, ".") && strings.Count(text, ",") == 1 {
		text = strings.Replace(text, ",", ".", 1)
	}
	pence, err := parsePence(text)
	switch {
	case belowPenny.MatchString(text):
		return 0, skipTinyPrice
	case err != nil:
		return 0, fmt.Errorf("unit price %w: write pounds as 1250.00", err)
	case negative && pence > 0:
		return 0, skipNegativePrice
	}
	return pence, nil
}

// parsePence reads an amount in pounds, as in "2.5" or "607.49", without going through a float.
// Decimals beyond the second must be zero.
func parsePence(text string) (int64, error) {
	pounds, fraction, point := strings.Cut(text, ".")
	if !digits(pounds) || point && !digits(fraction) {
		return 0, fmt.Errorf("%q is not an amount", text)
	}
	if len(fraction) > 2 {
		if strings.Trim(fraction[2:], "0") != "" {
			return 0, fmt.Errorf("%q has a fraction of a penny", text)
		}
		fraction = fraction[:2]
	}
	pence, err := strconv.ParseInt(pounds+(fraction + "00")[:2], 10, 64)
	if err != nil || pence > maxPrice {
		return 0, fmt.Errorf("%q is more than %d pence", text, int64(maxPrice))
	}
	return pence, nil
}

// digits reports whether s is one or more decimal digits, and nothing else.
func digits(s string) bool {
	return s != "" && strings.Trim(s, "0123456789") == ""
}

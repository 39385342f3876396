package catalog

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/xuri/excelize/v2"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// workbookOf returns the .xlsx file that fill creates from an empty sheet named Sheet1.
func workbookOf(t testing.TB, fill func(f *excelize.File) error) []byte {
	t.Helper()
	f := excelize.NewFile()
	defer f.Close()
	if err := fill(f); err != nil {
		t.Fatal(err)
	}
	return must(f.WriteToBuffer()).Bytes()
}

// asWorkbook stores numbers as numbers, as a spreadsheet does when it opens a CSV file.
func asWorkbook(t testing.TB, records [][]string) []byte {
	return workbookOf(t, func(f *excelize.File) error {
		w := must(f.NewStreamWriter("Sheet1"))
		for i, record := range records {
			cells := make([]any, len(record))
			for j, text := range record {
				if x, err := strconv.ParseFloat(text, 64); err == nil {
					cells[j] = x
				} else if text != "" {
					cells[j] = text
				}
			}
			if err := w.SetRow("A"+strconv.Itoa(i+1), cells); err != nil {
				return err
			}
		}
		return w.Flush()
	})
}

// asObjects returns a JSON object for each record after the first, without its empty cells.
func asObjects(records [][]string) (objects []string) {
	for _, record := range records[1:] {
		object := map[string]string{}
		for i, text := range record {
			if text != "" || objects == nil {
				object[records[0][i]] = text
			}
		}
		objects = append(objects, string(must(json.Marshal(object))))
	}
	return objects
}

func TestExportsInOtherFormats(t *testing.T) {
	for _, e := range exports {
		text := sample(t, e.file)
		in := csv.NewReader(strings.NewReader(text))
		in.Comma = rune(findHeader([]byte(text), separatorsOf(nil), &inEuros).separator)
		records := must(in.ReadAll())
		separated := func(comma rune) string {
			var out bytes.Buffer
			w := csv.NewWriter(&out)
			w.Comma, w.UseCRLF = comma, true
			return must(&out, w.WriteAll(records)).String()
		}
		for format, saved := range map[string]string{
			"Windows-1252": must(charmap.Windows1252.NewEncoder().String(separated(';'))),
			"UTF-16":       must(unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(separated('\t'))),
			"JSON":         "\ufeff[\n" + strings.Join(asObjects(records), ",\n") + "]",
			"JSON Lines":   strings.Join(asObjects(records), "\r\n"),
			"XLSX":         string(asWorkbook(t, slices.Insert(slices.Clone(records), 0, []string{"Our products"}, nil))),
		} {
			o := inEuros
			if format == "Windows-1252" {
				o = withEncoding(format)
			}
			rep := read(t, saved, o)
			if got := strings.Join(samplesOf(rep), "; "); got != e.sells || rep.Format != e.system.name || rep.Err() != nil {
				t.Errorf("%s as %s: got %s with %q, want %q; faults: %v", e.file, format, rep.Format, got, e.sells, rep.Err())
			}
		}
	}
}

func TestJSON(t *testing.T) {
	const list = `[{"sku": 12345678901234567890, "title": "R \u0026 B", "price": 19.990000000000002, "images": ["//s/1", "//s/2"], "tags": [{}]},
		{"sku": "B", "title": null, "price": 1e1, "sale_price": "7,50", "active": true}, {}, {"sku": "C", "price": 1, "active": false}]`
	for _, text := range []string{list, `{"products": ` + list + `, "page": {"next": [1]}}`} {
		wantProducts(t, text, inEuros, "12345678901234567890|19.99 EUR|R & B|https://s/1; B|7.50 EUR", "")
		for n := 1; n < len(text); n++ {
			wantError(t, text[:n], inEuros, "p.csv: ")
		}
	}
	wantProducts(t, `{"sku": "A", "title": "a", "price": 1.250, "currency": "KWD"}`, inEuros, "A|1.250 KWD|a", "")
	wantProducts(t, `{"sku": "A", "title": "a", "price": 900, "currency": "EUR"}`, minorUnits, "A|9.00 EUR|a", "")
	wantProducts(t, "sku;price;title;data\nA;1;a;\"\n{\"\"size\"\": 1}\"\n", inEuros, "A|1.00 EUR|a", "")
	const a = `{"sku": "A", "price": "1,50"}`
	for text, says := range map[string]string{
		a + `{"sku": "B", "price": 1.299}`:                                  `item 2, column "price", value "1.299000": the price has 3 decimal places`,
		a + `{"sku": "B", "price": {"amount": 5}}`:                          "not a price",
		a + `{"sku": {"id": 1}, "price": 5}`:                                "nested",
		a + `{"sku": "B", "pri`:                                             "item 2: the JSON is malformed",
		`[["sku", "price"]]`:                                                "not an object",
		"[" + a + "][" + a + "]":                                            "more after the list",
		"// products\n" + a:                                                 "looks like JSON",
		"// products\n[\n  {\n    \"sku\": 1}]":                             "looks like JSON",
		"/* products */ [" + a + "]":                                        "looks like JSON",
		"```json\n[" + a + ",\n" + a + "]\n```\n":                           "looks like JSON",
		"Here it is, as JSON:\n\n```\n{\n\"products\": [" + a + "]}\n```\n": "looks like JSON",
		"[]": "no products",
		`[{"name": "a", "variants": [{"sku": "A"}]}]`:             `the key "variants" holds a list of objects`,
		`{"total": 1, "products": [` + a + `]}`:                   `the key "products" holds a list of objects`,
		`{"A": {"price": 1}, "B": {"price": 2}}`:                  `the key "A" holds an object`,
		`[{"nr": "A", "preis": 1, "images": [{"src": "a"}]}]`:     "price=preis",
		`{"sku": "` + strings.Repeat("a", maxRow+headSize) + `"}`: "more than 16 MiB",
	} {
		wantError(t, text, inEuros, says)
	}
}

func TestWorkbookCells(t *testing.T) {
	// book returns a workbook with one product, whose cells have the given number formats.
	book := func(formats [4]string, cells ...any) string {
		return string(workbookOf(t, func(f *excelize.File) error {
			must(0, f.SetSheetRow("Sheet1", "B2", &[]any{"sku", "price", "sale_price", "sale_until", "title"}))
			must(0, f.SetSheetRow("Sheet1", "B3", &cells))
			for i, format := range formats {
				if cell := string(rune('B'+i)) + "3"; format != "" {
					must(0, f.SetCellStyle("Sheet1", cell, cell, must(f.NewStyle(&excelize.Style{CustomNumFmt: &format}))))
				}
			}
			return f.SetCellValue("Sheet1", "K3", "a note beside the table")
		}))
	}
	day := func(month time.Month, day, hour int) time.Time {
		return time.Date(2030, month, day, hour, 0, 0, 0, time.UTC)
	}
	tenth := 0.1
	wantProducts(t, book([4]string{}, 4006381333931, tenth+0.2), inEuros, "4006381333931|0.30 EUR", "")
	wantProducts(t, book([4]string{"00000", `#,##0\ "Kr.";[Red]\-0`}, 420, 1299.5), Options{Currency: "DKK"}, "00420|1299.50 DKK", "")
	wantProducts(t, book([4]string{"00000", "d-mmm"}, "42", "9"), inEuros, "42|9.00 EUR", "")
	wantProducts(t, book([4]string{3: "mm/dd/yy"}, "A", 9, 7, day(6, 15, 0)), inEuros, "A|7.00 EUR", "")
	wantProducts(t, book([4]string{3: "dd/mm/yy"}, "A", 9, 7, day(5, 7, 0)), inEuros, "A|9.00 EUR", "")
	wantProducts(t, book([4]string{3: "d.m.yy h:mm"}, "A", 9, 7, day(6, 15, 11)), inEuros, "A|9.00 EUR", "")
	wantProducts(t, book([4]string{}, int64(1234567890123450000), 9), inEuros, "1234567890123450000|9.00 EUR", "15 digits")
	wantError(t, book([4]string{}, int64(1234567890123456789), 9), inEuros, "lost digits")
	wantError(t, book([4]string{1: "d-mmm"}, "A", day(5, 12, 0)), inEuros, `row 3, column "price", value "2030-05-12": this is not a price`)
	wantError(t, book([4]string{2: "0%"}, "A", 9, 0.25), inEuros, "not a price")
	wantError(t, book([4]string{1: "0.00"}, "A", 45.2081), inEuros, "round it")
	wantError(t, book([4]string{}, "A", 9)[:2000], inEuros, "cut off")

	for _, format := range []string{"yyyy-mm-dd", "YYYY-MM-DD HH:MM:SS", "h:mm", "[$-F800]dddd"} {
		wantProducts(t, book([4]string{3: format}, "A", 9, 7, day(6, 15, 0)), inEuros, "A|7.00 EUR", "")
		wantProducts(t, book([4]string{3: format}, "A", 9, 7, day(6, 15, 11)), inEuros, "A|9.00 EUR", "")
	}
	for _, pounds := range []string{`[$£-809]#,##0.00`, `"£"0.00" each"`, `\£0`, `0.00\ [$GBP]`, `0.00 "GBP"`, `_-£* #,##0.00_-;-£* 0`} {
		wantProducts(t, book([4]string{1: pounds}, "A", 9, 7), Options{}, "A|7.00 GBP", "")
		wantError(t, book([4]string{1: pounds}, "A", 9, 7), inEuros, "formatted as another currency")
		wantError(t, book([4]string{2: pounds}, "A", 9, 7), inEuros, "formatted as another currency")
	}
	for _, format := range []string{`0.00\ "€"`, `[$-809]0.00`, `0.00\ _£`, `0.00 "ft"`, "General"} {
		wantProducts(t, book([4]string{1: format}, "A", 9), inEuros, "A|9.00 EUR", "")
	}
	wantProducts(t, book([4]string{1: `"$"0.00`}, "A", 9), Options{Currency: "CAD"}, "A|9.00 CAD", "")
	wantError(t, book([4]string{1: `"£"0.00`}, "A", 9), mapped(t, "price.EUR=price"), "formatted as another currency")
	wantProducts(t, book([4]string{`"TEA-"0000`}, 42, 9), inEuros, "42|9.00 EUR", "not part of the SKU")
}

func TestWorkbookFormulasWithoutResults(t *testing.T) {
	formulaIn := func(cell string) string {
		return string(workbookOf(t, func(f *excelize.File) error {
			must(0, f.SetSheetRow("Sheet1", "A1", &[]any{"sku", "title", "status", "Price EUR", "Price USD", "Sale price USD", "stock", "margin"}))
			must(0, f.SetSheetRow("Sheet1", "A2", &[]any{"A", "a", nil, 9}))
			must(0, f.SetSheetRow("Sheet1", "A3", &[]any{"B", "b", "draft"}))
			must(0, f.SetSheetRow("Sheet1", "A5", &[]any{"C", "c", nil, 7}))
			return f.SetCellFormula("Sheet1", cell, "10*1.2")
		}))
	}
	for cell, heading := range map[string]string{"C2": "status", "E2": "Price USD", "F2": "Sale price USD", "A4": "sku"} {
		wantError(t, formulaIn(cell), withStock, `column "`+heading+`", value "": the formula has no saved result; open`)
	}
	for _, unused := range []string{"G2", "H2", "D3", "D4"} {
		wantProducts(t, formulaIn(unused), inEuros, "A|9.00 EUR|a; C|7.00 EUR|c", "")
	}
	wantProducts(t, formulaIn("G2"), withStock, "C|7.00 EUR|c", "the formula has no saved result, so the product is not sold")
}

func TestZeroResultsInAStaleWorkbook(t *testing.T) {
	formulasIn := func(cells ...string) string {
		return string(workbookOf(t, func(f *excelize.File) error {
			must(0, f.SetSheetRow("Sheet1", "A1", &[]any{"sku", "title", "price", "sale price", "stock", "published"}))
			must(0, f.SetSheetRow("Sheet1", "A2", &[]any{"A", "a", 9, 0, 0, 1}))
			must(0, f.SetSheetRow("Sheet1", "A3", &[]any{"B", "b", 0, nil, 1, 1}))
			must(0, f.SetSheetRow("Sheet1", "A4", &[]any{"C", "c", 9, nil, 1, 0}))
			for _, cell := range cells {
				must(0, f.SetCellFormula("Sheet1", cell, "Z1"))
			}
			return f.SetCalcProps(&excelize.CalcPropsOptions{FullCalcOnLoad: new(true)})
		}))
	}
	for cells, doubtful := range map[string]bool{"D2": true, "E2": true, "F4": true, "C2 C3 D2 E2 F4": false} {
		o := withStock
		o.ZeroIsFree = true
		got := read(t, formulasIn(strings.Fields(cells)...), o)
		warned := strings.Contains(fmt.Sprint(got.Warnings), "never have been calculated")
		if got.Err() != nil || got.Products != 2 || warned != doubtful {
			t.Errorf("formulas in %s: got %d products, warnings %v, faults %v", cells, got.Products, got.Warnings, got.Err())
		}
	}
	wantError(t, formulasIn("C3"), inEuros, "no saved result")
}

// A formula's result may have three decimals, which must not pass for thousands.
func TestWorkbookNumberIsNotThousands(t *testing.T) {
	book := func(currency string, prices ...string) string {
		records := [][]string{{"sku", "title", "price", "currency"}}
		for i, price := range prices {
			records = append(records, []string{string(rune('A' + i)), "a", price, currency})
		}
		return string(asWorkbook(t, records))
	}
	wantError(t, book("JPY", "816.375"), inEuros, "round it")
	wantError(t, book("EUR", "9,50", "11.305"), inEuros, "round it")
	wantProducts(t, book("KWD", "9,50", "1.255"), inEuros, "A|9.500 KWD|a; B|1.255 KWD|a", "")
	wantError(t, book("IQD", "1.255"), inEuros, "ambiguous")
	wantProducts(t, book("JPY", "1,299"), inEuros, "A|1299 JPY|a", "")
}

func TestWorkbookSheets(t *testing.T) {
	book := func(hideOld bool) string {
		return string(workbookOf(t, func(f *excelize.File) error {
			must(f.NewSheet("Empty"))
			for price, name := range []string{"Old", "Prices, new"} {
				must(f.NewSheet(name))
				must(0, f.SetSheetRow(name, "A1", &[]any{"sku", "title", "price"}))
				must(0, f.SetSheetRow(name, "A2", &[]any{"A", "a", price + 1}))
			}
			must(0, f.SetCellValue("Sheet1", "A1", "Read me"))
			return f.SetSheetVisible("Old", !hideOld)
		}))
	}
	wantProducts(t, book(true), inEuros, "A|2.00 EUR|a", "")
	both := book(false)
	wantError(t, both, inEuros, `several sheets have products, including "Old" and "Prices, new"`)
	wantProducts(t, both, proposed(t, both), "A|1.00 EUR|a", "")
	wantProducts(t, both, mapped(t, "sheet=prices new"), "A|2.00 EUR|a", "")
	wantError(t, both, mapped(t, "sheet=Newer"), `no sheet "Newer"`)
	wantError(t, both, mapped(t, "sheet=Empty"), "row of headings")
}

func TestThousandsInAWorkbooksText(t *testing.T) {
	file := workbookOf(t, func(f *excelize.File) error {
		return errors.Join(
			f.SetSheetRow("Sheet1", "A1", &[]string{"sku", "title", "price"}),
			f.SetSheetRow("Sheet1", "A2", &[]string{"A", "a", "1.400"}),
			f.SetSheetRow("Sheet1", "A3", &[]string{"B", "b", "12,50"}),
		)
	})
	wantProducts(t, string(file), inEuros, "A|1400.00 EUR|a; B|12.50 EUR|b", "")
}

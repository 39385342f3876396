package harness

import (
	"encoding/csv"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"cartd/internal/testutil"
)

// InventedDay writes one day of synthetic invoices in the format of [RealDays], and returns the file's path. The
// invoices come from three countries, and include repeated products, returns, zero prices, empty descriptions and one
// very long invoice.
func InventedDay(t *testing.T) string {
	t.Helper()
	random := rand.New(rand.NewPCG(1, 2))
	path := filepath.Join(t.TempDir(), "2010-12-09.csv")
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	w := csv.NewWriter(f)
	write := func(row ...string) {
		if err := w.Write(row); err != nil {
			t.Fatal(err)
		}
	}
	write("InvoiceNo", "StockCode", "Description", "Quantity", "InvoiceDate", "UnitPrice", "CustomerID", "Country")
	countries := []string{"United Kingdom", "France", "Japan"}
	for invoice := range 60 {
		rows := 1 + random.IntN(30)
		if invoice == 0 {
			rows = 400
		}
		number := fmt.Sprint(540000 + invoice)
		for range rows {
			product := random.IntN(60)
			quantity := 1 + random.IntN(12)
			if invoice%20 == 7 {
				quantity, number = -quantity, fmt.Sprint("C", 540000+invoice)
			}
			description := fmt.Sprintf("PRODUCT \"%d\"", product)
			if product%17 == 0 {
				description = ""
			}
			write(
				number, fmt.Sprintf("%05dA", product), description, fmt.Sprint(quantity),
				"2010-12-09 08:26:00", fmt.Sprintf("%d.%02d", product%13, product), "17850.0", countries[invoice%len(countries)],
			)
		}
	}
	w.Flush()
	if err := w.Error(); err != nil {
		t.Fatal(err)
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	return path
}

// RealDays returns the paths of a real shop's daily invoice files, or nil if the shared fixtures are not available.
func RealDays(t *testing.T) []string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(testutil.SharedDir(), "data", "online-retail", "*.csv"))
	NoError(t, err)
	return files
}

// Days returns [RealDays] if they are available, and otherwise one [InventedDay]. The small size has only one real day.
func Days(t *testing.T) []string {
	t.Helper()
	if files := RealDays(t); len(files) > 0 {
		return testutil.Size(files[len(files)/2:][:1], files)
	}
	t.Log("real invoices not found; set SHARED_DIR to use them")
	return []string{InventedDay(t)}
}

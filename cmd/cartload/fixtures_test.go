package main

import (
	"os"
	"path/filepath"
	"testing"

	"cartd/internal/testutil/fakecart"
)

const header = "InvoiceNo,StockCode,Description,Quantity,InvoiceDate,UnitPrice,CustomerID,Country\n"

const oneInvoice = header +
	"1,A,TEE ,6,2010-12-01 08:26:00,2.55,17850.0,United Kingdom\n" +
	"1,B,MUG,2,2010-12-01 08:26:00,3.5,17850.0,United Kingdom\n" +
	"1,A,,1,2010-12-01 08:26:00,2.5,17850.0,United Kingdom\n" +
	"1,C,HAT,5,2010-12-01 08:26:00,0,17850.0,United Kingdom\n" +
	"1,C,HAT,-5,2010-12-01 08:26:00,0,17850.0,United Kingdom\n"

// writeFile writes content to a temporary file and returns its path.
func writeFile(t testing.TB, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "day.csv")
	if err := os.WriteFile(path, []byte(content), 0o666); err != nil {
		t.Fatal(err)
	}
	return path
}

// startFake serves a fake cart server until the test ends, and returns it with its base URL.
func startFake(t testing.TB) (*fakecart.Server, string) {
	fake := new(fakecart.Server)
	return fake, fake.Start(t, 1)[0].URL
}

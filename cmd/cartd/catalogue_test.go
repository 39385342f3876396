package main

import (
	"encoding/json"
	"log/slog"
	"os"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"cartd/cart"
	"cartd/internal/products"
)

// productsOf is a file with a product for each letter.
func productsOf(skus string) string {
	text := "sku,title,price,currency,image_url\n"
	for _, sku := range skus {
		text += string(sku) + ",,900,EUR,\n"
	}
	return text
}

// replaceAged replaces a file by one that was written a while ago.
func replaceAged(t *testing.T, path, content string, age time.Duration) {
	t.Helper()
	replaceFile(t, path, content)
	at := time.Now().Add(-age)
	if err := os.Chtimes(path, at, at); err != nil {
		t.Fatal(err)
	}
}

// TestCatalogueFile: a catalogue is read when it has changed, but not while somebody writes it, and is taken if it is whole.
func TestCatalogueFile(t *testing.T) {
	path := keyFileOf(t, productsOf("A"))
	synctest.Test(t, func(t *testing.T) { // so that no time passes
		var sold atomic.Pointer[cart.Catalogue]
		w, err := newCatalogueWatch(catalogueConfig{products: path}, &sold, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		for _, step := range []struct {
			content string
			age     time.Duration
			prices  int
			says    string
		}{
			{productsOf("ABCD"), 0, 1, ""}, // it is being written
			{productsOf("ABCD"), time.Hour, 4, ""},
			{productsOf("ABC") + "D,,9", time.Hour, 4, "row 5: the file is cut off"},
			{"", time.Hour, 4, "empty"},
			{productsOf(""), time.Hour, 4, "no products"},
			{productsOf("A"), time.Hour, 4, "less than half"},
			{productsOf("A"), time.Minute, 4, "less than half"},
			{productsOf("AB"), -time.Hour, 2, ""}, // by the clock of another machine
		} {
			replaceAged(t, path, step.content, step.age)
			for range 2 {
				w.reload()
				if z := w.read(); sold.Load().Len() != step.prices || !strings.Contains(z.LastError, step.says) || (z.LastError == "") != (step.says == "") {
					t.Errorf("%q: %d prices, %+v", step.content, sold.Load().Len(), z)
				}
			}
		}
		if z := w.read(); z.Changes != 2 || z.Failures != 4 {
			t.Errorf("%+v", z)
		}
	})
}

func TestCatalogueMayShrink(t *testing.T) {
	for _, c := range []catalogueConfig{{products: keyFileOf(t, productsOf("ABC")), shrinkOK: true}, {catalog: keyFileOf(t, productsOf("ABC"))}} {
		var sold atomic.Pointer[cart.Catalogue]
		logged := new(logs)
		w, err := newCatalogueWatch(c, &sold, slog.New(slog.NewTextHandler(logged, nil)))
		if err != nil {
			t.Fatal(err)
		}
		replaceAged(t, c.file(), productsOf("A"), time.Hour)
		if w.reload(); sold.Load().Len() != 1 || !strings.Contains(logged.String(), "less than half") {
			t.Errorf("%+v: %d prices\n%s", c, sold.Load().Len(), logged)
		}
	}
}

// TestCatalogueOfNode: a node tells of a file that it has not taken, stays ready, and keeps no catalogue that is replaced.
func TestCatalogueOfNode(t *testing.T) {
	path := keyFileOf(t, productsOf("ABC"))
	n := startPublic(t, "--products", path)
	first := weak.Make(n.catalogue.Load())
	replaceAged(t, path, productsOf("A"), time.Hour)
	await(t, "the checks tell of the file", func() bool {
		checks, ready := n.ready()
		return ready && strings.Contains(checks[productsFlag], "less than half")
	})
	var found findings
	if found.files(&status{Files: map[string]fileStatus{productsFlag: n.files[productsFlag].read()}}); len(found) != 1 || worst(found) != fine {
		t.Errorf("a restart that would take the file is held up, or nobody is told: %v", found)
	}
	replaceAged(t, path, productsOf("AB"), time.Hour)
	await(t, "the first catalogue is freed", func() bool {
		runtime.GC()
		return first.Value() == nil
	})
}

func TestProductsCommandLine(t *testing.T) {
	const example = "../../examples/products.csv"
	bare := keyFileOf(t, "sku,title,price\nA,a,7\n")
	for _, c := range []struct {
		args []string
		code int
		says string
	}{
		{[]string{"products", "check", example}, 0, "products: 4, 4 in EUR, 1 in USD; not sold: 1"},
		{[]string{"products", "check", bare}, 1, "fault: " + bare + `: row 2, column "price", value "7"`},
		{[]string{"products", "check", bare, "--products-currency", "usd"}, 0, "7.00 USD"},
		{[]string{"products", "check", bare, "--products-currency", "USD", "--minor-units"}, 0, "0.07 USD"},
		{[]string{"products", "check", bare, "--products-currency", "Euro"}, 2, "ISO 4217"},
		{[]string{"serve", "--products", bare}, 2, "--products: " + bare + ": row 2"},
		{[]string{"serve", "--products", bare, "--catalog", bare}, 2, "give one of them"},
		{[]string{"serve", "--products-shrink-ok"}, 2, "need --products"},
	} {
		if code, stdout, stderr := cli(t, "", c.args...); code != c.code || !strings.Contains(stdout+stderr, c.says) {
			t.Errorf("%q: exit code %d: %s%s", c.args, code, stdout, stderr)
		}
	}
	var z products.Report
	code, stdout, _ := cli(t, "", "products", "check", "--json", bare)
	if err := json.Unmarshal([]byte(stdout), &z); err != nil || code != 1 || len(z.Faults) != 1 || z.Faults[0].Column != "price" {
		t.Errorf("exit code %d: %s%v", code, stdout, err)
	}
}

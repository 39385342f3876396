package cli

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"cartd/cart/rules"
	"cartd/internal/sampleshop"
	"cartd/internal/testutil/filetest"
)

// checkShop runs cartd check with a secret and args, and fails the test unless it exits with code and prints all texts.
func checkShop(t *testing.T, secret, args string, code int, texts ...string) {
	t.Helper()
	var out strings.Builder
	got := Run(t.Context(), append([]string{"check", "--webhook-secret-file", filetest.New(t, secret)}, strings.Fields(args)...), nil, &out, &out)
	for _, text := range texts {
		if got != code || !strings.Contains(out.String(), text) {
			t.Errorf("check %s: got exit code %d and\n%swant %d and %q", args, got, &out, code, text)
		}
	}
}

func TestCheckCallsShop(t *testing.T) {
	shop, err := sampleshop.Start()
	if err != nil {
		t.Fatal(err)
	}
	defer shop.Close()
	both := "--catalog-url " + shop.CatalogURL() + " --quote-url " + shop.QuoteURL()
	checkShop(t, shop.Secret(), both, 0, `"SAMPLE" is not for sale in EUR`, "a subtotal of 10.00 EUR makes a total of", "\nok\n")
	checkShop(t, "whsec_"+keygen(t), both, 1, "--catalog-url (", "--quote-url (", "check that it has the secret of --webhook-secret-file")
	checkShop(t, shop.Secret(), both+" --sample-currency EURO", 2, "--sample-currency")

	fromFile := "--products ../../examples/products.csv --sample-sku MUG --quote-url " + shop.QuoteURL()
	checkShop(t, shop.Secret(), fromFile, 0, "a subtotal of 14.00 EUR")
}

func TestCheckExplainsResponses(t *testing.T) {
	var calls atomic.Int64
	shop := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		calls.Add(1)
		_, _ = io.WriteString(w, map[string]string{
			"/catalog": `{"items":[{"sku":"MUG","unit_price":14,"image_url":"/mug.png","sales_limit":10}]}`,
			"/quote":   `{"adjustments":[{"type":"discount","label":"Sale","amount":-4}],"shipping_options":[{"id":"post","label":"Post","amount":490}]}`,
			"/holds":   `{"holds":[{"key":"slot","quantity":1,"limit":20}]}`,
			"/float":   `{"adjustments":[{"type":"tax","label":"VAT","amount":2.24}]}`,
			"/plus":    `{"adjustments":[{"type":"discount","label":"Sale","amount":4}]}`,
			"/excess":  `{"adjustments":[{"type":"discount","label":"Sale","amount":-15}]}`,
			"/login":   `<!doctype html>`,
		}[r.URL.Path])
	}))
	defer shop.Close()
	secret := "whsec_" + keygen(t)
	urls := func(catalog, quote string) string {
		return "--sample-sku MUG --catalog-url " + shop.URL + catalog + " --quote-url " + shop.URL + quote
	}
	checkShop(t, secret, urls("/catalog", "/quote"), 0,
		`"MUG" costs 0.14 EUR`, "ignored: /items/0: ", "makes a total of 0.10 EUR", `discount "Sale": -0.04 EUR`, `shipping option "post": 4.90 EUR`)
	checkShop(t, secret, urls("/catalog", "/holds"), 0, `hold: 1 of "sku:MUG", limit 10`, `hold: 1 of "slot", limit 20`)
	checkShop(t, secret, urls("/login", "/float"), 1, "failed: the response is HTML", "failed: /adjustments/0/amount must be a 64-bit integer")
	checkShop(t, secret, urls("/catalog", "/plus"), 1, "a discount must have a negative amount")
	checkShop(t, secret, urls("/catalog", "/excess"), 1, "the discounts make the total negative: -0.01 EUR")
	checkShop(t, secret, urls("/login", "/float")+" --offline", 0, "ok")
	checkShop(t, secret, "", 0, "ok")
	if calls.Load() != 14 {
		t.Errorf("got %d requests, want one for each endpoint in each of five checks, and four for the other case of a limited SKU", calls.Load())
	}
}

func TestCheckShowsPricesAndMetadata(t *testing.T) {
	line, _ := rules.LineOf("SAMPLE")
	shop := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if request, _ := io.ReadAll(r.Body); strings.Contains(string(request), "back_end_price") {
			t.Error("the sample has a back-end price, which an endpoint would not replace")
		}
		_, _ = io.WriteString(w, `{"prices":[{"line_item_id":"`+line.String()+`","unit_price":800}],"adjustments":[
			{"type":"tax","label":"VAT","amount":152,"metadata":{"rate":"19"}},
			{"type":"fee","label":"Deposit","amount":25,"metadata":{"rate":0}}]}`)
	}))
	defer shop.Close()
	checkShop(t, "whsec_"+keygen(t), "--quote-url "+shop.URL, 0, "a subtotal of 8.00 EUR makes a total of 9.77 EUR",
		"unit price: 8.00 EUR instead of 10.00 EUR", `1.52 EUR, rate="19"`, "ignored: /adjustments/1/metadata")
}

func TestSampleShopYieldsToOwnPrices(t *testing.T) {
	own := func(change func(*config)) config {
		c := config{dev: true}
		change(&c)
		return c
	}
	if c := own(func(*config) {}); !c.wantsSampleShop() {
		t.Error("--dev alone does not start the sample shop")
	}
	for name, c := range map[string]config{
		"no --dev":      {},
		"--catalog-url": own(func(c *config) { c.shop.CatalogURL = "x" }),
		"--quote-url":   own(func(c *config) { c.shop.QuoteURL = "x" }),
		"--products":    own(func(c *config) { c.access.catalog.products = "x" }),
		"--keep-prices": own(func(c *config) { c.access.catalog.keepPrices = true }),
	} {
		if c.wantsSampleShop() {
			t.Errorf("the sample shop starts with %s", name)
		}
	}
}

func TestCheckWarnsAboutLimits(t *testing.T) {
	shop := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var echo struct {
			Items []map[string]any `json:"items"`
		}
		_ = json.NewDecoder(r.Body).Decode(&echo)
		echo.Items[0]["unit_price"], echo.Items[0]["sales_limit"] = 9900, 2
		_ = json.NewEncoder(w).Encode(echo)
	}))
	defer shop.Close()
	checkShop(t, "whsec_"+keygen(t), "--sample-sku SHOE --sample-options size=42 --catalog-url "+shop.URL, 0,
		`warning: "SHOE" and "shoe" seem to be one product`, `warning: "SHOE" has a sales_limit for one choice of options`)
}

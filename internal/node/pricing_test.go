package node

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"cartd/cart/checkout/webhook"
	"cartd/internal/sampleshop"
	"cartd/internal/testutil"
	"cartd/internal/testutil/filetest"
)

// post sends a request to the node's API and returns the response's body.
func post(t *testing.T, n *Node, path, body string) string {
	t.Helper()
	response, err := http.Post("http://"+n.Addr().String()+path, "application/json", strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// quoteNewCart creates a cart with one line, and returns the response to its quote.
func quoteNewCart(t *testing.T, n *Node, line string) string {
	t.Helper()
	var created struct{ ID string }
	if err := json.Unmarshal([]byte(post(t, n, "/v1/carts", `{"currency":"EUR","line_items":[`+line+`]}`)), &created); err != nil {
		t.Fatal(err)
	}
	return post(t, n, "/v1/carts/"+created.ID+"/quote", "")
}

const pricedMug = `{"sku":"MUG","unit_price":{"amount":1400,"currency":"EUR"}}`

func mustParseSecrets(t *testing.T, text string) webhook.Secrets {
	t.Helper()
	secrets, err := webhook.ParseSecrets(text)
	if err != nil {
		t.Fatal(err)
	}
	return secrets
}

const otherSecret = "whsec_YW5vdGhlciBzZWNyZXQgb2YgMjQgYnl0ZXMgb3IgbW9yZQ=="

func TestShopSecretRotatesWithoutWebhooks(t *testing.T) {
	shop, err := sampleshop.Start()
	if err != nil {
		t.Fatal(err)
	}
	defer shop.Close()
	c := standaloneConfig(t)
	c.Dev, c.Shop.CatalogURL, c.Shop.QuoteURL = true, shop.CatalogURL(), shop.QuoteURL()
	c.Shop.QuoteConcurrency = 3
	c.Checkout.WebhookSecretFile, c.Checkout.WebhookSecrets = filetest.New(t, otherSecret), mustParseSecrets(t, otherSecret)
	n := mustStart(t, c)
	if got := quoteNewCart(t, n, pricedMug); !strings.Contains(got, "pricing_unavailable") {
		t.Errorf("with the wrong secret: got %s", got)
	}
	filetest.Replace(t, c.Checkout.WebhookSecretFile, otherSecret+"\n"+shop.Secret())
	n.Reload()
	if got := quoteNewCart(t, n, pricedMug); strings.Contains(got, "pricing_unavailable") || !strings.Contains(got, `"total":{`) {
		t.Errorf("with both secrets: got %s", got)
	}
	if got := quoteNewCart(t, n, `{"sku":"MADE-UP"}`); !strings.Contains(got, "not_for_sale") {
		t.Errorf("a made-up SKU: got %s", got)
	}

	w := httptest.NewRecorder()
	n.adminHandler().ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/metrics", nil))
	for _, sample := range []string{
		`cartd_shop_errors_total{cause="status",endpoint="quote"} 1`, `cartd_shop_request_duration_seconds_count{endpoint="quote"} 3`,
		"cartd_quotes_total 3", "cartd_quotes_unavailable_total 1", "cartd_catalog_cache_entries 2", "cartd_payment_attempts_pending 0",
		"cartd_quote_concurrency_limit 3",
	} {
		if !strings.Contains(w.Body.String(), "\n"+sample+"\n") {
			t.Errorf("the metrics lack %s: %+v", sample, n.Status().Pricing)
		}
	}
}

func TestNodeWithoutEndpointQuotesNoTotal(t *testing.T) {
	testutil.SkipUnlessLong(t)
	shop := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `{"adjustments":[{"type":"shipping","label":"Post","amount":490}]}`)
	}))
	defer shop.Close()
	c := regionConfig(t, "")
	without := mustStart(t, c)
	c.Cluster.Join = []string{without.Region().Status().Self.GossipAddr}
	join := func(s Shop) *Node {
		c.DataDir, c.Shop, c.Checkout.WebhookSecrets = t.TempDir(), s, mustParseSecrets(t, otherSecret)
		return mustStart(t, c)
	}
	quotes := func(n *Node, text string) func() bool {
		return func() bool { return strings.Contains(quoteNewCart(t, n, pricedMug), text) }
	}

	sample := join(Shop{QuoteURL: shop.URL, Sample: &SampleShop{Sells: sampleshop.Sells}})
	await(t, "the sample shop changes nothing", quotes(sample, `"total":{"amount":1400`))
	await(t, "its peer quotes totals", quotes(without, `"total":{"amount":1400`))

	with := join(Shop{QuoteURL: shop.URL})
	await(t, "the new node asks the shop", quotes(with, `"total":{"amount":1890`))
	await(t, "the first node quotes no total", quotes(without, "pricing_unavailable"))
	if got := without.Status().Pricing.Mismatch; !strings.Contains(got, "lacks --quote-url") || with.Status().Pricing.Mismatch != "" {
		t.Errorf("got the mismatch %q", got)
	}
	if err := with.Stop(); err != nil {
		t.Fatal(err)
	}
	await(t, "the first node quotes totals again", quotes(without, `"total":{"amount":1400`))
}

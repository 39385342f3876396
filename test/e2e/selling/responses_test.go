//go:build e2e

package selling

import (
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"cartd/api/client"
	"cartd/test/internal/harness"
)

func respond(body string) harness.Interceptor {
	return func(w http.ResponseWriter, _ *http.Request, _ http.Handler) { _, _ = io.WriteString(w, body) }
}

// TestBadResponses follows each kind of bad response from the shop's endpoints to the node's API and log. It must not
// fail a write, produce a total or open a checkout, and must leave nothing behind once the shop is repaired.
func TestBadResponses(t *testing.T) {
	t.Parallel()
	// The bodies are meant for both endpoints, each of which ignores the other's field.
	amounts := func(amount string) string {
		return `{"items":[{"sku":"MUG","unit_price":` + amount + `}],"adjustments":[{"type":"fee","label":"Fee","amount":` + amount + `}]}`
	}
	for _, test := range []struct {
		name, logged string
		fault        harness.Interceptor
	}{
		{"slow", `"cause":"timeout"`, harness.Hang},
		{"HTML", "HTML", respond("<!doctype html><h1>Maintenance</h1>")},
		{"redirect", `"cause":"redirect"`, func(w http.ResponseWriter, r *http.Request, endpoint http.Handler) {
			if r.URL.RawQuery != "" {
				endpoint.ServeHTTP(w, r) // a node that followed the redirect would get a valid response
				return
			}
			http.Redirect(w, r, r.URL.Path+"?moved", http.StatusTemporaryRedirect)
		}},
		{"100 MB", "larger than 1 MiB", func(w http.ResponseWriter, r *http.Request, _ http.Handler) {
			_, _ = io.Copy(io.Discard, r.Body)
			spaces := []byte(strings.Repeat(" ", 100_000))
			for range 1000 {
				if _, err := w.Write(spaces); err != nil {
					return
				}
			}
			_, _ = io.WriteString(w, amounts("1"))
		}},
		{"float", "14.5", respond(amounts("14.5"))},
		{"string", "found string", respond(amounts(`"1400"`))},
		{"another currency", "request is in EUR", respond(strings.Replace(amounts("1"), "{", `{"currency":"USD",`, 1))},
		{"other items", `"cause":"invalid"`, respond(`{"items":[{"sku":"TEE","unit_price":1}],` +
			`"adjustments":[{"type":"discount","label":"Sale","amount":-1,"line_item_id":"kqK0yXbhEjX4jUDYhCcv2Q"}]}`)},
		{"negative", `"cause":"invalid"`, respond(amounts("-99999"))},
	} {
		for _, path := range []string{"/catalog", "/quote"} {
			t.Run(test.name+path, func(t *testing.T) {
				t.Parallel()
				shop := harness.StartShop(t, 60)
				shop.Intercept(func(w http.ResponseWriter, r *http.Request, endpoint http.Handler) {
					if r.URL.Path == path {
						test.fault(w, r, endpoint)
					} else {
						endpoint.ServeHTTP(w, r)
					}
				})
				n := harness.StartWithoutDev(t, append(shop.Args(), "--data-dir", t.TempDir())...)
				c := n.Guest("EUR")
				n.Operate(c, "add", "MUG", 2)
				const total = 2*harness.ShopPrice + harness.ShopShipping

				quote, opening := n.Quote(c)
				if quote.Total != nil || !slices.ContainsFunc(quote.Messages, func(m client.Message) bool { return m.Code == "pricing_unavailable" }) {
					t.Errorf("got the quote %+v, want pricing_unavailable and no total", quote)
				}
				if a := n.Must("POST", c.Path()+"/checkout", harness.ExpectedTotal(total), opening...); a.Problem.Type != "/problems/pricing-unavailable" {
					t.Errorf("opening returned %d %s, want pricing-unavailable", a.Status, a.Body)
				}
				harness.Await(t, "the log has "+test.logged, func() bool { return strings.Contains(n.Logs.String(), test.logged) })
				if n.ReadyStatus() != http.StatusOK {
					t.Error("the node is not ready")
				}

				shop.Intercept(nil)
				harness.Await(t, "the quote has a total", func() bool {
					quote, opening = n.Quote(c)
					return quote.Total != nil
				})
				opened := harness.Expect(t, http.StatusCreated, &n.Process, "POST", c.Path()+"/checkout", harness.ExpectedTotal(total), opening...)
				if got := harness.Decode[client.Checkout](t, opened).Total; quote.Total.Amount != total || got == nil || got.Amount != total {
					t.Errorf("quoted %d and opened %s, want %d", quote.Total.Amount, opened.Body, total)
				}
			})
		}
	}
}

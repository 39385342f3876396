//go:build e2e

package selling

import (
	"net/http"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"cartd/api/client"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// openPriced opens a checkout of one sample mug on a node with --dev, and returns the checkout's path.
func openPriced(t *testing.T, p *harness.Process) (path string) {
	t.Helper()
	cart := "/v1/carts/" + p.MustDo("POST", "/v1/carts", `{"currency":"EUR","line_items":[{"sku":"SAMPLE-MUG"}]}`).Cart.ID
	harness.Await(t, "a checkout opens", func() bool {
		path = p.OfferAll(cart).Header.Get("Location")
		return path != ""
	})
	return path
}

func paymentResult(t *testing.T, p *harness.Process, path, body string) client.PaymentResult {
	t.Helper()
	return harness.Decode[client.PaymentResult](t, harness.Expect(t, http.StatusOK, p, "POST", path, body))
}

func TestDevNodeSellsThroughItsTestBank(t *testing.T) {
	t.Parallel()
	p := harness.Start(t, t.TempDir())
	checkout := openPriced(t, p)
	site := p.API
	page := paymentResult(t, p, checkout+"/pay", `{"fields":{"return_url":"`+site+`/elements"}}`).URL
	response, err := http.PostForm(*page, url.Values{"choice": {"pay"}})
	harness.NoError(t, err)
	defer response.Body.Close()
	if got, want := response.Request.URL.String(), site+"/elements?cartd_checkout="+strings.TrimPrefix(checkout, "/v1/checkouts/"); got != want {
		t.Errorf("the shopper returned to %s, want %s", got, want)
	}
	if got := paymentResult(t, p, checkout+"/settle", ""); got.Status != client.PaymentResultStatusCompleted || *got.Checkout.OrderID == "" {
		t.Errorf("got %+v, want an order", got)
	}
}

// The shopper never returns, and the node that started the payment dies.
func TestAnotherProcessCompletesAPayment(t *testing.T) {
	t.Parallel()
	for name, store := range map[string][]string{"sqlite": {"--data-dir", t.TempDir()}, "postgres": {"--database-url", pgtest.New(t)}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			endpoint := harness.StartPaymentEndpoint(t)
			first := harness.StartOn(t, append(endpoint.Args(), store...)...)
			checkout := openPriced(t, first)
			if got := paymentResult(t, first, checkout+"/pay", ""); got.URL == nil || *got.URL != harness.PaymentPage {
				t.Fatalf("got %+v, want the provider's page", got)
			}
			first.Kill()

			without := harness.StartOn(t, append([]string{"--keep-prices"}, store...)...)
			without.AwaitStatus(t, "watched payments: 1; this node cannot end them")
			harness.Expect(t, http.StatusOK, without, "GET", checkout, "")
			without.Terminate()

			endpoint.Report("status", "paid")
			second := harness.StartOn(t, append(endpoint.Args(), store...)...)
			harness.Await(t, "the checkout is completed", func() bool {
				return strings.Contains(string(second.Must("GET", checkout, "").Body), `"order_id":"A-1"`)
			})
			harness.Await(t, "the watch has ended", func() bool { return second.Metric("cartd_payment_watches") == 0 })
			if got := second.Metric(`cartd_shop_request_duration_seconds_count{endpoint="payment"}`); got == 0 || endpoint.Calls("create") != 1 {
				t.Errorf("counted %v requests, and the endpoint created %d payments", got, endpoint.Calls("create"))
			}
		})
	}
}

// Replacing a payment takes two calls, which together outlast the usual timeouts of the client and of a stopping node.
func TestSlowPaymentOutlastsProxyAndShutdown(t *testing.T) {
	t.Parallel()
	endpoint := harness.StartPaymentEndpoint(t)
	p := harness.Start(t, t.TempDir(), endpoint.Args()...)
	checkout := openPriced(t, p)
	paymentResult(t, p, checkout+"/pay", "")
	carts, err := client.NewClientWithResponses(
		harness.StartHAProxy(t, []string{strings.TrimPrefix(p.API, "http://")}), client.WithHTTPClient(new(client.Session)))
	harness.NoError(t, err)

	endpoint.Delay(8500 * time.Millisecond)
	var paying sync.WaitGroup
	defer paying.Wait()
	paying.Go(func() {
		body := client.CheckoutPay{Fields: map[string]string{"terms": "on"}}
		got, err := carts.PayCheckoutWithResponse(t.Context(), strings.TrimPrefix(checkout, "/v1/checkouts/"), body)
		if err != nil || got.JSON200.Status != client.PaymentResultStatusActionRequired || got.JSON200.Checkout.Payment.Attempt != 2 {
			t.Errorf("got %+v, %v, want the page of the second attempt", got, err)
		}
	})
	harness.Await(t, "the first payment is being canceled", func() bool { return endpoint.Calls("cancel") > 0 })
	if code := p.Terminate(); code != 0 || endpoint.Calls("create") != 2 {
		t.Errorf("got the exit code %d after %d payments:\n%s", code, endpoint.Calls("create"), p.Output())
	}
}

package cli

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"cartd/api/client"
)

const (
	soldCheckout = `{"id":"-3Xk0mJ1RZ6uYw8dTq2LbA","cart_id":"VfJ5qRGqkUeRDJYwGD4cRw","state":"completed","order_id":"=1+1\u001b[2J",
		"customer_id":"zoë;@SUM(A1)","email":"zoe@shop.example","shipping_address":{"name":"Zoë\nstate  open","city":"Berlin","country":"DE"},
		"line_items":[{"sku":"MUG","quantity":2,"unit_price":{"amount":1400,"currency":"EUR"},"subtotal":{"amount":2800,"currency":"EUR"}}],
		"subtotal":{"amount":2800,"currency":"EUR"},"total":{"amount":3285,"currency":"EUR"},"private_metadata":{"tax":"txc_1"},
		"adjustments":[{"type":"discount","label":"Spring\u202e","amount":{"amount":-5,"currency":"EUR"},"discount_code":"SPRING"},
			{"type":"shipping","label":"Standard","amount":{"amount":490,"currency":"EUR"}},
			{"type":"tax","label":"VAT","amount":{"amount":524,"currency":"EUR"},"included":true}],
		"holds":[{"key":"sku:MUG","quantity":2,"limit":10}],
		"payment":{"attempt":2,"state":"completed","reference":"pi_1","started_at":"2026-03-01T12:01:00Z"},
		"created_at":"2026-03-01T12:00:00Z","completed_at":"2026-03-01T12:02:00Z"}`
	unpricedCheckout = `{"id":"p3Xk0mJ1RZ6uYw8dTq2LbA","state":"open","subtotal":{"amount":700,"currency":"JPY"},"total":null,"created_at":"2026-03-02T08:00:00Z"}`
)

// checkouts runs cartd checkouts against an API with two pages of one checkout each. It returns the output and the
// first request's query.
func checkouts(t *testing.T, code int, args string) (output, query string) {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path == "/v1/checkouts/-3Xk0mJ1RZ6uYw8dTq2LbA":
			fmt.Fprint(w, soldCheckout)
		case r.URL.Query().Get("cursor") == "":
			query = r.URL.RawQuery
			fmt.Fprintf(w, `{"checkouts":[%s],"next_cursor":"2"}`, soldCheckout)
		default:
			fmt.Fprintf(w, `{"checkouts":[%s],"next_cursor":null}`, unpricedCheckout)
		}
	}))
	got, stdout, stderr := cartd(t, strings.Fields("checkouts "+args+" --url "+server.URL)...)
	server.Close()
	if got != code {
		t.Errorf("%s: exit code %d, want %d: %s", args, got, code, stderr)
	}
	return stdout + stderr, query
}

func TestCheckoutsOutput(t *testing.T) {
	for args, want := range map[string]string{
		"list": `
CHECKOUT                STATE      OPENED (UTC)         COMPLETED (UTC)               TOTAL  PAYMENT    ORDER             CUSTOMER
-3Xk0mJ1RZ6uYw8dTq2LbA  completed  2026-03-01 12:00:00  2026-03-01 12:02:00       32.85 EUR  completed  =1+1\u001b[2J     zoë;@SUM(A1) <zoe@shop.example>
p3Xk0mJ1RZ6uYw8dTq2LbA  open       2026-03-02 08:00:00  -                                 -  -          -                 -
`,
		"list --csv": `
checkout_id,state,order_id,customer_id,email,opened_utc,completed_utc,currency,subtotal,discount,shipping,tax,fee,total,included_tax,payment_attempt,payment_state,payment_reference,country
'-3Xk0mJ1RZ6uYw8dTq2LbA,completed,'=1+1\u001b[2J,zoë;'@SUM(A1),zoe@shop.example,2026-03-01 12:00:00,2026-03-01 12:02:00,EUR,28.00,-0.05,4.90,0.00,0.00,32.85,5.24,2,completed,pi_1,DE
p3Xk0mJ1RZ6uYw8dTq2LbA,open,,,,2026-03-02 08:00:00,,JPY,700,0,0,0,0,,0,,,,
`,
		"show -3Xk0mJ1RZ6uYw8dTq2LbA": `
checkout   -3Xk0mJ1RZ6uYw8dTq2LbA
state      completed
order      =1+1\u001b[2J
cart       VfJ5qRGqkUeRDJYwGD4cRw
customer   zoë;@SUM(A1)
e-mail     zoe@shop.example
ship to    Zoë\nstate  open, Berlin, DE
private    tax=txc_1
hold       2 of "sku:MUG", limit 10
opened     2026-03-01 12:00:00 UTC
completed  2026-03-01 12:02:00 UTC
payment    attempt 2, completed, started 2026-03-01 12:01:00 UTC
reference  pi_1

     28.00 EUR  2 × MUG  at 14.00 EUR
     28.00 EUR  subtotal
     -0.05 EUR  discount SPRING: Spring\u202e
      4.90 EUR  shipping: Standard
      5.24 EUR  included tax: VAT
     32.85 EUR  total
`,
	} {
		if got, _ := checkouts(t, 0, args); "\n"+got != want {
			t.Errorf("%s printed\n%s\nwant%s", args, got, want)
		}
	}
}

func TestCSVCountry(t *testing.T) {
	billing := &client.Address{Country: "AT"}
	for want, checkout := range map[string]*client.Checkout{
		",DE\n": {BillingAddress: billing, ShippingAddress: &client.Address{Country: "DE"}},
		",AT\n": {BillingAddress: billing},
		",FR\n": {Country: new("FR")},
	} {
		var out strings.Builder
		const withHeader = false
		err := printCheckoutRecord(&out, checkout, withHeader)
		if err != nil || !strings.HasSuffix(out.String(), want) {
			t.Errorf("got %q and error %v, want the suffix %q", &out, err, want)
		}
	}
}

func TestCheckoutsFlags(t *testing.T) {
	output, query := checkouts(t, 0, "list --order-id A&1 --customer-id zoë --state canceled --completed-from 2026-03-01 "+
		"--completed-before 2026-04-01T02:00:00+02:00 --payment-reference pi_1+2 --newest-first --limit 1 --json")
	const want = "completed_before=2026-04-01T00%3A00%3A00Z&completed_from=2026-03-01T00%3A00%3A00Z&customer_id=zo%C3%AB&limit=100&order=newest&order_id=A%261&payment_reference=pi_1%2B2&state=cancelled"
	if query != want || strings.Count(output, "\n") != 1 || !strings.HasPrefix(output, `{"id":`) {
		t.Errorf("query %s, want %s; output %s", query, want, output)
	}
	for args, want := range map[string]string{
		"list --order-id=":             "must not be empty",
		"list --cart-id 17":            "not a cart id",
		"list --state sold":            checkoutStates,
		"list --completed-from monday": "must be a timestamp",
		"list --csv --json":            "together",
		"show":                         "one checkout id",
		"show A-1042":                  "cartd checkouts list shows the ids",
	} {
		if output, _ := checkouts(t, 2, args); !strings.Contains(output, want) {
			t.Errorf("%s: got %q, want %q", args, output, want)
		}
	}
}

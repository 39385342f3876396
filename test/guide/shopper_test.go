//go:build release && unix

package guide

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"cartd/api/client"
	"cartd/test/internal/harness"
)

// mugTotal is the price of a mug and its shipping on the page.
const mugTotal = 1400 + 490

// delivery has all that the shop needs to know. Its street makes the shop verify signatures of text beyond ASCII.
const delivery = `{"email":"ada@shop.example","shipping_option":"standard",
	"shipping_address":{"name":"Ada","line1":"Kärntner Ring 1","postal_code":"1010","city":"Wien","country":"AT"}}`

// A shopper sends the requests that <cartd-cart pay> would, for one checkout.
type shopper struct {
	*project
	as       []string // the headers that identify the shopper
	checkout string
}

func (p *project) guest() shopper {
	created := harness.Expect(p.t, http.StatusCreated, p.node, "POST", "/v1/carts", `{"currency":"EUR"}`)
	return p.checkOut(created.Cart.ID, "Cart-Token", created.Cart.Token)
}

// customer logs in to the shop, and uses the token on the shop's page.
func (p *project) customer() shopper {
	p.t.Helper()
	cookies, err := cookiejar.New(nil)
	harness.NoError(p.t, err)
	page := p.framework.logIn(p, &http.Client{Jar: cookies})
	token := regexp.MustCompile(`<meta name="cartd-jwt" content="([^"]+)"`).FindStringSubmatch(page)
	if token == nil {
		p.t.Fatalf("the page has no token after the login:\n%s", page)
	}
	as := []string{"Authorization", "Bearer " + token[1]}
	return p.checkOut(harness.Expect(p.t, http.StatusOK, p.node, "GET", "/v1/me/cart?currency=EUR", "", as...).Cart.ID, as...)
}

// checkOut opens a checkout for a mug.
func (p *project) checkOut(cartID string, as ...string) shopper {
	p.t.Helper()
	cart := "/v1/carts/" + cartID
	harness.Expect(p.t, http.StatusOK, p.node, "POST", cart+"/line-items", `{"sku":"MUG"}`, as...)
	seen := harness.Expect(p.t, http.StatusOK, p.node, "PATCH", cart, delivery, as...)
	headers := append([]string{"Cart-Context", seen.Header.Get("Cart-Context")}, as...)
	opened := harness.Expect(p.t, http.StatusCreated, p.node, "POST", cart+"/checkout", harness.ExpectedTotal(mugTotal), headers...)
	return shopper{p, as, harness.Decode[client.Checkout](p.t, opened).ID}
}

// pay returns the URL of the provider's page.
func (s shopper) pay() string {
	s.t.Helper()
	return *s.expect("action-required", "pay", `{"fields":{"terms":"on"}}`).URL
}

// expect calls pay or settle, and requires a status.
func (s shopper) expect(status client.PaymentResultStatus, route, body string) client.PaymentResult {
	s.t.Helper()
	response := s.post(route, body)
	result := harness.Decode[client.PaymentResult](s.t, response)
	if result.Status != status {
		s.t.Fatalf("%s: got %s, want the status %s", route, response.Body, status)
	}
	return result
}

func (s shopper) post(route, body string) harness.Response {
	s.t.Helper()
	response := s.node.Must("POST", "/v1/checkouts/"+s.checkout+"/"+route, body, s.as...)
	if response.Status != http.StatusOK {
		s.t.Fatalf("%s: got %d %s", route, response.Status, response.Body)
	}
	return response
}

// withKey returns a caller for the same checkout that has the shop's key.
func (s shopper) withKey() shopper {
	s.as = []string{"Authorization", "Bearer " + s.secret("CARTD_API_KEY")}
	return s
}

// returnURL is where the provider must send the shopper.
func (s shopper) returnURL() string { return s.url + "/?cartd_checkout=" + s.checkout }

// submit gets a page, or posts a form to it. It returns the URL and the text of the page that it arrives at.
func submit(t *testing.T, browser *http.Client, target string, form url.Values) (arrived, page string) {
	t.Helper()
	method := http.MethodGet
	if form != nil {
		method = http.MethodPost
	}
	request, err := http.NewRequestWithContext(t.Context(), method, target, strings.NewReader(form.Encode()))
	harness.NoError(t, err)
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	response, err := browser.Do(request)
	harness.NoError(t, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusOK {
		t.Fatalf("%s %s: status %d, error %v:\n%s", method, target, response.StatusCode, err, text)
	}
	return response.Request.URL.String(), string(text)
}

// send posts a body to the shop.
func (p *project) send(path, body string, header http.Header) (status int, text string) {
	p.t.Helper()
	request, err := http.NewRequestWithContext(p.t.Context(), http.MethodPost, p.url+path, strings.NewReader(body))
	harness.NoError(p.t, err)
	request.Header = header
	request.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(request)
	harness.NoError(p.t, err)
	defer response.Body.Close()
	data, err := io.ReadAll(response.Body)
	harness.NoError(p.t, err)
	return response.StatusCode, string(data)
}

// signature returns the headers with which cartd would send body.
func signature(t *testing.T, secret string, at time.Time, body string) http.Header {
	t.Helper()
	signer, err := standardwebhooks.NewWebhook(secret)
	harness.NoError(t, err)
	signed, err := signer.Sign("msg_1", at, []byte(body))
	harness.NoError(t, err)
	return http.Header{"Webhook-Id": {"msg_1"}, "Webhook-Timestamp": {strconv.FormatInt(at.Unix(), 10)}, "Webhook-Signature": {signed}}
}

// sendSigned posts a body to the shop as cartd would.
func (p *project) sendSigned(path, body string) (status int, text string) {
	p.t.Helper()
	return p.send(path, body, signature(p.t, p.secret("CARTD_WEBHOOK_SECRET"), time.Now(), body))
}

// A reply is a response of the payment endpoint. Its state is "error" if the endpoint failed.
type reply struct{ State, Reference, Message string }

// ask sends a request to the payment endpoint, without the node.
func (p *project) ask(request map[string]any) (r reply) {
	p.t.Helper()
	body, err := json.Marshal(request)
	harness.NoError(p.t, err)
	status, text := p.sendSigned("/cartd/payment", string(body))
	if status != http.StatusOK {
		return reply{State: "error"}
	}
	harness.NoError(p.t, json.Unmarshal([]byte(text), &r))
	return r
}

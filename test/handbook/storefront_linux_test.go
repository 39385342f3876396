package handbook

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"

	"cartd/api/client"
	"cartd/test/internal/harness"
)

// storefront sends a shop's requests to cartd through a machine's proxy.
type storefront struct {
	*machine
	callers byte // the last byte of the latest caller's address
}

func newStorefront(m *machine) *storefront { return &storefront{machine: m} }

// caller is a browser or a back end with an address of its own.
type caller struct {
	t      *testing.T
	client *http.Client
	header http.Header
}

func (s *storefront) newCaller() *caller {
	s.callers++
	return &caller{s.t, s.authority.client(s.t, net.IPv4(127, 1, 0, s.callers)), http.Header{"Origin": {shopURL}}}
}

func (s *storefront) backEnd() *caller {
	c := s.newCaller()
	c.header.Set("Authorization", "Bearer "+backEndVariable(s.o, "CARTD_API_KEY"))
	return c
}

func (s *storefront) customer(id string) *caller {
	c := s.newCaller()
	token := s.o.Start("set -a; . cartd-setup/backend.env; cartd token --sub " + id).Succeeds()
	c.header.Set("Authorization", "Bearer "+strings.TrimSpace(token))
	return c
}

// guest returns a new shopper, and the path of a cart with one unit of sku.
func (s *storefront) guest(sku string) (c *caller, cart string) {
	c = s.newCaller()
	created := c.expect(http.StatusCreated, "POST", "/v1/carts", fmt.Sprintf(`{"currency":"EUR","line_items":[{"sku":%q}]}`, sku))
	c.header.Set("Cart-Token", harness.Decode[struct{ Token string }](s.t, created).Token)
	c.header.Set("Cart-Context", created.Header.Get("Cart-Context"))
	return c, "/v1/carts/" + created.Cart.ID
}

func (c *caller) request(method, path, body string) *http.Request {
	c.t.Helper()
	r, err := http.NewRequest(method, cartsURL+path, strings.NewReader(body))
	harness.NoError(c.t, err)
	r.Header = c.header.Clone()
	if body != "" {
		r.Header.Set("Content-Type", "application/json")
	}
	return r
}

func (c *caller) expect(status int, method, path, body string) harness.Response {
	c.t.Helper()
	response, err := harness.Send(c.client, c.request(method, path, body))
	if err != nil || response.Status != status {
		c.t.Fatalf("%s %s: got status %d and error %v, want %d: %s", method, path, response.Status, err, status, response.Body)
	}
	return response
}

// openCheckout confirms the cart's current total, and expects the given status.
func (c *caller) openCheckout(status int, cart string) harness.Response {
	c.t.Helper()
	quote := harness.Decode[client.QuotedCart](c.t, c.expect(http.StatusOK, "POST", cart+"/quote", "")).Quote
	return c.expect(status, "POST", cart+"/checkout", harness.ExpectedTotal(quote.Total.Amount))
}

func (s *storefront) wantProxyWorks() {
	s.wantHeaders()
	s.wantSeparateLimits()
	s.wantLiveStream()
}

// wantHeaders checks the headers that a browser needs, and that the proxy accepts those of the size that docs/proxies.md
// asks for.
func (s *storefront) wantHeaders() {
	c, cart := s.guest("MUG")
	c.header.Set("X-Padding", strings.Repeat("x", 24<<10))
	header := c.expect(http.StatusOK, "GET", cart, "").Header
	if header.Get("Access-Control-Allow-Origin") != shopURL || header.Get("Strict-Transport-Security") == "" {
		s.t.Errorf("the response lacks the shop's origin or Strict-Transport-Security: %v", header)
	}
	s.o.Start("curl -fsS -o /dev/null " + cartsURL + "/back-office -o /dev/null " + cartsURL + "/cartd.js").Succeeds()
}

// wantSeparateLimits checks that each of 100 shoppers starts with a full rate limit. The absence of a 429 would not show
// that on a slow machine.
func (s *storefront) wantSeparateLimits() {
	full := ""
	for i := range 100 {
		left := s.newCaller().expect(http.StatusCreated, "POST", "/v1/carts", `{"currency":"EUR"}`).Header.Get("RateLimit")
		if i == 0 {
			full = left
		}
		if left != full || left == "" {
			s.t.Fatalf("shopper %d has the rate limit %q, and the first had %q", i+1, left, full)
		}
	}
	if output := s.o.Start("cartd status || true").Succeeds(); strings.Contains(output, "--trusted-proxy") {
		s.t.Errorf("the node does not trust the proxy:\n%s", output)
	}
}

// wantLiveStream checks that each event arrives while the stream is open, and before the next change.
func (s *storefront) wantLiveStream() {
	c, cart := s.guest("MUG")
	stream, err := c.client.Do(c.request("GET", cart+"/events", ""))
	harness.NoError(s.t, err)
	defer stream.Body.Close()
	if stream.ProtoMajor != 2 {
		s.t.Errorf("the stream uses %s, want HTTP/2", stream.Proto)
	}
	lines := bufio.NewScanner(stream.Body)
	awaitQuantity := func(quantity int) {
		for lines.Scan() {
			if strings.Contains(lines.Text(), fmt.Sprintf(`"total_quantity":%d,`, quantity)) {
				return
			}
		}
		s.t.Fatalf("the stream had status %d, and ended before the quantity %d: %v", stream.StatusCode, quantity, lines.Err())
	}
	awaitQuantity(1)
	c.expect(http.StatusOK, "POST", cart+"/line-items", `{"sku":"MUG"}`)
	awaitQuantity(2)
}

// wantLimitOfOne lets two shoppers open a checkout for the only print, and checks that just the first can pay.
func (s *storefront) wantLimitOfOne() {
	var checkouts [2]string
	for i := range checkouts {
		c, cart := s.guest("PRINT")
		checkouts[i] = "/v1/checkouts/" + c.openCheckout(http.StatusCreated, cart).Cart.ID
	}
	backEnd := s.backEnd()
	backEnd.expect(http.StatusOK, "POST", checkouts[0]+"/complete", "{}")
	backEnd.expect(http.StatusConflict, "POST", checkouts[1]+"/complete", "{}")
	s.wantSoldOut()
}

func (s *storefront) wantSoldOut() {
	c, cart := s.guest("PRINT")
	if rejected := c.openCheckout(http.StatusConflict, cart); !strings.Contains(string(rejected.Body), "hold_unavailable") {
		s.t.Errorf("the print is not sold out: %s", rejected.Body)
	}
}

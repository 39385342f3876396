package api

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"cartd/api/client"
	"cartd/cart/rules"
)

// cachingClient maintains a copy of its cart by applying minimal responses.
type cachingClient struct {
	*shop
	path        string
	credentials []string
	cart        client.Cart
	context     string
}

func newCachingClient(s *shop, path string, credentials ...string) *cachingClient {
	a := s.do("GET", path, "", credentials...).want(http.StatusOK)
	k := &cachingClient{shop: s, path: path, credentials: credentials, context: a.header.Get("Cart-Context")}
	a.decode(&k.cart)
	return k
}

func (k *cachingClient) request(method, path, body string, headers ...string) response {
	k.t.Helper()
	headers = slices.Concat(k.credentials, headers, []string{"Prefer", "return=minimal", "Cart-Context", k.context})
	return k.do(method, path, body, headers...).want(http.StatusOK)
}

// apply updates the cached cart from a response. It returns "whole" for a full response, or "+N -M" for a minimal
// response with N changed and M removed lines.
func (k *cachingClient) apply(a response) string {
	var batch struct{ Cart json.RawMessage }
	a.decode(&batch)
	if batch.Cart != nil {
		a.body = batch.Cart
	}
	var shown client.Cart
	a.decode(&shown)
	k.cart.Update(&shown)
	k.context = a.header.Get("Cart-Context")
	if a.header.Get("Preference-Applied") == "" {
		return "whole"
	}
	return fmt.Sprintf("+%d -%d", len(shown.LineItems), len(shown.RemovedLineItemIDs))
}

// change sends a write and checks that apply returns want. It then checks that the cached cart equals a fresh read.
func (k *cachingClient) change(want, method, path, body string, headers ...string) {
	k.t.Helper()
	a := k.request(method, path, body, headers...)
	if got := k.apply(a); got != want || !slices.Contains(a.header["Vary"], "Prefer") {
		k.t.Errorf("%s %s: got %s, want %s: %v %s", method, body, got, want, a.header, a.body)
	}
	if read := newCachingClient(k.shop, k.path, k.credentials...); !reflect.DeepEqual(k.cart, read.cart) || k.context != read.context {
		k.t.Errorf("%s %s: cached %+v with context %s, want %+v with context %s", method, body, k.cart, k.context, read.cart, read.context)
	}
	k.do("GET", k.path, "", append([]string{"If-None-Match", a.header.Get("ETag")}, k.credentials...)...).want(http.StatusNotModified)
}

const threeLines = `{"currency":"EUR","line_items":[{"sku":"C"},{"sku":"B"},{"sku":"A"}]}`

func TestMinimalResponses(t *testing.T) {
	owner := open(t, dev, longTimeout)
	for _, s := range []*shop{owner, open(t, longTimeout).forwardingTo(&handlerOwner{Handler: owner.handler})} {
		c := owner.create(threeLines)
		k, lines := newCachingClient(s, c.path), c.path+lineItemsPath
		k.change("+1 -0", "POST", lines, `{"sku":"B","unit_price":{"amount":5,"currency":"EUR"}}`)
		k.change("+1 -0", "POST", lines, `{"sku":"0"}`)
		k.change("+1 -0", "PATCH", lines+"/"+c.LineItems[0].ID, `{"metadata":{"gift":"yes"}}`)
		k.change("+0 -1", "DELETE", lines+"/"+c.LineItems[1].ID, "")
		k.change("+2 -1", "POST", c.path+"/operations", `{"operations":[{"type":"add","sku":"1"},{"type":"add","sku":"B"},{"type":"remove","sku":"C"}]}`)
		k.change("+0 -0", "PATCH", c.path, `{"note":"Ring twice"}`)
		k.change("+0 -0", "PUT", c.path+"/discount-codes/X", "")
		k.change("+0 -0", "DELETE", c.path+"/discount-codes/NONE", "")

		owner.do("POST", lines, `{"sku":"another's"}`).want(http.StatusOK)
		k.change("whole", "POST", lines, `{"sku":"A"}`)
		owner.do("DELETE", lines+"/"+c.LineItems[1].ID, "").want(http.StatusOK)
		k.change("whole", "DELETE", c.path+"/discount-codes/NONE", "")

		k.request("POST", lines, `{"sku":"A"}`, "Idempotency-Key", "lost")
		k.change("whole", "POST", lines, `{"sku":"A"}`, "Idempotency-Key", "lost")
		k.change("+0 -0", "POST", lines, `{"sku":"A"}`, "Idempotency-Key", "lost")
		k.change("+0 -4", "DELETE", lines, "")
	}
}

// The response is the whole cart if an earlier attempt already applied the write.
func TestRepeatedAttemptReturnsWholeCart(t *testing.T) {
	s := open(t, dev, longTimeout)
	owner := &handlerOwner{Handler: s.handler}
	k := newCachingClient(open(t, longTimeout).forwardingTo(dropResponse(owner), owner), s.create(threeLines).path)
	if got := k.apply(k.request("POST", k.path+lineItemsPath, `{"sku":"D"}`).wantUnits(4)); got != "whole" || len(k.cart.LineItems) != 4 {
		t.Errorf("%s: %+v", got, k.cart)
	}
}

func TestMinimalResponseWithoutContext(t *testing.T) {
	s := open(t, dev, longTimeout)
	c := s.create(threeLines)
	for _, lines := range []int{1, 3} { // the second request is a replay, which returns the whole cart
		a := s.do("POST", c.path+lineItemsPath, `{"sku":"A"}`, "Prefer", "return=minimal", "Idempotency-Key", "k").wantUnits(4)
		if len(a.cart().LineItems) != lines || a.header.Get("Cart-Context") != newCachingClient(s, c.path).context {
			t.Errorf("%v %s", a.header, a.body)
		}
	}
}

func TestASessionWithoutContextGetsTheWholeCart(t *testing.T) {
	s := open(t, dev, longTimeout)
	c := s.create(threeLines)
	server := httptest.NewServer(s.handler)
	defer server.Close()
	var session client.Session
	for _, want := range []string{"", "return=minimal"} {
		r, err := http.NewRequestWithContext(t.Context(), "PUT", server.URL+c.path+"/discount-codes/X", nil)
		if err != nil || client.Minimal(t.Context(), r) != nil {
			t.Fatal(err)
		}
		a, err := session.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		a.Body.Close()
		if a.Header.Get("Preference-Applied") != want {
			t.Errorf("want Preference-Applied %q, got %v", want, a.Header)
		}
	}
}

func TestMinimalResponsesForCustomer(t *testing.T) {
	m := openFullShop(t)
	ada := m.onBehalfOf("ada")
	k := newCachingClient(m.shop, cartsPath+m.do("GET", myCart, "", ada...).cart().ID, ada...)
	lines := k.path + lineItemsPath
	k.change("whole", "POST", lines, `{"sku":"A"}`)
	k.change("+1 -0", "POST", lines, `{"sku":"Z"}`)
	k.change("+3 -0", "POST", mergeRoute, m.create(threeLines).mergeBody())
	m.do("POST", k.path+"/checkout", "", append([]string{"Cart-Context", k.context}, ada...)...).want(http.StatusCreated).wantContains(`"total_quantity":5`)

	m.advance(rules.CustomerTimeToLive + time.Hour)
	k.change("+1 -3", "POST", lines, `{"sku":"A"}`)
	m.advance(rules.CustomerTimeToLive + time.Hour)
	k.change("whole", "DELETE", k.path+"/discount-codes/NONE", "") // expiry emptied the cart without a new event
	k.change("whole", "POST", lines, `{"sku":"B"}`)
}

// With concurrent writers, each client's cached lines still add up to the total in its latest response.
func TestMinimalResponsesWithConcurrentWriters(t *testing.T) {
	s := open(t, dev, longTimeout)
	c := s.create(threeLines)
	var writers sync.WaitGroup
	for who := range 3 {
		k := newCachingClient(s, c.path)
		writers.Go(func() {
			for i := range 5 << who {
				k.apply(k.request("POST", c.path+lineItemsPath, fmt.Sprintf(`{"sku":"%d-%d"}`, who, i)))
				if int64(len(k.cart.LineItems)) != k.cart.TotalQuantity {
					t.Errorf("the client has %d lines, want %d", len(k.cart.LineItems), k.cart.TotalQuantity)
				}
			}
		})
	}
	writers.Wait()
}

func TestPrefersMinimal(t *testing.T) {
	for headers, want := range map[string]bool{
		"return=minimal": true, `wait=5, Return = "minimal"; x=1`: true, "respond-async\nreturn=minimal": true,
		"": false, "return": false, "return=representation, return=minimal": false, "x; return=minimal": false,
		`x="\",return=minimal,"`: false, `x="\`: false,
	} {
		if prefersMinimal(strings.Split(headers, "\n")) != want {
			t.Errorf("%q: %t", headers, !want)
		}
	}
}

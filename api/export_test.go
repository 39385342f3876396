package api

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"cartd/api/client"
	"cartd/cart/checkout"
	"cartd/cart/checkout/sqlledger"
	"cartd/cart/rules"
)

// largeBytes is about the size of a cart after enlarge. largeCount such carts or checkouts need two pages.
const largeBytes, largeCount = 900_000, 7

// enlarge adds lines with long options to a cart.
func (m *fullShop) enlarge(cartPath string, credentials ...string) {
	m.t.Helper()
	for batch := range 18 {
		var adds []string
		for i := range 7 {
			var options []string
			for name := range 7 {
				options = append(options, fmt.Sprintf(`"o%d":"For Zed %01000d"`, name, batch*7+i))
			}
			adds = append(adds, `{"type":"add","sku":"MUG","options":{`+strings.Join(options, ",")+`}}`)
		}
		r := httptest.NewRequest("POST", cartPath+"/operations", strings.NewReader(`{"operations":[`+strings.Join(adds, ",")+`]}`))
		setHeaders(r, slices.Concat(credentials, []string{"Content-Type", "application/json"}))
		w := httptest.NewRecorder()
		m.handler.ServeHTTP(w, r) // validating each response would take most of the test's time
		if w.Code != http.StatusOK {
			m.t.Fatalf("got %d: %s", w.Code, w.Body)
		}
	}
}

// openLarge opens and cancels largeCount large checkouts with Zoe's email, and returns their ids.
func (m *fullShop) openLarge(cartPath string, credentials ...string) (ids []string) {
	m.t.Helper()
	m.enlarge(cartPath, credentials...)
	for i := range largeCount {
		m.advance(time.Second)
		body := fmt.Sprintf(`{"email":"zoe@shop.example","note":"%d"}`, i)
		seen := m.do("PATCH", cartPath, body, credentials...).want(200).header.Get("Cart-Context")
		opened := m.do("POST", cartPath+"/checkout", "", slices.Concat(credentials, []string{"Cart-Context", seen})...).want(201)
		location := opened.header.Get("Location")
		m.do("POST", location+"/cancel", "", m.storefront...).want(200)
		ids = append(ids, strings.TrimPrefix(location, checkoutsRoute+"/"))
	}
	return ids
}

// wantShortPages checks that a list has the given items, on several pages that are neither empty nor too large.
func (m *fullShop) wantShortPages(path string, want []string) {
	m.t.Helper()
	var got []string
	for cursor, more := "", true; more; more = cursor != "" {
		var page struct {
			Carts, Checkouts []struct{ ID string }
			Next             string `json:"next_cursor"`
		}
		m.do("GET", path+"&cursor="+cursor, "", m.admin...).want(200).decode(&page)
		items := append(page.Carts, page.Checkouts...)
		if len(items) == 0 || len(items) >= largeCount {
			m.t.Errorf("%s: a page has %d items", path, len(items))
		}
		for _, item := range items {
			got = append(got, item.ID)
		}
		cursor = page.Next
	}
	if !slices.Equal(got, want) {
		m.t.Errorf("%s: got %v, want %v", path, got, want)
	}
}

// meteredLedger fails the test if a call returns more than a page of checkouts.
type meteredLedger struct {
	*sqlledger.Ledger
	t *testing.T
}

func (l meteredLedger) check(rows []checkout.Row) {
	size := 0
	for _, r := range rows {
		size += r.Size()
	}
	if size > checkout.PageBytes+largeBytes {
		l.t.Errorf("one call returned %d bytes", size)
	}
}

func (l meteredLedger) List(ctx context.Context, q checkout.Query) ([]checkout.Row, bool, error) {
	rows, more, err := l.Ledger.List(ctx, q)
	l.check(rows)
	return rows, more, err
}

func (l meteredLedger) OfCarts(ctx context.Context, carts []rules.ID, q checkout.Query) ([]checkout.Row, bool, error) {
	rows, more, err := l.Ledger.OfCarts(ctx, carts, q)
	l.check(rows)
	return rows, more, err
}

func (l meteredLedger) GetAll(ctx context.Context, ids []checkout.ID) ([]checkout.Row, error) {
	rows, err := l.Ledger.GetAll(ctx, ids)
	l.check(rows)
	return rows, err
}

// forgetfulLedger cannot read checkouts a second time.
type forgetfulLedger struct {
	*sqlledger.Ledger
	err error
}

func (l forgetfulLedger) GetAll(context.Context, []checkout.ID) ([]checkout.Row, error) {
	return nil, l.err
}

// wantCutOff checks that a client cannot read a response to its end.
func (s *shop) wantCutOff(path string, credentials ...string) {
	s.t.Helper()
	server := httptest.NewServer(s.handler)
	defer server.Close()

	r := must(http.NewRequestWithContext(s.t.Context(), http.MethodGet, server.URL+path, nil))
	setHeaders(r, credentials)
	response, err := server.Client().Do(r)
	if err != nil {
		s.t.Fatal(err)
	}
	defer response.Body.Close()

	if n, err := io.Copy(io.Discard, response.Body); !errors.Is(err, io.ErrUnexpectedEOF) {
		s.t.Errorf("got status %d, %d bytes and error %v; want an unexpected end", response.StatusCode, n, err)
	}
}

func TestLargeCheckoutsSpanPages(t *testing.T) {
	for name, person := range map[string]string{"guest": zoe, "customer": "/v1/customers/zoe"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := openFullShop(t)
			sales := m.ledger.(*sqlledger.Ledger)
			m.shop = m.withLedger(meteredLedger{sales, t})
			c := m.cartScene()
			if name == "customer" {
				c.path, c.credentials = m.cartOf("zoe"), as("zoe")
			}
			ids := m.openLarge(c.path, c.credentials...)
			m.advance(time.Second)
			order := m.buy(c.path, "zoe@shop.example", c.credentials...)
			ids = append(ids, strings.TrimPrefix(order, checkoutsRoute+"/"))

			m.wantShortPages(checkoutsRoute+"?limit=100", ids)
			m.wantShortPages(checkoutsRoute+"?email=zoe@shop.example", ids)
			m.do("GET", checkoutsRoute+"?payment_state=failed", "", m.admin...).want(200).wantContains(`[],"next_cursor":null`)

			var export client.CustomerExport
			exported := m.do("GET", person, "", m.admin...).want(200)
			exported.decode(&export)
			if !slices.EqualFunc(export.Checkouts, ids, func(c client.Checkout, id string) bool { return c.ID == id }) {
				t.Errorf("the export has %d checkouts, want %v", len(export.Checkouts), ids)
			}
			if length := exported.header.Get("Content-Length"); length != "" {
				t.Errorf("the node held all %s bytes of the export at once", length)
			}

			m.withLedger(forgetfulLedger{sales, context.DeadlineExceeded}).wantCutOff(person, m.admin...)
			m.withLedger(forgetfulLedger{sales, nil}).wantCutOff(person, m.admin...)

			m.do("DELETE", person, `{"erase_options":true}`, m.admin...).want(204).wantOptions(len(ids))
			m.do("GET", checkoutsRoute, "", m.admin...).want(200).wantContains(ids[largeCount]).wantOmits("zoe@", "For Zed")
		})
	}
}

func TestLargeCartsSpanPages(t *testing.T) {
	t.Parallel()
	m := openFullShop(t)
	var ids []string
	for range largeCount {
		m.advance(time.Second)
		c := m.guestAt("zoe@shop.example", "High Road")
		m.enlarge(c.path, c.credentials...)
		ids = append(ids, strings.TrimPrefix(c.path, cartsPath))
	}

	// This cart has another kind, and its place is after carts that the store's first page leaves out.
	m.advance(time.Second)
	last := m.cartOf("zoe")
	m.do("PATCH", last, `{"email":"zoe@shop.example"}`, as("zoe")...).want(200)
	ids = append(ids, strings.TrimPrefix(last, cartsPath))

	// This cart has passed to another guest, so only a part of it is erased.
	m.advance(time.Second)
	shared := m.guestAt("zoe@shop.example", "High Road")
	m.buy(shared.path, "zoe@shop.example", shared.credentials...)
	m.advance(time.Second)
	m.do("PATCH", shared.path, `{"email":"bob@shop.example"}`, shared.credentials...).want(200)

	m.wantShortPages(cartsRoute+"?email=zoe@shop.example", ids)
	m.wantShortPages(cartsRoute+"?limit=100", append(ids, strings.TrimPrefix(shared.path, cartsPath)))
	m.wantGuest(largeCount, 1, 0)
	m.do("DELETE", zoe, "", m.admin...).want(204)
	m.wantGuest(0, 0, 0)
	m.do("GET", shared.path, "", m.admin...).want(200).wantContains("bob@").wantOmits("High Road")
}

func TestLargeCartsOfACustomerSpanPages(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := openFullShop(t)
		var ids []string
		for range largeCount {
			m.advance(time.Second)
			c := m.cartScene()
			m.enlarge(c.path, c.credentials...)
			m.merge(c.created, as("zoe")...).want(200)
			ids = append(ids, c.ID)
		}
		m.advance(time.Second)
		own := m.cartOf("zoe")
		m.do("PATCH", own, `{"note":"last"}`, as("zoe")...).want(200)
		ids = append(ids, strings.TrimPrefix(own, cartsPath))

		size := 0
		for _, c := range must(m.service.CartsOf(t.Context(), "zoe")) {
			size += c.Size()
		}
		if size > largeBytes/10 {
			t.Errorf("finding the carts kept %d bytes", size)
		}

		m.wantShortPages(cartsRoute+"?customer_id=zoe", ids)
		for _, node := range []*shop{m.shop, m.with(func(o *Options) { o.Checkouts = nil })} {
			var export client.CustomerExport
			node.do("GET", "/v1/customers/zoe", "", m.admin...).want(200).decode(&export)
			lacksLines := slices.ContainsFunc(export.Carts, func(c client.Cart) bool { return len(c.LineItems) == 0 })
			if len(export.Carts) != len(ids) || lacksLines {
				t.Errorf("the export has %d of %d carts; lines are missing: %v", len(export.Carts), len(ids), lacksLines)
			}
		}

		m.do("DELETE", "/v1/customers/zoe", "", m.admin...).want(204)
		m.wantListed(cartsRoute+"?limit=100", 0)
	})
}

func TestListsTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &Server{timeout: time.Minute, lists: make(turns, maxLists)}
		started, release := make(chan struct{}, 2*maxLists), make(chan struct{})
		list := asList(func(*Server, http.ResponseWriter, *http.Request) {
			started <- struct{}{}
			<-release
		})

		var requests sync.WaitGroup
		for range 2 * maxLists {
			requests.Go(func() { list(s, httptest.NewRecorder(), httptest.NewRequest("GET", cartsRoute, nil)) })
		}
		synctest.Wait()
		if len(started) != maxLists {
			t.Errorf("%d lists run at once, want %d", len(started), maxLists)
		}

		close(release)
		requests.Wait()
		if len(started) != 2*maxLists {
			t.Errorf("%d lists have run, want all", len(started))
		}
	})
}

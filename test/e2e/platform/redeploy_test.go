//go:build e2e

package platform

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"cartd/internal/testutil"
	"cartd/test/internal/harness"
)

// Shoppers log in and buy while a platform redeploys. They send no Cart-Context with their reads, so only the instances
// can keep a read from missing an acknowledged write.
func TestRedeploys(t *testing.T) {
	t.Parallel()
	p := newPlatform(t)
	running := p.launch()
	var stopping atomic.Bool
	var shopping sync.WaitGroup
	shoppers := make([]*shopper, 4)
	for i := range shoppers {
		s := newShopper(p, fmt.Sprint("customer-", i))
		shoppers[i] = s
		shopping.Go(func() {
			for !stopping.Load() {
				if err := s.visit(); err != nil {
					t.Errorf("%s: %v", s.name, err)
					return
				}
			}
		})
	}
	stop := func() { stopping.Store(true); shopping.Wait() }
	defer stop()
	awaitVisits := func() {
		for _, s := range shoppers {
			goal := s.visits.Load() + 1
			harness.Await(t, s.name+" completes a visit", func() bool { return s.visits.Load() >= goal || t.Failed() })
		}
		if t.Failed() {
			t.FailNow()
		}
	}

	deploys := testutil.Size(4, 20)
	for i := range deploys {
		if i > 0 && i%2 == 0 { // the other deploys follow each other too quickly for that
			awaitAlone(t, running)
		}
		awaitVisits()
		next := p.launch()
		awaitVisits()
		awaitVisits()
		if i%4 == 2 {
			p.kill(running)
		} else {
			p.retire(running)
		}
		running = next
	}
	awaitVisits()
	stop()

	p.retire(running)
	p.launch()
	var visits, sales, retries int
	for _, s := range shoppers {
		if err := s.audit(); err != nil {
			t.Errorf("%s, after all instances were replaced: %v", s.name, err)
		}
		visits, sales, retries = visits+int(s.visits.Load()), sales+len(s.sales), retries+s.retries
	}
	t.Logf("%d redeploys, %d logins, %d sales, %d retried requests", deploys, visits, sales, retries)
}

// shopper is the only writer of one customer's carts, and so knows exactly what each read must show.
type shopper struct {
	platform *platform
	name     string
	login    []string // the customer's own credentials
	backEnd  []string // the shop's, which may set prices

	cart    string // the path of the customer's cart
	want    harness.Quantities
	sales   map[string]int // units, by the path of the checkout
	visits  atomic.Int64
	retries int
}

func newShopper(p *platform, name string) *shopper {
	return &shopper{
		platform: p, name: name, login: p.merchant.Login(name, time.Hour), backEnd: p.merchant.BackEnd,
		want: make(harness.Quantities), sales: make(map[string]int),
	}
}

// visit fills a guest cart, logs in and adds another line. Every third visit ends with a purchase.
func (s *shopper) visit() error {
	created, err := s.send("POST", "/v1/carts", `{"currency":"EUR"}`, nil)
	if err != nil {
		return err
	}
	guest := harness.HeldByGuest(created)
	for units := 1; units <= 2; units++ {
		if err := s.add(guest.Path(), "MUG"); err != nil {
			return err
		}
		if _, err := s.read(guest.Path(), guest.As, harness.Quantities{"MUG": units}); err != nil {
			return err
		}
	}
	if _, err := s.send("POST", harness.MergePath, guest.Merging(), s.login); err != nil {
		return err
	}
	s.want["MUG"] += 2
	if _, err := s.readOwn(); err != nil {
		return err
	}
	if err := s.add(s.cart, "TEAPOT"); err != nil {
		return err
	}
	s.want["TEAPOT"]++
	seen, err := s.readOwn()
	if err == nil && s.visits.Load()%3 == 2 {
		err = s.buy(seen)
	}
	s.visits.Add(1)
	return err
}

func (s *shopper) add(cart, sku string) error {
	_, err := s.send("POST", cart+"/line-items", fmt.Sprintf(`{"sku":%q,"unit_price":{"amount":1000,"currency":"EUR"}}`, sku), s.backEnd)
	return err
}

func (s *shopper) buy(seen harness.Response) error {
	opened, err := s.send("POST", s.cart+"/checkout", "", slices.Concat(s.login, []string{"Cart-Context", seen.Header.Get("Cart-Context")}))
	if err != nil {
		return err
	}
	if _, err := s.send("POST", harness.CompletionPath(opened.Cart.ID), "{}", s.backEnd); err != nil {
		return err
	}
	s.sales["/v1/checkouts/"+opened.Cart.ID] = s.want["MUG"] + s.want["TEAPOT"]
	clear(s.want)
	_, err = s.readOwn()
	return err
}

// audit checks the customer's cart and all sales.
func (s *shopper) audit() error {
	_, err := s.readOwn()
	if len(s.sales) == 0 {
		err = errors.Join(err, errors.New("nothing was bought"))
	}
	for path, units := range s.sales {
		a, failure := s.send("GET", path, "", s.backEnd)
		var sale struct {
			State         string
			TotalQuantity int `json:"total_quantity"`
		}
		if failure != nil || json.Unmarshal(a.Body, &sale) != nil || sale.State != "completed" || sale.TotalQuantity != units {
			return errors.Join(err, failure, fmt.Errorf("%s is %s, want a sale of %d units", path, a.Body, units))
		}
	}
	return err
}

func (s *shopper) readOwn() (harness.Response, error) {
	a, err := s.read(harness.OwnCart, s.login, s.want)
	path := "/v1/carts/" + a.Cart.ID
	if err == nil && s.cart != "" && s.cart != path {
		return a, fmt.Errorf("the customer's cart moved from %s to %s", s.cart, path)
	}
	s.cart = path
	return a, err
}

func (s *shopper) read(path string, as []string, want harness.Quantities) (harness.Response, error) {
	a, err := s.send("GET", path, "", as)
	if got := a.Quantities(); err == nil && !maps.Equal(got, want) {
		err = fmt.Errorf("%s shows %v, but %v was acknowledged", path, got, want)
	}
	return a, err
}

// thinkTime precedes each request. It limits the load, and spaces the retries.
const thinkTime = 10 * time.Millisecond

// send repeats a request with one idempotency key while it gets no response or a 503, unless that locks the customer out.
func (s *shopper) send(method, path, body string, headers []string) (a harness.Response, err error) {
	headers = slices.Concat(headers, []string{"Idempotency-Key", rand.Text()})
	for deadline := time.Now().Add(20 * time.Second); time.Now().Before(deadline); s.retries++ {
		time.Sleep(thinkTime)
		a, err = s.platform.pick().Call(method, path, body, headers...)
		if err == nil && (a.Status != http.StatusServiceUnavailable || a.Problem.Type == "/problems/customers-unavailable") {
			break
		}
	}
	if err == nil && a.Status >= 300 {
		err = fmt.Errorf("%s %s: %d %s", method, path, a.Status, a.Body)
	}
	return a, err
}

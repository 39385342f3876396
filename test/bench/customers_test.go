//go:build release && linux

package bench

import (
	"cmp"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"cartd/internal/cartload/driver"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

const benchCustomers = 2000

// customerSet is a set of customers on one node. Each has a customer cart and a guest cart, both with five lines.
type customerSet struct {
	load
	node        *harness.Process
	names       []string
	own, guests []harness.HeldCart
}

// fiveAdds is a batch of operations that adds the lines of newCart to an existing cart.
var fiveAdds = strings.NewReplacer(`"currency":"EUR","line_items"`, `"operations"`, `{"sku"`, `{"type":"add","sku"`).Replace(newCart)

func newCustomerSet(b *testing.B, m *harness.Merchant, size int, node *harness.Process) *customerSet {
	c := &customerSet{load{tb: b, targets: targetsOf(node)}, node, make([]string, size), make([]harness.HeldCart, size), make([]harness.HeldCart, size)}
	c.each(16, size, func(client *driver.Client, i int) (err error) {
		do := func(r driver.Request) (res harness.Response) {
			body, failure := doChecked(client, r)
			err = cmp.Or(err, failure, json.Unmarshal(body, &res.Cart))
			return res
		}
		c.names[i] = rand.Text()
		as := m.Login(c.names[i], time.Hour)
		c.own[i] = harness.HeldCart{ID: do(requestAs(as, "GET", "/v1/me/cart?currency=EUR", "")).Cart.ID, As: as}
		do(requestAs(append(m.BackEnd, "Cart-Customer", c.names[i]), "POST", c.own[i].Path()+"/operations", fiveAdds))
		c.guests[i] = harness.HeldByGuest(do(requestAs(m.BackEnd, "POST", "/v1/carts", newCart)))
		return err
	})
	return c
}

// cost sends the request the given number of times for each customer. It returns the node's CPU time per request in µs,
// including the time to save the changes.
func (c *customerSet) cost(times int, request func(customer int) driver.Request) float64 {
	used := func() float64 {
		awaitSaved([]*harness.Process{c.node})
		return cpuOf(c.tb, c.node.Cmd.Process.Pid)
	}
	before, n := used(), times*len(c.own)
	c.each(32, n, func(client *driver.Client, i int) error {
		_, err := doChecked(client, request(i%len(c.own)))
		return err
	})
	return (used() - before) * 1e6 / float64(n)
}

// read returns the cost of reading the carts. As a side effect, it wakes idle carts.
func (c *customerSet) read(times int, carts []harness.HeldCart) float64 {
	return c.cost(times, func(i int) driver.Request { return requestAs(carts[i].As, "GET", carts[i].Path(), "") })
}

func doChecked(client *driver.Client, r driver.Request) (body []byte, err error) {
	a, err := asShopper(client, r)
	if err == nil && a.Status >= http.StatusMultipleChoices {
		err = fmt.Errorf("%s %s: %s", r.Method, r.Path, a.Body)
	}
	return a.Body, err
}

func requestAs(as []string, method, path, body string) driver.Request {
	r := driver.Request{Method: method, Path: path, Body: body}
	for header := range slices.Chunk(as, 2) {
		r.Header = append(r.Header, driver.Field{Name: header[0], Value: header[1]})
	}
	if body != "" {
		r.Header = append(r.Header, jsonHeader...)
	}
	return r
}

// addCPURatio records, for each round, the CPU time in one as a multiple of that in other.
func (res *results) addCPURatio(what string, limit float64, one, other []float64) {
	a := measurement{name: fmt.Sprintf("%s: CPU time, %.0f vs. %.0f µs", what, harness.SpreadOf(one).Middle, harness.SpreadOf(other).Middle), unit: "×", limit: limit}
	for i := range one {
		a.values = append(a.values, one[i]/other[i])
	}
	res.measurements = append(res.measurements, a)
}

// measureJWT compares reads of customer carts, which use a JWT, with reads of guest carts. The two alternate.
func measureJWT(b *testing.B, res *results) {
	m := harness.NewMerchant(b)
	c := newCustomerSet(b, m, benchCustomers, harness.Start(b, b.TempDir(), m.Args()...))
	c.read(1, c.own)
	c.read(1, c.guests)
	var withJWT, withToken []float64
	for range *benchRounds {
		var own, guests, batches float64
		for began := time.Now(); time.Since(began) < *benchDuration; batches++ {
			own, guests = own+c.read(10, c.own), guests+c.read(10, c.guests)
		}
		withJWT, withToken = append(withJWT, own/batches), append(withToken, guests/batches)
	}
	res.addCPURatio("read with a JWT vs. with a Cart-Token", 1.1, withJWT, withToken)
}

// measureMerge compares the cost of a login merge with that of an add. A merge saves two carts, so it is compared both
// with a single add, which saves one, and with one of many adds that share a snapshot, as in measureCall.
func measureMerge(b *testing.B, res *results) {
	m := harness.NewMerchant(b)
	node := harness.Start(b, b.TempDir(), m.Args()...)
	var merged, single, ofMany []float64
	for range *benchRounds {
		c := newCustomerSet(b, m, 2*benchCustomers, node)
		c.read(1, c.own)
		c.read(1, c.guests)
		merged = append(merged, c.cost(1, func(i int) driver.Request {
			return requestAs(c.own[i].As, "POST", harness.MergePath, c.guests[i].Merging())
		}))

		c = newCustomerSet(b, m, 2*benchCustomers, node)
		c.read(1, c.guests)
		add := func(i int) driver.Request {
			return requestAs(m.BackEnd, "POST", c.guests[i].Path()+addPath, adds[i%len(adds)])
		}
		single, ofMany = append(single, c.cost(1, add)), append(ofMany, c.cost(10, add))
	}
	res.addCPURatio("merge of two five-line carts vs. a single add, one node", 4, merged, single)
	res.addCPURatio("the same vs. one of ten adds to a cart", 4, merged, ofMany)
}

// measureErasure measures the time to erase a customer who has logged in and opened a checkout.
func measureErasure(b *testing.B, res *results) {
	const customers = 10
	m := harness.NewMerchant(b)
	region := harness.NewCluster(b, 3, pgtest.Start(b).URL, m.Args()...)
	for setup, node := range []*harness.Process{harness.Start(b, b.TempDir(), m.Args()...), region.Node(0).Process} {
		a := measurement{name: fmt.Sprintf("slowest of %d erasures of a customer, %s", customers, setups[oneNode+setup].name), unit: " ms", limit: 1000}
		for range *benchRounds {
			c := newCustomerSet(b, m, customers, node)
			var slowest time.Duration
			for i, name := range c.names {
				node.Merge(c.guests[i], c.own[i])
				node.Offer(c.own[i])
				began := time.Now()
				harness.Expect(b, http.StatusNoContent, node, "DELETE", harness.CustomerPath(name), "", m.Office...)
				slowest = max(slowest, time.Since(began))
			}
			a.values = append(a.values, slowest.Seconds()*1000)
		}
		res.measurements = append(res.measurements, a)
	}
}

//go:build linux

package main

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"cartd/internal/loadgen"
	"cartd/internal/pgtest"
)

const benchCustomers = 2000

// clientele is the customers of some nodes. Each has a cart of five lines, and another one as a guest.
type clientele struct {
	load
	nodes       []*process
	names       []string
	own, guests []heldCart
}

// fiveAdds gives a customer's cart the lines of newCart.
var fiveAdds = strings.NewReplacer(`"currency":"EUR","line_items"`, `"operations"`, `{"sku"`, `{"type":"add","sku"`).Replace(newCart)

func newClientele(b *testing.B, m *merchant, size int, nodes ...*process) *clientele {
	c := &clientele{load: load{tb: b, targets: targetsOf(nodes...)}, nodes: nodes}
	for i := range size {
		n, name := nodes[i%len(nodes)], rand.Text()
		own := n.cartOf(m.login(name, time.Hour), "EUR")
		expect(b, http.StatusOK, n, "POST", own.path()+"/operations", fiveAdds, append(m.backEnd, "Cart-Customer", name)...)
		guest := heldByGuest(expect(b, http.StatusCreated, n, "POST", "/v1/carts", newCart, m.backEnd...))
		c.names, c.own, c.guests = append(c.names, name), append(c.own, own), append(c.guests, guest)
	}
	return c
}

// cost makes a request for each customer, so many times, and returns the µs of processor that the nodes take for one, until
// it is saved.
func (c *clientele) cost(times int, request func(customer int) loadgen.Request) float64 {
	used := func() (seconds float64) {
		settle(c.nodes)
		for _, n := range c.nodes {
			seconds += cpuOf(c.tb, n.cmd.Process.Pid)
		}
		return seconds
	}
	before, n := used(), times*len(c.own)
	c.each(32/len(c.nodes), n, func(client *loadgen.Client, i int) error {
		a, err := client.Do(request(i % len(c.own)))
		if err == nil && a.Status != http.StatusOK {
			err = fmt.Errorf("%d %s", a.Status, a.Body)
		}
		return err
	})
	return (used() - before) * 1e6 / float64(n)
}

func requestAs(as []string, method, path, body string) loadgen.Request {
	r := loadgen.Request{Method: method, Path: path, Body: body, Header: []loadgen.Field{{Name: as[0], Value: as[1]}}}
	if body != "" {
		r.Header = append(r.Header, ofJSON...)
	}
	return r
}

// ratioOf enters the processor time of one request as a multiple of another's, by round.
func (z *results) ratioOf(what string, reach float64, one, other []float64) {
	a := aim{what: fmt.Sprintf("%s: processor time, %.0f to %.0f µs", what, spreadOf(one).middle, spreadOf(other).middle), unit: "×", reach: reach}
	for i := range one {
		a.measured = append(a.measured, one[i]/other[i])
	}
	z.aims = append(z.aims, a)
}

// measureJWT reads customers' carts and guests' by turns.
func measureJWT(b *testing.B, z *results) {
	m := newMerchant(b)
	c := newClientele(b, m, benchCustomers, start(b, b.TempDir(), m.args()...))
	read := func(carts []heldCart) float64 {
		return c.cost(10, func(i int) loadgen.Request { return requestAs(carts[i].as, "GET", carts[i].path(), "") })
	}
	read(c.own) // all are unpacked
	read(c.guests)
	var withJWT, withToken []float64
	for range *benchRounds {
		var own, guests, turns float64
		for began := time.Now(); time.Since(began) < *benchDuration; turns++ {
			own, guests = own+read(c.own), guests+read(c.guests)
		}
		withJWT, withToken = append(withJWT, own/turns), append(withToken, guests/turns)
	}
	z.ratioOf("read with a JWT, to one with a Cart-Token", 1.1, withJWT, withToken)
}

// measureMerge has each guest add a unit, and then log in: each cart is saved once for either.
func measureMerge(b *testing.B, z *results) {
	m := newMerchant(b)
	node := start(b, b.TempDir(), m.args()...)
	var merged, added []float64
	for range *benchRounds {
		c := newClientele(b, m, 2*benchCustomers, node)
		added = append(added, c.cost(1, func(i int) loadgen.Request {
			return requestAs(m.backEnd, "POST", c.guests[i].path()+addPath, adds[i%len(adds)])
		}))
		merged = append(merged, c.cost(1, func(i int) loadgen.Request { return requestAs(c.own[i].as, "POST", mergePath, c.guests[i].merging()) }))
	}
	z.ratioOf("merge of two carts of five lines, to an add, one node", 4, merged, added)
}

// measureErasure erases customers who have logged in and opened a checkout.
func measureErasure(b *testing.B, z *results) {
	const customers = 10
	m := newMerchant(b)
	for setup, node := range []*process{oneNode: start(b, b.TempDir(), m.args()...), threeNodes: newCluster(b, 3, pgtest.Start(b).URL, m.args()...).node(0).process} {
		if node == nil {
			continue
		}
		a := aim{what: fmt.Sprintf("slowest of %d erasures of a customer, %s", customers, setups[setup].name), unit: " ms", reach: 1000}
		for range *benchRounds {
			c := newClientele(b, m, customers, node)
			var slowest time.Duration
			for i, name := range c.names {
				node.merge(c.guests[i], c.own[i])
				node.offer(c.own[i])
				began := time.Now()
				expect(b, http.StatusNoContent, node, "DELETE", customerPath(name), "", m.office...)
				slowest = max(slowest, time.Since(began))
			}
			a.measured = append(a.measured, slowest.Seconds()*1000)
		}
		z.aims = append(z.aims, a)
	}
}

package main

import (
	"crypto/rand"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"
)

// newcomer is a guest of the first release who wants to log in and buy, and is told to wait until no node of it is left.
type newcomer struct {
	mixedRegion
	as         []string
	guest, own heldCart
	units      int // in her own cart, if she has one
}

func (r mixedRegion) newcomer() *newcomer {
	r.t.Helper()
	c := &newcomer{mixedRegion: r, as: []string{"Cart-Customer", rand.Text()}}
	c.browse()
	return c
}

func (c *newcomer) browse() {
	c.guest = c.node(0).guest("EUR")
	c.node(0).operate(c.guest, "set", "MUG", 2)
}

func (c *newcomer) try(outdated []int) {
	c.t.Helper()
	for i, n := range c.nodes {
		if len(outdated) == 0 {
			c.wantServed(n)
		} else if !slices.Contains(outdated, i) {
			c.wantPending(n)
		}
	}
}

func (c *newcomer) wantPending(n *clusterNode) {
	c.t.Helper()
	seen := n.insist("GET", c.guest.path(), "").header.Get("Cart-Context")
	for _, a := range []answer{
		n.must("GET", "/v1/me/cart?currency=USD", "", c.as...),
		n.must("POST", mergePath, c.guest.merging(), c.as...),
		n.must("POST", c.guest.path()+"/checkout", "", "Cart-Context", seen),
		n.must("DELETE", customerPath(c.as[1]), ""),
	} {
		if a.status != http.StatusServiceUnavailable || a.problem.Type != "/problems/upgrade-pending" || a.header.Get("Retry-After") == "" {
			c.t.Errorf("beside the first release: %d %v %s", a.status, a.header, a.body)
		}
	}
}

// wantServed merges two guests' carts, and buys all but the second one: that is there at her next visit, whichever release
// has held her cart meanwhile.
func (c *newcomer) wantServed(n *clusterNode) {
	c.t.Helper()
	c.own = n.cartOf(c.as, "EUR")
	logIn := func() {
		c.everywhere(c.guest.path(), time.Now().Add(time.Minute))
		n.merge(c.guest, c.own)
		c.wantUnits(c.units + 2)
		c.browse()
	}
	logIn()
	checkout := n.offer(c.own)
	logIn()
	n.insist("POST", checkout+"/complete", "{}")
	c.wantUnits(2)
}

func (c *newcomer) wantUnits(units int) {
	c.t.Helper()
	c.units = units
	for i, n := range c.nodes {
		await(c.t, fmt.Sprintf("node %d shows her %d mugs", i, units), func() bool {
			return maps.Equal(n.must("GET", c.own.path(), "", c.as...).quantities(), bySKU{"MUG": units})
		})
	}
}

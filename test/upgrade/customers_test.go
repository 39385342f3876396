//go:build release

package upgrade

import (
	"crypto/rand"
	"fmt"
	"maps"
	"time"

	"cartd/test/internal/harness"
)

// newcomer is a guest who logs in and buys, again and again, during an upgrade.
type newcomer struct {
	mixedRegion
	as         []string
	guest, own harness.HeldCart
	units      int // in the customer cart, if it exists
}

func (r mixedRegion) newcomer() *newcomer {
	r.T.Helper()
	c := &newcomer{mixedRegion: r, as: []string{"Cart-Customer", rand.Text()}}
	c.browse()
	return c
}

func (c *newcomer) browse() {
	c.guest = c.Node(0).Guest("EUR")
	c.Node(0).Operate(c.guest, "set", "MUG", 2)
}

func (c *newcomer) buyEverywhere() {
	c.T.Helper()
	for _, n := range c.Nodes {
		c.wantServed(n)
	}
}

// wantServed merges two guest carts, and buys everything except the units of the second. These must still be in the
// customer cart at the next call, whichever release held the cart meanwhile.
func (c *newcomer) wantServed(n *harness.ClusterNode) {
	c.T.Helper()
	c.own = n.CartOf(c.as, "EUR")
	logIn := func() {
		c.Everywhere(c.guest.Path(), time.Now().Add(time.Minute))
		n.Merge(c.guest, c.own)
		c.wantUnits(c.units + 2)
		c.browse()
	}
	logIn()
	checkout := n.Offer(c.own)
	logIn()
	n.Insist("POST", checkout+"/complete", "{}")
	c.wantUnits(2)
}

func (c *newcomer) wantUnits(units int) {
	c.T.Helper()
	c.units = units
	for i, n := range c.Nodes {
		harness.Await(c.T, fmt.Sprintf("node %d shows %d mugs in the customer cart", i, units), func() bool {
			return maps.Equal(n.Must("GET", c.own.Path(), "", c.as...).Quantities(), harness.Quantities{"MUG": units})
		})
	}
}

//go:build release

package upgrade

import (
	"crypto/rand"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"cartd/test/internal/harness"
)

// newcomer is a guest who tries to log in and buy during an upgrade. These requests must return upgrade-pending until
// no 0.1.0 node is left.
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

func (c *newcomer) try(outdated []int) {
	c.T.Helper()
	for i, n := range c.Nodes {
		if len(outdated) == 0 {
			c.wantServed(n)
		} else if !slices.Contains(outdated, i) {
			c.wantPending(n)
		}
	}
}

func (c *newcomer) wantPending(n *harness.ClusterNode) {
	c.T.Helper()
	seen := n.Insist("GET", c.guest.Path(), "").Header.Get("Cart-Context")
	for _, a := range []harness.Response{
		n.Must("GET", "/v1/me/cart?currency=USD", "", c.as...),
		n.Must("POST", harness.MergePath, c.guest.Merging(), c.as...),
		n.Must("POST", c.guest.Path()+"/checkout", "", "Cart-Context", seen),
		n.Must("DELETE", harness.CustomerPath(c.as[1]), ""),
	} {
		if a.Status != http.StatusServiceUnavailable || a.Problem.Type != "/problems/upgrade-pending" || a.Header.Get("Retry-After") == "" {
			c.T.Errorf("with a node of 0.1.0 in the region: got %d %v %s, want 503 upgrade-pending with Retry-After", a.Status, a.Header, a.Body)
		}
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

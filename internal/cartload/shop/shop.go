// Package shop simulates the shoppers of a load test. [Open] creates a cart for each shopper. [Generator.Run] then
// derives each request from its sequence number and sends it once, without retries.
package shop

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"cartd/internal/cartload/endpoint"
)

// currency is the currency of all carts.
const currency = "GBP"

// Options describe the products, the carts and the shoppers' behavior.
type Options struct {
	Carts       int // number of carts in use, one per shopper
	MinLines    int // fewest lines in a new cart
	MaxLines    int
	CartWrites  int
	Products    int
	ProductSkew float64
	CartSkew    float64
	Mix         []float64 // weight of each kind of request
	Weights     []float64 // weight of each region
	Roaming     bool
	Prices      bool
	Seed        uint64

	Connections int           // maximum concurrent requests
	Timeout     time.Duration // limit for the wait for a connection, and again for the response
}

// shop holds the shoppers and their carts. Each request depends only on the seed and its number, not on the worker that
// sends it.
type shop struct {
	Options
	servers  endpoint.Servers
	targets  []string
	regions  [][]int // target indexes per region
	shoppers []shopper

	kinds, shopperOdds, productOdds, regionOdds distribution
	// first is the number of the current load's first request. Each load uses a separate range of numbers.
	first uint64
}

// shopper uses a succession of carts, always with the same products.
type shopper struct {
	target   int // ignored if shoppers roam
	products []int
	cart     atomic.Pointer[activeCart]
}

// activeCart is a shopper's current cart.
type activeCart struct {
	path, token string
	context     atomic.Pointer[string] // Cart-Context of the last response
	writes      atomic.Int64
}

func newShop(o Options, at endpoint.Servers) *shop {
	s := &shop{
		Options: o, servers: at, targets: at.Targets(), shoppers: make([]shopper, o.Carts),
		kinds: newDistribution(o.Mix), shopperOdds: zipf(o.Carts, o.CartSkew),
		productOdds: zipf(o.Products, o.ProductSkew), regionOdds: newDistribution(o.Weights),
	}
	n := 0
	for _, r := range at.Regions {
		var targets []int
		for range r.Targets {
			targets = append(targets, n)
			n++
		}
		s.regions = append(s.regions, targets)
	}
	random := rand.New(rand.NewPCG(o.Seed, 1<<63)) // a stream number that no request uses
	for i := range s.shoppers {
		sh := &s.shoppers[i]
		sh.target = s.drawTarget(random)
		for lines := o.MinLines + random.IntN(o.MaxLines-o.MinLines+1); len(sh.products) < lines; {
			// Step to the next unused product instead of drawing again, which could take long once the popular ones are
			// in the cart.
			p := s.productOdds.draw(random)
			for slices.Contains(sh.products, p) {
				p = (p + 1) % o.Products
			}
			sh.products = append(sh.products, p)
		}
	}
	return s
}

// drawTarget picks a region by weight, and then a random target in it.
func (s *shop) drawTarget(random *rand.Rand) int {
	targets := s.regions[s.regionOdds.draw(random)]
	return targets[random.IntN(len(targets))]
}

// line returns the JSON fields of a cart line, without the enclosing braces.
func (s *shop) line(product, units int) string {
	line := `"sku":"` + sku(product) + `","quantity":` + strconv.Itoa(units)
	if s.Prices {
		line += `,"title":"Article number ` + strconv.Itoa(product) +
			`","unit_price":{"amount":` + strconv.Itoa(100+product%9900) + `,"currency":"` + currency + `"}`
	}
	return line
}

func sku(product int) string { return "SKU-" + strconv.Itoa(product) }

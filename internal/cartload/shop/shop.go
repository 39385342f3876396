// Package shop has the shoppers of a load. [Open] gives each a cart; then each request of [Generator.Run] is one that a shopper
// makes, drawn by its number and sent once.
package shop

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"cartd/internal/cartload/endpoint"
)

// currency is that of all carts.
const currency = "GBP"

// Options say what is in a shop, and what its shoppers do.
type Options struct {
	Carts       int // at a time: each has a shopper
	MinLines    int // of a cart
	MaxLines    int
	CartWrites  int
	Products    int
	ProductSkew float64
	CartSkew    float64
	Mix         []float64 // weight of each visit
	Weights     []float64 // of each region
	Roaming     bool
	Prices      bool
	Seed        uint64

	Connections int           // requests at a time
	Timeout     time.Duration // of an answer
}

// shop is carts and their shoppers. What they do follows from the seed and the number of the request alone, whoever makes it.
type shop struct {
	Options
	servers  endpoint.Servers
	targets  []string
	regions  [][]int // the targets of each
	shoppers []shopper

	kinds, shopperOdds, productOdds, regionOdds distribution
	// first is the number of the first request of the present load. Each load has numbers of its own.
	first uint64
}

// shopper has one cart after the other, of the same products.
type shopper struct {
	target   int // unless it roams
	products []int
	cart     atomic.Pointer[activeCart]
}

// basket is a cart that was created.
type activeCart struct {
	path, token string
	context     atomic.Pointer[string] // of the last answer
	writes      atomic.Int64
}

func newShop(o Options, at endpoint.Servers) *shop {
	s := &shop{
		Options: o, servers: at, targets: at.Targets(), shoppers: make([]shopper, o.Carts),
		kinds: newDistribution(o.Mix), shopperOdds: zipf(o.Carts, o.CartSkew), productOdds: zipf(o.Products, o.ProductSkew), regionOdds: newDistribution(o.Weights),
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
	random := rand.New(rand.NewPCG(o.Seed, 1<<63)) // no request has that number
	for i := range s.shoppers {
		sh := &s.shoppers[i]
		sh.target = s.drawTarget(random)
		for lines := o.MinLines + random.IntN(o.MaxLines-o.MinLines+1); len(sh.products) < lines; {
			// Where the most popular ones are in the cart already, drawing one that is not may take long.
			p := s.productOdds.draw(random)
			for slices.Contains(sh.products, p) {
				p = (p + 1) % o.Products
			}
			sh.products = append(sh.products, p)
		}
	}
	return s
}

// place draws a target.
func (s *shop) drawTarget(random *rand.Rand) int {
	targets := s.regions[s.regionOdds.draw(random)]
	return targets[random.IntN(len(targets))]
}

// line is the fields of a line of a cart, in JSON.
func (s *shop) line(product, units int) string {
	line := `"sku":"` + sku(product) + `","quantity":` + strconv.Itoa(units)
	if s.Prices {
		line += `,"title":"Article number ` + strconv.Itoa(product) + `","unit_price":{"amount":` + strconv.Itoa(100+product%9900) + `,"currency":"` + currency + `"}`
	}
	return line
}

func sku(product int) string { return "SKU-" + strconv.Itoa(product) }

package shop

import (
	"context"
	"fmt"
	"maps"
	"strconv"

	"cartd/internal/cartload/meter"
	"cartd/internal/cartload/progress"
	"cartd/internal/cartload/result"
)

// Generator runs successive loads with one set of shoppers and carts.
type Generator struct {
	meter.Engine
	shop    *shop
	senders []*sender
}

// Open creates a cart for every shopper on the engine's servers, and returns a generator that is ready to run. The
// caller must close it.
func Open(ctx context.Context, o Options, e meter.Engine) (*Generator, error) {
	if err := e.Prepare(ctx); err != nil {
		return nil, err
	}
	s := newShop(o, e.Servers)
	g := &Generator{Engine: e, shop: s, senders: s.senders(o.Connections, o.Timeout)}
	g.MaxWait = o.Timeout
	for _, snd := range g.senders {
		g.Workers = append(g.Workers, snd.do)
	}
	first := &setup{shop: s}
	stopProgress := progress.Show(first, e.Stderr)
	defer stopProgress()
	if err := first.run(ctx, g.senders); err != nil {
		g.Close()
		return nil, err
	}
	return g, nil
}

// Close closes the generator's connections.
func (g *Generator) Close() {
	for _, snd := range g.senders {
		snd.close()
	}
}

// Run runs a load and returns its measurements. If ctx ends the load early, Run returns the partial result along with
// the error.
func (g *Generator) Run(ctx context.Context, l meter.Load) (*result.Result, error) {
	s := g.shop
	r, err := g.Engine.Run(ctx, l)
	s.first += 1 << 40 // more requests than any load can have
	r.Carts, r.Seed = s.Carts, s.Seed
	lines := strconv.Itoa(s.MinLines)
	if s.MaxLines > s.MinLines {
		lines += "-" + strconv.Itoa(s.MaxLines)
	}
	maps.Copy(r.Setup, result.Setup{
		"mix": shares(s.Mix, result.KindNames), "cart-lines": lines, "cart-writes": fmt.Sprint(s.CartWrites), "cart-skew": fmt.Sprint(s.CartSkew),
		"products": fmt.Sprint(s.Products), "product-skew": fmt.Sprint(s.ProductSkew), "prices": fmt.Sprint(s.Prices),
		"shoppers": map[bool]string{false: "sticky", true: "roaming"}[s.Roaming], "timeout": s.Timeout.String(),
		"durability": g.durability(),
	})
	if len(s.regions) > 1 {
		r.Setup["weights"] = shares(s.Weights, s.servers.RegionNames())
	}
	return r, err
}

// durability returns the most common Cart-Durability response header so far.
func (g *Generator) durability() string {
	writes, commonest := make(map[string]int64), "unknown"
	for _, snd := range g.senders {
		for held, n := range snd.durabilities {
			writes[held] += n
			if writes[held] > writes[commonest] {
				commonest = held
			}
		}
	}
	return commonest
}

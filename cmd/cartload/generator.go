package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"cartd/internal/loadgen"
)

// loadFlags is what the command line says of the shop, its shoppers, and the way to them.
type loadFlags struct {
	targets     []string
	weights     string
	connections int
	timeout     time.Duration
	headers     []string
	servers     []int

	carts       int
	cartLines   string
	cartWrites  int
	cartSkew    float64
	products    int
	productSkew float64
	mix         string
	shoppers    string
	arrivals    string
	prices      bool
	seed        uint64
}

func (f *loadFlags) flags(flags *pflag.FlagSet) {
	flags.StringSliceVar(&f.targets, "target", []string{"http://127.0.0.1:8080"}, "base `[REGION=]URL` of cartd; may be repeated, and shoppers are spread over all")
	flags.StringVar(&f.weights, "weights", "", "`weights` of the regions, as eu=3,us=1: eu has three times as many shoppers; without it all have as many")
	flags.IntVarP(&f.connections, "connections", "c", 64, "most requests at a time, over all targets together, 1 to 10000; as many connections are kept with each target")
	flags.DurationVar(&f.timeout, "timeout", 5*time.Second, "how long a request may wait until one of the connections is free, and then as long again for its answer")
	flags.StringArrayVarP(&f.headers, "header", "H", nil, headerHelp)
	flags.IntSliceVar(&f.servers, "server-pid", nil, "`pid` of a process whose CPU time and memory are told; may be repeated; without it those that listen at the targets, if they are on this machine (Linux)")

	flags.IntVar(&f.carts, "carts", 1000, "carts in use at a time, 1 to 1000000; they are created before the load begins, each for one shopper")
	flags.StringVar(&f.cartLines, "cart-lines", "5", "how many `lines` a cart has in the beginning, as 5, or 1-20 for any of these")
	flags.IntVar(&f.cartWrites, "cart-writes", 100, "writes after which a shopper begins a new cart, 1 to 2000")
	flags.Float64Var(&f.cartSkew, "cart-skew", 0.8, "how unequally active shoppers are, as the `exponent` of Zipf's law: the k-th makes a share of the requests in proportion to 1/k^exponent, 0 to 3; 0: all make as many")
	flags.IntVar(&f.products, "products", 10_000, "products of the shop, 1 to 1000000")
	flags.Float64Var(&f.productSkew, "product-skew", 1, "how unequally popular products are, as the same `exponent`")
	flags.StringVar(&f.mix, "mix", "browse=70,add=20,set=5,remove=4,clear=1", "`weights` of what shoppers do: browse reads the cart, add, set and remove change a line, clear removes all of them")
	flags.StringVar(&f.shoppers, "shoppers", "sticky", "`how` shoppers choose a target: sticky: each stays at one; roaming: any, for each request, which shows where what they wrote is late")
	flags.StringVar(&f.arrivals, "arrivals", "constant", "`how` requests fall due: constant: at even intervals; poisson: at random, as those of many users")
	flags.BoolVar(&f.prices, "prices", true, "send titles and prices with products; servers without --dev take these only with an API key (-H): --prices=false leaves them out")
	flags.Uint64Var(&f.seed, "seed", 0, "`number` that all random choices follow from: the same one makes the same requests at the same times; 0: a new one, which the result tells")
}

// check refuses flags that make no sense, and returns the shop.
func (f *loadFlags) check() (*shop, error) {
	o := shopOptions{
		carts: f.carts, cartWrites: f.cartWrites, products: f.products, productSkew: f.productSkew, cartSkew: f.cartSkew,
		roaming: f.shoppers == "roaming", prices: f.prices, seed: f.seed,
	}
	regions, err := parseTargets(f.targets)
	if err != nil {
		return nil, err
	}
	within := func(flag string, n, least, most float64) {
		if err == nil && !(n >= least && n <= most) {
			err = fmt.Errorf("--%s %v is not between %v and %v", flag, n, least, most)
		}
	}
	within("connections", float64(f.connections), 1, 10_000)
	within("carts", float64(f.carts), 1, 1_000_000)
	within("cart-writes", float64(f.cartWrites), 1, 2000)
	within("cart-skew", f.cartSkew, 0, 3)
	within("products", float64(f.products), 1, 1_000_000)
	within("product-skew", f.productSkew, 0, 3)
	if err != nil {
		return nil, err
	}
	least, most, isRange := strings.Cut(f.cartLines, "-")
	if !isRange {
		most = least
	}
	var bad [2]error
	o.leastLines, bad[0] = strconv.Atoi(least)
	o.mostLines, bad[1] = strconv.Atoi(most)
	if errors.Join(bad[:]...) != nil || o.leastLines < 1 || o.leastLines > o.mostLines || o.mostLines > min(1000, f.products) {
		return nil, fmt.Errorf("--cart-lines %q is not from 1 to 1000 lines, as 5 or 1-20, or more than there are --products", f.cartLines)
	}
	if o.mix, err = parseWeights(f.mix, visitNames[:visitCreate]); err != nil {
		return nil, fmt.Errorf("--mix: %w", err)
	}
	if o.weights, err = regionWeights(f.weights, regions); err != nil {
		return nil, fmt.Errorf("--weights: %w", err)
	}
	if o.header, err = parseHeaders(f.headers); err != nil {
		return nil, err
	}
	switch {
	case f.shoppers != "sticky" && f.shoppers != "roaming":
		return nil, fmt.Errorf("--shoppers %q is neither sticky nor roaming", f.shoppers)
	case f.arrivals != "constant" && f.arrivals != "poisson":
		return nil, fmt.Errorf("--arrivals %q is neither constant nor poisson", f.arrivals)
	case f.timeout <= 0:
		return nil, fmt.Errorf("--timeout %s is not above 0", f.timeout)
	}
	if o.seed == 0 {
		o.seed = rand.Uint64N(1_000_000) + 1 // which can be typed
	}
	return newShop(o, regions), nil
}

// regionWeights returns the weight of each region: 1 where nothing is said.
func regionWeights(text string, regions []region) ([]float64, error) {
	names := make([]string, len(regions))
	weights := make([]float64, len(regions))
	for i, r := range regions {
		names[i], weights[i] = r.name, 1
	}
	if text == "" {
		return weights, nil
	}
	return parseWeights(text, names)
}

// generator makes one load after the other on a shop.
type generator struct {
	engine
	shop    *shop
	senders []*sender
	poisson bool
}

// generator gives every shopper a cart.
func (f *loadFlags) generator(ctx context.Context, s *shop, stderr io.Writer) (*generator, error) {
	if _, err := watch(f.servers); err != nil {
		return nil, err
	}
	if err := checkListening(ctx, s.targets); err != nil {
		return nil, err
	}
	g := &generator{
		engine: engine{targets: s.targets, patience: f.timeout, servers: f.servers, stderr: stderr},
		shop:   s, senders: s.senders(f.connections, f.timeout), poisson: f.arrivals == "poisson",
	}
	for _, z := range g.senders {
		g.workers = append(g.workers, z.do)
	}
	o := &opening{shop: s}
	stopProgress := showProgress(o, stderr)
	err := o.run(ctx, g.senders)
	stopProgress()
	if err != nil {
		g.close()
		return nil, err
	}
	if g.servers == nil {
		g.servers = serversHere(s.targets)
	}
	return g, nil
}

func (g *generator) close() {
	for _, z := range g.senders {
		z.close()
	}
}

// schedule returns when the requests of stages fall due.
func (g *generator) schedule(stages []loadgen.Stage) loadgen.Schedule {
	return loadgen.Schedule{Stages: stages, Poisson: g.poisson, Seed: g.shop.seed}
}

// steady is the schedule of one rate.
func (g *generator) steady(rate float64, d time.Duration) loadgen.Schedule {
	return g.schedule([]loadgen.Stage{{From: rate, To: rate, For: d}})
}

// load makes a load and returns what was measured; also where it was stopped, which is an error.
func (g *generator) load(ctx context.Context, schedule loadgen.Schedule, closed bool, what string) (*result, error) {
	r, err := g.engine.load(ctx, newMeter(schedule.Duration(), what), schedule, closed)
	g.shop.first += 1 << 40 // more than a load can have
	if r != nil {
		r.Carts, r.Seed = len(g.shop.shoppers), g.shop.seed
	}
	return r, err
}

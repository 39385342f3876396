package main

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"cartd/internal/cartload/driver"
	"cartd/internal/cartload/meter"
	"cartd/internal/cartload/result"
	"cartd/internal/cartload/shop"
)

// loadFlags holds the flags that describe the shoppers, their carts and the servers.
type loadFlags struct {
	server  serverFlags
	options shop.Options

	weights, cartLines, mix, shoppers, arrivals string
}

func (f *loadFlags) flags(flags *pflag.FlagSet) {
	f.server.flags(flags, "shoppers are spread over all targets")
	f.server.usageFlags(flags)
	o := &f.options
	flags.StringVar(&f.weights, "weights", "", "relative `weights` of the regions: eu=3,us=1 gives eu three times as many shoppers; equal if unset")
	flags.IntVarP(&o.Connections, "connections", "c", 64, "maximum concurrent requests across all targets, 1 to 10000; this many connections are kept to each target")
	flags.DurationVar(&o.Timeout, "timeout", 5*time.Second,
		"how long a request may wait for a free connection, and then again for its response")

	flags.IntVar(&o.Carts, "carts", 1000, "number of carts in use, one per shopper, 1 to 1000000; they are created before the load starts")
	flags.StringVar(&f.cartLines, "cart-lines", "5", "number of `lines` in a new cart, such as 5, or a range such as 1-20")
	flags.IntVar(&o.CartWrites, "cart-writes", 100, "number of writes after which a shopper starts a new cart, 1 to 2000")
	flags.Float64Var(&o.CartSkew, "cart-skew", 0.8, "Zipf `exponent` of shopper activity, 0 to 3: the k-th shopper's share of requests is proportional to 1/k^exponent; 0 is uniform")
	flags.IntVar(&o.Products, "products", 10_000, "number of distinct products, 1 to 1000000")
	flags.Float64Var(&o.ProductSkew, "product-skew", 1, "Zipf `exponent` of product popularity, 0 to 3")
	flags.StringVar(&f.mix, "mix", "browse=70,add=20,set=5,remove=4,clear=1", "relative `weights` of the request kinds: browse reads the cart; add, set and remove change a line; clear removes all lines")
	flags.StringVar(&f.shoppers, "shoppers", "sticky", "`how` shoppers choose a target: sticky keeps one target; roaming picks one per request, which exposes replication lag")
	flags.StringVar(&f.arrivals, "arrivals", "constant", "`how` requests are spaced: constant uses even intervals; poisson uses random ones, like many independent users")
	flags.BoolVar(&o.Prices, "prices", true, "send titles and prices with products; servers without --dev accept these only with an API key (-H), and --prices=false omits them")
	flags.Uint64Var(&o.Seed, "seed", 0, "random seed: the same `number` sends the same requests at the same times; 0 picks a new seed, which the result reports")
}

// check validates the flags, fills in f.options and returns the engine.
func (f *loadFlags) check(stderr io.Writer) (meter.Engine, error) {
	e, err := f.server.engine(stderr)
	if err != nil {
		return e, err
	}
	return e, f.checkShop(e.Servers.RegionNames())
}

func (f *loadFlags) checkShop(regions []string) (err error) {
	o := &f.options
	o.Roaming = f.shoppers == "roaming"
	within := func(flag string, n, lo, hi float64) {
		if err == nil && !(n >= lo && n <= hi) {
			err = fmt.Errorf("--%s %.10g must be between %.0f and %.0f", flag, n, lo, hi)
		}
	}
	within("connections", float64(o.Connections), 1, 10_000)
	within("carts", float64(o.Carts), 1, 1_000_000)
	within("cart-writes", float64(o.CartWrites), 1, 2000)
	within("cart-skew", o.CartSkew, 0, 3)
	within("products", float64(o.Products), 1, 1_000_000)
	within("product-skew", o.ProductSkew, 0, 3)
	if err != nil {
		return err
	}
	lo, hi, isRange := strings.Cut(f.cartLines, "-")
	if !isRange {
		hi = lo
	}
	var bad [2]error
	o.MinLines, bad[0] = strconv.Atoi(lo)
	o.MaxLines, bad[1] = strconv.Atoi(hi)
	inRange := 1 <= o.MinLines && o.MinLines <= o.MaxLines && o.MaxLines <= min(1000, o.Products)
	if errors.Join(bad[:]...) != nil || !inRange {
		return fmt.Errorf("--cart-lines %q must be a number or range such as 5 or 1-20, from 1 to 1000 and at most --products", f.cartLines)
	}
	o.Mix, err = shop.ParseWeights(f.mix, result.KindNames[:result.Create])
	if err != nil {
		return fmt.Errorf("--mix: %w", err)
	}
	o.Weights = slices.Repeat([]float64{1}, len(regions))
	if f.weights != "" {
		o.Weights, err = shop.ParseWeights(f.weights, regions)
		if err != nil {
			return fmt.Errorf("--weights: %w", err)
		}
	}
	switch {
	case f.shoppers != "sticky" && f.shoppers != "roaming":
		return fmt.Errorf("--shoppers %q must be sticky or roaming", f.shoppers)
	case f.arrivals != "constant" && f.arrivals != "poisson":
		return fmt.Errorf("--arrivals %q must be constant or poisson", f.arrivals)
	case o.Timeout <= 0:
		return fmt.Errorf("--timeout %s must be above 0", o.Timeout)
	}
	if o.Seed == 0 {
		o.Seed = rand.Uint64N(1_000_000) + 1 // short enough to type
	}
	return nil
}

// schedule returns a schedule of the stages with the configured arrivals and seed.
func (f *loadFlags) schedule(stages ...driver.Stage) driver.Schedule {
	return driver.Schedule{Stages: stages, Poisson: f.arrivals == "poisson", Seed: f.options.Seed}
}

// steady returns a schedule with a constant rate.
func (f *loadFlags) steady(rate float64, d time.Duration) driver.Schedule {
	return f.schedule(driver.Stage{From: rate, To: rate, For: d})
}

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

// loadFlags is what the command line says of the shop, its shoppers, and the way to them.
type loadFlags struct {
	server  serverFlags
	options shop.Options

	weights, cartLines, mix, shoppers, arrivals string
}

func (f *loadFlags) flags(flags *pflag.FlagSet) {
	f.server.flags(flags, "shoppers are spread over all")
	f.server.usageFlags(flags)
	o := &f.options
	flags.StringVar(&f.weights, "weights", "", "`weights` of the regions, as eu=3,us=1: eu has three times as many shoppers; without it all have as many")
	flags.IntVarP(&o.Connections, "connections", "c", 64, "most requests at a time, over all targets together, 1 to 10000; as many connections are kept with each target")
	flags.DurationVar(&o.Timeout, "timeout", 5*time.Second, "how long a request may wait until one of the connections is free, and then as long again for its answer")

	flags.IntVar(&o.Carts, "carts", 1000, "carts in use at a time, 1 to 1000000; they are created before the load begins, each for one shopper")
	flags.StringVar(&f.cartLines, "cart-lines", "5", "how many `lines` a cart has in the beginning, as 5, or 1-20 for any of these")
	flags.IntVar(&o.CartWrites, "cart-writes", 100, "writes after which a shopper begins a new cart, 1 to 2000")
	flags.Float64Var(&o.CartSkew, "cart-skew", 0.8, "how unequally active shoppers are, as the `exponent` of Zipf's law: the k-th makes a share of the requests in proportion to 1/k^exponent, 0 to 3; 0: all make as many")
	flags.IntVar(&o.Products, "products", 10_000, "products of the shop, 1 to 1000000")
	flags.Float64Var(&o.ProductSkew, "product-skew", 1, "how unequally popular products are, as the same `exponent`")
	flags.StringVar(&f.mix, "mix", "browse=70,add=20,set=5,remove=4,clear=1", "`weights` of what shoppers do: browse reads the cart, add, set and remove change a line, clear removes all of them")
	flags.StringVar(&f.shoppers, "shoppers", "sticky", "`how` shoppers choose a target: sticky: each stays at one; roaming: any, for each request, which shows where what they wrote is late")
	flags.StringVar(&f.arrivals, "arrivals", "constant", "`how` requests fall due: constant: at even intervals; poisson: at random, as those of many users")
	flags.BoolVar(&o.Prices, "prices", true, "send titles and prices with products; servers without --dev take these only with an API key (-H): --prices=false leaves them out")
	flags.Uint64Var(&o.Seed, "seed", 0, "`number` that all random choices follow from: the same one makes the same requests at the same times; 0: a new one, which the result tells")
}

// check refuses flags that make no sense, completes the options, and returns the engine.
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
			err = fmt.Errorf("--%s %.10g is not between %.0f and %.0f", flag, n, lo, hi)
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
	if errors.Join(bad[:]...) != nil || o.MinLines < 1 || o.MinLines > o.MaxLines || o.MaxLines > min(1000, o.Products) {
		return fmt.Errorf("--cart-lines %q is not from 1 to 1000 lines, as 5 or 1-20, or more than there are --products", f.cartLines)
	}
	if o.Mix, err = shop.ParseWeights(f.mix, result.KindNames[:result.Create]); err != nil {
		return fmt.Errorf("--mix: %w", err)
	}
	o.Weights = slices.Repeat([]float64{1}, len(regions))
	if f.weights != "" {
		if o.Weights, err = shop.ParseWeights(f.weights, regions); err != nil {
			return fmt.Errorf("--weights: %w", err)
		}
	}
	switch {
	case f.shoppers != "sticky" && f.shoppers != "roaming":
		return fmt.Errorf("--shoppers %q is neither sticky nor roaming", f.shoppers)
	case f.arrivals != "constant" && f.arrivals != "poisson":
		return fmt.Errorf("--arrivals %q is neither constant nor poisson", f.arrivals)
	case o.Timeout <= 0:
		return fmt.Errorf("--timeout %s is not above 0", o.Timeout)
	}
	if o.Seed == 0 {
		o.Seed = rand.Uint64N(1_000_000) + 1 // which can be typed
	}
	return nil
}

// schedule returns when the requests of stages fall due.
func (f *loadFlags) schedule(stages ...driver.Stage) driver.Schedule {
	return driver.Schedule{Stages: stages, Poisson: f.arrivals == "poisson", Seed: f.options.Seed}
}

// steady is the schedule of one rate.
func (f *loadFlags) steady(rate float64, d time.Duration) driver.Schedule {
	return f.schedule(driver.Stage{From: rate, To: rate, For: d})
}

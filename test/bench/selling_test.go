//go:build release && linux

package bench

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"cartd/api"
	"cartd/internal/cartload/driver"
	"cartd/internal/testutil/filetest"
	"cartd/test/internal/harness"
)

const (
	shoppers     = 1000
	shopProducts = 100
	longTTL      = 3600 // seconds; outlasts every measurement
)

// BenchmarkSelling measures a node on SQLite that gets prices and totals from a shop's endpoints. Run it with make
// bench-selling.
func BenchmarkSelling(b *testing.B) {
	if *benchRounds == 0 {
		b.Skip("takes minutes; use make bench-selling")
	}
	var res results
	b.Run("warm", func(b *testing.B) { compareCatalogs(b, &res) })
	b.Run("lookups", func(b *testing.B) { measureLookups(b, &res) })
	b.Run("quote", func(b *testing.B) { measureQuotes(b, &res) })
	b.Run("hung", func(b *testing.B) { measureHungShop(b, &res) })
	res.print()
}

// storefront is a node without --dev, and its guests' carts.
type storefront struct {
	*load
	node    *harness.Process
	headers map[string][]driver.Field // of each cart's requests
}

// newStorefront starts a node, and creates a cart with the given number of lines for each shopper.
func newStorefront(tb testing.TB, lines int, args ...string) *storefront {
	node := harness.Start(tb, tb.TempDir(), append(args, "--dev=false", "--rate-limit", "0")...)
	s := &storefront{load: &load{tb: tb, targets: targetsOf(node)}, node: node, headers: make(map[string][]driver.Field)}
	created := make([]api.CreatedCart, shoppers)
	s.each(16, shoppers, func(c *driver.Client, i int) error {
		a, err := post(c, "/v1/carts", cartWithLines(lines))
		if err != nil || a.Status != http.StatusCreated {
			return fmt.Errorf("create: %d %s %w", a.Status, a.Body, err)
		}
		return json.Unmarshal(a.Body, &created[i])
	})
	for _, c := range created {
		s.carts = append(s.carts, c.ID)
		s.headers[c.ID] = slices.Concat(jsonHeader, []driver.Field{{Name: "Cart-Token", Value: c.Token}})
		if want := int64(lines) * harness.ShopPrice; c.Subtotal.Amount != want {
			tb.Fatalf("a new cart has a subtotal of %d, want %d", c.Subtotal.Amount, want)
		}
	}
	return s
}

func lineOf(product int) string { return fmt.Sprintf(`{"sku":"SKU-%04d"}`, product) }

func cartWithLines(n int) string {
	lines := make([]string, n)
	for i := range lines {
		lines[i] = lineOf(i)
	}
	return `{"currency":"EUR","line_items":[` + strings.Join(lines, ",") + `]}`
}

// productsArgs returns the flags of a node whose products file has the prices and titles of a harness.Shop.
func productsArgs(tb testing.TB) []string {
	text := "sku,title,price,currency\n"
	for i := range shopProducts {
		text += fmt.Sprintf("SKU-%04d,SKU-%04[1]d,%.2f,EUR\n", i, harness.ShopPrice/100.0)
	}
	return []string{"--products", filetest.New(tb, text)}
}

func (s *storefront) send(c *driver.Client, method, cart, path, body string, more ...driver.Field) (driver.Response, error) {
	return asShopper(c, driver.Request{Method: method, Path: cartPath + cart + path, Header: append(more, s.headers[cart]...), Body: body})
}

func (s *storefront) read(c *driver.Client, cart string, _ int) (driver.Response, error) {
	return s.send(c, "GET", cart, "", "")
}

func (s *storefront) add(c *driver.Client, cart string, line int) (driver.Response, error) {
	return s.send(c, "POST", cart, addPath, adds[line])
}

func (s *storefront) addAnyProduct(c *driver.Client, cart string, _ int) (driver.Response, error) {
	return s.send(c, "POST", cart, addPath, lineOf(rand.IntN(shopProducts)))
}

func (s *storefront) quote(c *driver.Client, cart string, _ int) (driver.Response, error) {
	return s.send(c, "POST", cart, "/quote", "")
}

// cpuTime returns a function that measures the node's CPU time per request under maximum load.
func (s *storefront) cpuTime(do call) func() float64 {
	return func() float64 {
		before := cpuOf(s.tb, s.node.Cmd.Process.Pid)
		completed := s.closedLoop(do, *benchDuration).completed
		return (cpuOf(s.tb, s.node.Cmd.Process.Pid) - before) / float64(completed)
	}
}

// pairedRatios returns measure's result divided by baseline's, for each round. The two take turns at going first.
func pairedRatios(measure, baseline func() float64) (ratios []float64) {
	for round := range *benchRounds {
		var values [2]float64
		for _, i := range []int{round % 2, 1 - round%2} {
			values[i] = []func() float64{measure, baseline}[i]()
		}
		ratios = append(ratios, values[0]/values[1])
	}
	return ratios
}

func compareCatalogs(b *testing.B, res *results) {
	shop := harness.StartShop(b, longTTL)
	live, file := newStorefront(b, len(skus), shop.Args()...), newStorefront(b, len(skus), productsArgs(b)...)
	before := shop.Lookups.Load()
	res.measurements = append(res.measurements,
		measurement{name: "read, warm cache vs. products file: CPU time", unit: "×", parity: true, values: pairedRatios(live.cpuTime(live.read), file.cpuTime(file.read))},
		measurement{name: "add, warm cache vs. products file: CPU time", unit: "×", parity: true, values: pairedRatios(live.cpuTime(live.add), file.cpuTime(file.add))})
	if calls := shop.Lookups.Load() - before + shop.Quotes.Load(); calls > 0 {
		b.Errorf("reads and adds with a warm cache called the shop %d times", calls)
	}
}

// measureLookups uses a catalog endpoint that takes 50 ms. Its short ttl makes entries expire during every round.
func measureLookups(b *testing.B, res *results) {
	const ttl = time.Second
	shop := harness.StartShop(b, int(ttl.Seconds()))
	shop.Intercept(func(w http.ResponseWriter, r *http.Request, endpoint http.Handler) {
		<-time.After(50 * time.Millisecond)
		endpoint.ServeHTTP(w, r)
	})
	live, file := newStorefront(b, 0, shop.CatalogArgs()...), newStorefront(b, 0, productsArgs(b)...)
	// All shoppers arrive at once, while the cache is empty, and then keep adding.
	began := time.Now()
	live.addAtOnce()
	live.openLoop(live.addAnyProduct, 1000, time.Duration(*benchRounds)*(*benchDuration))
	perTTL := float64(shop.Items.Load()) / math.Ceil(float64(time.Since(began))/float64(ttl))
	file.addAtOnce()
	file.openLoop(file.addAnyProduct, 1000, time.Duration(*benchRounds)*(*benchDuration)) // so that its carts are as long

	p99 := func(s *storefront) func() float64 {
		return func() float64 { return msAt(s.openLoop(s.addAnyProduct, 1000, 2*(*benchDuration)).latencies, 99) }
	}
	res.measurements = append(res.measurements,
		measurement{name: "1,000 shoppers, 100 products: items looked up per ttl", limit: shopProducts, values: []float64{perTTL}},
		measurement{name: "add at 1,000/s, endpoint of 50 ms vs. products file: p99", unit: "×", parity: true, values: pairedRatios(p99(live), p99(file))})
}

// addAtOnce makes every shopper add a product, each on a connection of their own.
func (s *storefront) addAtOnce() {
	s.each(shoppers, shoppers, func(c *driver.Client, i int) error {
		a, err := s.send(c, "POST", s.carts[i], addPath, lineOf(i%shopProducts))
		if err == nil && a.Status != http.StatusOK {
			err = fmt.Errorf("add: %d %s", a.Status, a.Body)
		}
		return err
	})
}

func measureQuotes(b *testing.B, res *results) {
	s := newStorefront(b, len(skus), harness.StartShop(b, longTTL).CatalogArgs()...)
	lookups, quotes := callsPerOpening(b)
	res.measurements = append(res.measurements,
		measurement{name: "quote without --quote-url vs. read: CPU time", unit: "×", limit: 2, values: pairedRatios(s.cpuTime(s.quote), s.cpuTime(s.read))},
		measurement{name: "opening a checkout of 100 lines: calls to the catalog endpoint", limit: 1, values: []float64{float64(lookups)}},
		measurement{name: "the same: calls to the quote endpoint", limit: 1, values: []float64{float64(quotes)}})
}

func TestCallsPerOpening(t *testing.T) {
	t.Parallel()
	if lookups, quotes := callsPerOpening(t); lookups != 1 || quotes != 1 {
		t.Errorf("opening made %d catalog lookups and %d quotes, want one each", lookups, quotes)
	}
}

// callsPerOpening counts the calls to each endpoint for a checkout of 100 lines, none of which is cached.
func callsPerOpening(tb testing.TB) (lookups, quotes int64) {
	shop := harness.StartShop(tb, 0)
	p := harness.Start(tb, tb.TempDir(), append(shop.Args(), "--dev=false", "--rate-limit", "0")...)
	c := harness.HeldByGuest(harness.Expect(tb, http.StatusCreated, p, "POST", "/v1/carts", cartWithLines(100)))
	_, opening := p.Quote(c)
	lookups, quotes = shop.Lookups.Load(), shop.Quotes.Load()
	harness.Expect(tb, http.StatusCreated, p, "POST", c.Path()+"/checkout", harness.ExpectedTotal(100*harness.ShopPrice+harness.ShopShipping), opening...)
	return shop.Lookups.Load() - lookups, shop.Quotes.Load() - quotes
}

// measureHungShop sends adds of SKUs that the node has never seen, quotes and openings while neither endpoint responds.
// It compares the first third of that time with the last.
func measureHungShop(b *testing.B, res *results) {
	shop := harness.StartShop(b, 1)
	s := newStorefront(b, len(skus), shop.Args()...)
	shop.Intercept(harness.Hang)
	var madeUp atomic.Int64
	shopping := func(c *driver.Client, cart string, line int) (driver.Response, error) {
		switch line {
		case 0:
			return s.quote(c, cart, line)
		case 1:
			return s.openInVain(c, cart)
		}
		return s.send(c, "POST", cart, addPath, fmt.Sprintf(`{"sku":"NEW-%d"}`, madeUp.Add(1)))
	}
	// Every request may wait for a timeout, so the load needs more connections than openLoop has.
	const rate, connections = 300, 512
	third := max(time.Duration(*benchRounds)*time.Second, 3*time.Second)
	var goroutines, heap [3]float64
	phase := driver.Schedule{Stages: []driver.Stage{{From: rate, To: rate, For: 3 * third}}}
	s.run(shopping, connections, func(workers []driver.Worker, r *driver.Recorder) error {
		done := make(chan error, 1)
		go func() { done <- driver.Open(b.Context(), workers, phase.Arrivals(), math.MaxInt64, r) }()
		seconds := time.Tick(time.Second)
		for i := range goroutines {
			for range third / time.Second {
				<-seconds
				goroutines[i] = max(goroutines[i], s.node.Metric("go_goroutines"))
			}
			s.node.Page("/debug/pprof/heap?gc=1")
			heap[i] = s.node.Metric("go_memstats_heap_alloc_bytes") / (1 << 20)
		}
		return <-done
	})
	hung := fmt.Sprintf("endpoints hung for %v at %d requests/s: ", 3*third, rate)
	res.measurements = append(res.measurements,
		measurement{name: hung + "most goroutines, last third vs. first", unit: "×", limit: 1.2, values: []float64{goroutines[2] / goroutines[0]}},
		measurement{name: hung + "growth of the live heap after the first third", unit: " MiB", limit: 16, values: []float64{heap[2] - heap[0]}})
	res.details = append(res.details, harness.Grid{
		{"endpoints hung", "first third", "second", "last"},
		{"most goroutines", fmt.Sprint(goroutines[0]), fmt.Sprint(goroutines[1]), fmt.Sprint(goroutines[2])},
		{"live heap at its end, MiB", fmt.Sprintf("%.1f", heap[0]), fmt.Sprintf("%.1f", heap[1]), fmt.Sprintf("%.1f", heap[2])},
	})
}

// openInVain opens a checkout, and reports pricing-unavailable as a success.
func (s *storefront) openInVain(c *driver.Client, cart string) (driver.Response, error) {
	a, err := s.read(c, cart, 0)
	if err != nil || a.Status != http.StatusOK {
		return a, err
	}
	seen := driver.Field{Name: "Cart-Context", Value: strings.Clone(a.Header.Get("Cart-Context"))}
	a, err = s.send(c, "POST", cart, "/checkout", harness.ExpectedTotal(0), seen)
	if strings.Contains(string(a.Body), "/problems/pricing-unavailable") {
		a.Status = http.StatusOK
	}
	return a, err
}

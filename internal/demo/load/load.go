package load

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"cartd/internal/cartload/cartclient"
	"cartd/internal/cartload/checker"
)

const (
	// maxRate is the greatest rate, in requests per second.
	maxRate = 10_000

	shoppers           = 60
	latencySeconds     = 5  // seconds that latencies are of
	convergenceSeconds = 30 // seconds that times of convergence are of, which are fewer
	// latest is how late a request may be. When one is later, what else was due by then is left out.
	maxLateness = time.Second
)

// Options say what the shoppers do, and where.
type Options struct {
	Nodes []checker.Node // of all regions
	Rate  float64        // requests per second in all, see Change
	Reads float64        // the share of these that only read
	Seed  uint64         // of what the shoppers draw; when they do it, time decides
	Dial  func(ctx context.Context, network, addr string) (net.Conn, error)
	// Severed reports whether what one region writes cannot get to another one at present, or not for long enough, since
	// links are cut. The load gives it 10 s from then on.
	Severed func(from, to string) bool
}

// Change is a change of what the shoppers do. What is nil stays as it is.
type Change struct {
	Rate  *float64 `json:"rate"`  // 0 to 10,000
	Reads *float64 `json:"reads"` // 0 to 1
}

// State is what the shoppers do and see.
type State struct {
	Rate              float64 `json:"rate"`
	Reads             float64 `json:"reads"`
	RequestsPerSecond float64 `json:"requests_per_second"`
	P50               float64 `json:"p50_ms"` // of the last seconds, from when a request was due until it was answered
	P99               float64 `json:"p99_ms"`
	P999              float64 `json:"p999_ms"`
	ConvergedP50      float64 `json:"converged_p50_ms"` // from when a write was acknowledged until another region showed it
	ConvergedP99      float64 `json:"converged_p99_ms"`
	Errors            int64   `json:"errors"` // requests that were refused or not answered
	ErrorsPerSecond   float64 `json:"errors_per_second"`
	Acknowledged      int64   `json:"acknowledged"` // units that shoppers were told are in carts, and that had time to converge
	Found             int64   `json:"found"`        // what each region that can have them shows of these
	Everywhere        int64   `json:"everywhere"`   // what all regions have shown of these, none left out
	Carts             int     `json:"carts"`        // in use
}

// Load is shoppers at work. Its methods may be called by any number of goroutines.
type Load struct {
	options  Options
	client   *cartclient.Client
	balancer *checker.Balancer
	regions  []string
	shoppers []*shopper
	idle     chan *shopper

	running    context.Context // ends everything
	end        context.CancelFunc
	stopping   context.Context // begins nothing more
	stop       context.CancelFunc
	visits     sync.WaitGroup // what stops
	background sync.WaitGroup // what ends

	requests  *window
	converged *window
	errors    atomic.Int64
	followed  atomic.Int64 // when a write was followed last, in nanoseconds of Unix time; in the future while one is

	mu           sync.Mutex
	rate, reads  float64
	changed      chan struct{} // closed when the rate changes
	retired      []*cart       // that are not known to be whole everywhere
	acknowledged int64
	found        int64
	everywhere   int64
	reach        reach
}

// Start sends the shoppers to work, until Stop, Audit, or the end of ctx. Nodes need not be ready yet.
func Start(ctx context.Context, o Options) (*Load, error) {
	now := time.Now()
	l := &Load{
		options: o,
		client: &cartclient.Client{
			HTTP:    &http.Client{Transport: &http.Transport{DialContext: o.Dial, MaxIdleConnsPerHost: shoppers, DisableCompression: true}},
			Timeout: timeout, MaxBody: maxResponse, AllowResend: true,
		},
		balancer: checker.NewBalancer(o.Nodes),
		idle:     make(chan *shopper, shoppers),
		requests: newWindow(latencySeconds, now), converged: newWindow(convergenceSeconds, now),
		changed: make(chan struct{}),
	}
	if err := l.Change(Change{Rate: &o.Rate, Reads: &o.Reads}); err != nil {
		return nil, err
	}
	l.regions = l.balancer.Regions()
	l.reach = newReach(len(o.Nodes), len(l.regions))
	for i := range shoppers {
		s := &shopper{load: l, region: i % len(l.regions), node: -1, random: rand.New(rand.NewPCG(o.Seed, uint64(i)))}
		l.shoppers = append(l.shoppers, s)
		l.idle <- s
	}
	l.running, l.end = context.WithCancel(ctx)
	l.stopping, l.stop = context.WithCancel(l.running)
	l.background.Go(func() { l.balancer.Poll(l.running, l.client.HTTP) })
	l.visits.Go(l.dispatch)
	l.visits.Go(l.clean)
	return l, nil
}

// Change changes what the shoppers do, or nothing where something is out of range.
func (l *Load) Change(c Change) error {
	switch {
	case c.Rate != nil && !(*c.Rate >= 0 && *c.Rate <= maxRate): // so that it holds for NaN
		return fmt.Errorf("rate is %v, but must be between 0 and %d", *c.Rate, maxRate)
	case c.Reads != nil && !(*c.Reads >= 0 && *c.Reads <= 1):
		return fmt.Errorf("reads is %v, but must be between 0 and 1", *c.Reads)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if c.Reads != nil {
		l.reads = *c.Reads
	}
	if c.Rate != nil && *c.Rate != l.rate {
		l.rate = *c.Rate
		close(l.changed)
		l.changed = make(chan struct{})
	}
	return nil
}

// State returns what the shoppers do and see.
func (l *Load) State() State {
	now := time.Now()
	requests, converged := l.requests.read(now), l.converged.read(now)
	carts := 0
	for _, s := range l.shoppers {
		if s.cart.Load() != nil {
			carts++
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return State{
		Rate: l.rate, Reads: l.reads,
		RequestsPerSecond: requests.perSecond, P50: requests.p50, P99: requests.p99, P999: requests.p999,
		ConvergedP50: converged.p50, ConvergedP99: converged.p99,
		Errors: l.errors.Load(), ErrorsPerSecond: requests.failuresPerSecond,
		Acknowledged: l.acknowledged, Found: l.found, Everywhere: l.everywhere, Carts: carts,
	}
}

// Stop returns when nothing runs any more. It may be called again.
func (l *Load) Stop() {
	l.stop()
	l.visits.Wait()
	l.end()
	l.background.Wait()
	l.client.HTTP.CloseIdleConnections()
}

// open lets in shoppers when requests are due.
func (l *Load) dispatch() {
	random := rand.New(rand.NewPCG(l.options.Seed, shoppers))
	timer := time.NewTimer(0)
	defer timer.Stop()
	due := time.Now()
	for {
		l.mu.Lock()
		rate, changed := l.rate, l.changed
		l.mu.Unlock()
		var fall <-chan time.Time
		if rate > 0 {
			next := due.Add(time.Duration(random.ExpFloat64() / rate * float64(time.Second)))
			timer.Reset(time.Until(next))
			fall, due = timer.C, next
		}
		select {
		case <-l.stopping.Done():
			return
		case <-changed:
			due = time.Now()
			continue
		case <-fall:
		}
		select {
		case <-l.stopping.Done():
			return
		case s := <-l.idle:
			wanted := due
			if time.Since(due) > maxLateness {
				due = time.Now()
			}
			l.visits.Go(func() {
				s.act(wanted)
				l.idle <- s
			})
		}
	}
}

// fail counts what was not answered as it should be.
func (l *Load) fail() {
	l.errors.Add(1)
	l.requests.fail(time.Now())
}

// leave has a cart looked at until all regions have shown all of it.
func (l *Load) retire(c *cart) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.retired = append(l.retired, c)
}

// in returns the nodes of a region, by their places in Options.
func (l *Load) nodesOf(region int) []int {
	var nodes []int
	for i, n := range l.options.Nodes {
		if n.Region == l.regions[region] {
			nodes = append(nodes, i)
		}
	}
	return nodes
}

// ready draws a node of a region that is ready, and returns -1 where it has none.
func (l *Load) readyNode(region int) int {
	up := slices.DeleteFunc(l.nodesOf(region), func(i int) bool { return !l.balancer.Ready(i) })
	if len(up) == 0 {
		return -1
	}
	return up[rand.IntN(len(up))]
}

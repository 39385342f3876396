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
	// maxRate is the highest allowed rate, in requests per second.
	maxRate = 10_000

	shoppers           = 60
	latencySeconds     = 5  // length of the latency window
	convergenceSeconds = 30 // length of the convergence window, which gets fewer samples
	// maxLateness limits the backlog. If a request starts later than this, the other overdue requests are skipped.
	maxLateness = time.Second
)

// Options configure a load.
type Options struct {
	Nodes []checker.Node // the nodes of all regions
	Rate  float64        // total requests per second; see Change for the range
	Reads float64        // fraction of requests that are reads
	Seed  uint64         // seeds the shoppers' choices, but not their timing
	Dial  func(ctx context.Context, network, addr string) (net.Conn, error)
	// Severed reports whether writes currently cannot get from one region to another, because links are cut or keep
	// flapping. Once it returns false, the load allows 10 s for the writes to arrive.
	Severed func(from, to string) bool
}

// Change is an update of a running load. Nil fields keep their values.
type Change struct {
	Rate  *float64 `json:"rate"`  // 0 to 10,000
	Reads *float64 `json:"reads"` // 0 to 1
}

// State holds the load's settings and current measurements.
type State struct {
	Rate              float64 `json:"rate"`
	Reads             float64 `json:"reads"`
	RequestsPerSecond float64 `json:"requests_per_second"`
	P50               float64 `json:"p50_ms"` // recent latency, from the time a request was due until its response
	P99               float64 `json:"p99_ms"`
	P999              float64 `json:"p999_ms"`
	ConvergedP50      float64 `json:"converged_p50_ms"` // time from a write's acknowledgement until another region showed it
	ConvergedP99      float64 `json:"converged_p99_ms"`
	Errors            int64   `json:"errors"` // attempts that were rejected or got no response
	ErrorsPerSecond   float64 `json:"errors_per_second"`
	Acknowledged      int64   `json:"acknowledged"` // acknowledged units that have had time to converge
	Found             int64   `json:"found"`        // acknowledged units that every reachable region shows
	Everywhere        int64   `json:"everywhere"`   // acknowledged units that all regions, without exception, have shown
	Carts             int     `json:"carts"`        // carts in use
}

// Load is a set of running shoppers. It is safe for concurrent use.
type Load struct {
	options  Options
	client   *cartclient.Client
	balancer *checker.Balancer
	regions  []string
	shoppers []*shopper
	idle     chan *shopper

	running    context.Context // canceled to abort everything, including requests in flight
	end        context.CancelFunc
	stopping   context.Context // canceled to stop new requests from starting
	stop       context.CancelFunc
	visits     sync.WaitGroup // goroutines that end with stopping
	background sync.WaitGroup // goroutines that end with running

	requests  *window
	converged *window
	errors    atomic.Int64
	followed  atomic.Int64 // when a write was last followed, in Unix nanoseconds; in the future while one is being followed

	mu           sync.Mutex
	rate, reads  float64
	changed      chan struct{} // closed and replaced when the rate changes
	retired      []*cart       // carts no longer in use that have not been erased yet
	acknowledged int64
	found        int64
	everywhere   int64
	reach        reach
}

// Start starts the shoppers. They run until Stop or Audit is called or ctx ends. The nodes need not be ready yet.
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

// Change updates the rate and the fraction of reads. If a value is out of range, it changes nothing and returns an
// error.
func (l *Load) Change(c Change) error {
	switch {
	case c.Rate != nil && !(*c.Rate >= 0 && *c.Rate <= maxRate): // negated so that NaN is rejected too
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

// State returns the load's settings and current measurements.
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

// Stop stops the load and waits for all its goroutines. It may be called more than once.
func (l *Load) Stop() {
	l.stop()
	l.visits.Wait()
	l.end()
	l.background.Wait()
	l.client.HTTP.CloseIdleConnections()
}

// dispatch hands each request to an idle shopper when it is due.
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

// fail counts a failed attempt.
func (l *Load) fail() {
	l.errors.Add(1)
	l.requests.fail(time.Now())
}

// retire queues a cart to be reread until all regions have shown all of it.
func (l *Load) retire(c *cart) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.retired = append(l.retired, c)
}

// nodesOf returns the indexes in Options.Nodes of a region's nodes.
func (l *Load) nodesOf(region int) []int {
	var nodes []int
	for i, n := range l.options.Nodes {
		if n.Region == l.regions[region] {
			nodes = append(nodes, i)
		}
	}
	return nodes
}

// readyNode returns a random ready node of a region, or -1 if it has none.
func (l *Load) readyNode(region int) int {
	up := slices.DeleteFunc(l.nodesOf(region), func(i int) bool { return !l.balancer.Ready(i) })
	if len(up) == 0 {
		return -1
	}
	return up[rand.IntN(len(up))]
}

//go:build release && linux

package bench

import (
	"bytes"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"cartd/internal/cartload/driver"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

const (
	oneWay        = 40 * time.Millisecond // one-way delay between the regions
	probeCarts    = 20
	probeInterval = 50 * time.Millisecond // between two probe writes
	probePause    = time.Millisecond      // between two polls of the remote region
	probeTimeout  = 10 * time.Second
)

// measureRegions measures the time from a write's acknowledgement in one region until it is visible in the other. Links
// between the regions are delayed by oneWay in each direction. While background adds go to random carts in the first
// region, each probe adds to its own cart and polls the remote region until the add appears. The probes are spread over
// the nodes.
func measureRegions(b *testing.B, res *results) {
	const far = "127.0.0.2" // the address at which nodes reach the remote region
	var overshoot delayErrors
	regions := harness.StartRegions(b, 3, []harness.RegionOn{{Name: "eu", Database: pgtest.New(b)}, {Name: "us", Database: pgtest.New(b)}}, "--wan-listen", far+":0", "--advertise-wan-host", far)
	var targets [2][]string
	for i, r := range regions {
		for _, n := range r.Nodes {
			(&delayProxy{b, far, oneWay, &overshoot}).open(portOf(b, n.Status().Node.LinkAddress))
			targets[i] = append(targets[i], target(n.Process))
		}
	}
	harness.AwaitRegions(b, regions)
	l := &load{tb: b, targets: targets[0]}
	l.prepare(1000)
	l.openLoop(addToCart, benchRate, warmUp)
	details := harness.Grid{{"adds/s in one region", "probe writes", "visible remotely after p50, ms", "p90, ms", "p99, ms", "acknowledged in p99, ms", "extra delay of the proxy, p99, ms"}}
	for _, rate := range []float64{200, benchRate} {
		overshoot.take() // discard earlier samples
		v := measureVisibility(l, targets[1], rate, time.Duration(*benchRounds)**benchDuration)
		late := overshoot.take()
		for _, times := range [][]time.Duration{v.visible, v.acked, late} {
			slices.Sort(times)
		}
		const limit = 50 // the one-way delay plus 10 ms
		delay := float64(oneWay.Milliseconds())
		res.measurements = append(res.measurements, measurement{
			name: fmt.Sprintf("visible in another region, %.0f ms away, with %.0f adds/s: p99", delay, rate), unit: " ms", limit: limit,
			values: []float64{harness.Milliseconds(v.visible, 99)}, baseline: fmt.Sprintf("%.1f ms", delay+harness.Milliseconds(late, 99)), noisy: delay+harness.Milliseconds(late, 99) > limit,
		})
		cells := []string{fmt.Sprint(rate), fmt.Sprint(len(v.visible))}
		for _, value := range []float64{harness.Milliseconds(v.visible, 50), harness.Milliseconds(v.visible, 90), harness.Milliseconds(v.visible, 99), harness.Milliseconds(v.acked, 99), harness.Milliseconds(late, 99)} {
			cells = append(cells, fmt.Sprintf("%.1f", value))
		}
		details = append(details, cells)
	}
	res.details = append(res.details, details)
}

// visibility holds two times for each probe write: from its response until the remote region showed it, and from its
// request until its response.
type visibility struct{ visible, acked []time.Duration }

// measureVisibility sends background adds at rate for d, while probes measure when their own adds appear at the remote
// nodes.
func measureVisibility(l *load, remote []string, rate float64, d time.Duration) (res visibility) {
	l.tb.Helper()
	var probing sync.WaitGroup
	var mu sync.Mutex
	errs := make([]error, probeCarts)
	end := time.Now().Add(d)
	for i := range probeCarts {
		probing.Go(func() {
			p := &probe{load: l, other: &load{tb: l.tb, targets: remote}, i: i}
			errs[i] = p.run(end)
			mu.Lock()
			defer mu.Unlock()
			res.visible, res.acked = append(res.visible, p.visible...), append(res.acked, p.acked...)
		})
	}
	l.openLoop(addToCart, rate, d)
	probing.Wait()
	for _, err := range errs {
		if err != nil {
			l.tb.Fatal(err)
		}
	}
	return res
}

// probe repeatedly adds to one cart and waits for each add to appear in the remote region.
type probe struct {
	load, other *load
	i           int // selects the probe's nodes and start time
	visibility
}

func (p *probe) run(end time.Time) error {
	local, remote := p.load.dial(p.i), p.other.dial(p.i)
	defer local.Close()
	defer remote.Close()
	driver.Sleep(time.Duration(p.i) * probeInterval) // stagger the probes
	a, err := post(local, "/v1/carts", `{"currency":"EUR"}`)
	if err != nil || a.Status != 201 {
		return fmt.Errorf("create: %d %s: %w", a.Status, a.Body, err)
	}
	id := cartID(a.Body)
	if err := p.await(remote, id, 0, time.Now().Add(probeTimeout)); err != nil {
		return err
	}
	ticker := time.NewTicker(probeCarts * probeInterval)
	defer ticker.Stop()
	for units := 1; time.Now().Before(end); units++ {
		began := time.Now()
		a, err = post(local, cartPath+id+addPath, adds[0])
		if err != nil || a.Status != 200 {
			return fmt.Errorf("add: %d %s: %w", a.Status, a.Body, err)
		}
		done := time.Now()
		driver.Sleep(oneWay - 5*time.Millisecond) // the add cannot have arrived yet, and polling takes CPU time from the nodes
		if err := p.await(remote, id, units, done.Add(probeTimeout)); err != nil {
			return err
		}
		p.acked = append(p.acked, done.Sub(began))
		p.visible = append(p.visible, time.Since(done))
		<-ticker.C
	}
	return nil
}

// await polls the remote region until the cart has the given total quantity.
func (p *probe) await(remote *driver.Client, id string, units int, deadline time.Time) error {
	want := []byte(`"total_quantity":` + strconv.Itoa(units) + ",")
	for time.Now().Before(deadline) {
		a, err := get(remote, cartPath+id)
		if err != nil {
			return err
		}
		if a.Status == 200 && bytes.Contains(a.Body, want) {
			return nil
		}
		driver.Sleep(probePause)
	}
	return fmt.Errorf("the remote region did not show %d units in cart %s within %v", units, id, probeTimeout)
}

func portOf(tb testing.TB, address string) string {
	_, port, err := net.SplitHostPort(address)
	if err != nil {
		tb.Fatal(err)
	}
	return port
}

// delayProxy listens on a loopback address and relays connections to a local server, adding a delay in both directions.
type delayProxy struct {
	tb    testing.TB
	host  string
	delay time.Duration
	late  *delayErrors
}

// delayErrors records by how much a delayProxy overshot its delay because the machine was busy.
type delayErrors struct {
	mu    sync.Mutex
	times []time.Duration
}

func (l *delayErrors) add(d time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.times = append(l.times, d)
}

func (l *delayErrors) take() []time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	times := l.times
	l.times = nil
	return times
}

func (l *delayErrors) mean() (sum time.Duration) {
	times := l.take()
	for _, d := range times {
		sum += d
	}
	return sum / time.Duration(max(1, len(times)))
}

// open proxies port to the same port of 127.0.0.1 until the test ends.
func (d *delayProxy) open(port string) {
	d.tb.Helper()
	listener, err := net.Listen("tcp", net.JoinHostPort(d.host, port))
	if err != nil {
		d.tb.Fatal(err)
	}
	d.relay(listener, "tcp", net.JoinHostPort("127.0.0.1", port))
}

// relay connects the clients of listener to an address until the test ends.
func (d *delayProxy) relay(listener net.Listener, network, address string) {
	var running sync.WaitGroup
	var mu sync.Mutex
	var open []net.Conn
	running.Go(func() {
		for {
			in, err := listener.Accept()
			if err != nil {
				return // the listener is closed
			}
			out, err := net.Dial(network, address)
			if err != nil {
				_ = in.Close() // the dialer sees the node as down
				continue
			}
			mu.Lock()
			open = append(open, in, out)
			mu.Unlock()
			running.Go(func() { d.pipe(out, in) })
			running.Go(func() { d.pipe(in, out) })
		}
	})
	d.tb.Cleanup(func() {
		_ = listener.Close()
		mu.Lock()
		for _, c := range open {
			_ = c.Close()
		}
		mu.Unlock()
		running.Wait()
	})
}

// chunk is the data of one read and the time at which to deliver it.
type chunk struct {
	b   []byte
	due time.Time
}

// pipe copies from one connection to the other. It delays every byte by d.delay, however much data is in flight.
func (d *delayProxy) pipe(to, from net.Conn) {
	queue := make(chan chunk, 1<<16)
	go func() {
		defer close(queue)
		b := make([]byte, 16<<10)
		for {
			n, err := from.Read(b)
			if n > 0 {
				queue <- chunk{slices.Clone(b[:n]), time.Now().Add(d.delay)}
			}
			if err != nil {
				return
			}
		}
	}()
	for c := range queue {
		for left := time.Until(c.due); left > 0; left = time.Until(c.due) {
			driver.Sleep(left)
		}
		d.late.add(time.Since(c.due))
		if _, err := to.Write(c.b); err != nil {
			break
		}
	}
	_, _ = to.Close(), from.Close() // closing one side closes the other
	for range queue {               // drain the queue, so that the reader can exit
	}
}

//go:build release && linux

package bench

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"cartd/internal/cartload/driver"
	"cartd/test/internal/harness"
)

var (
	benchShoppers = flag.Int("bench.shoppers", 8000, "size of BenchmarkShop's closed-loop crowd")
	benchDelay    = flag.String("bench.delay", "", "--max-queue-delay for that crowd (default: the value of cartd init --shop)")
)

const (
	visitSteps = 24
	visitLines = 10
	meanPause  = 300 * time.Millisecond // between a response and the next request
)

// measureClosedCrowd overloads a node with shoppers who wait for each response, with and without protection.
func (res *results) measureClosedCrowd(b *testing.B) {
	cartd, _ := harness.Build(b)
	delay := cmp.Or(*benchDelay, initShop(b, cartd).settings["CARTD_MAX_QUEUE_DELAY"])
	without := runClosedCrowd(b, startOnOneCore(b, cartd, unprotected...))
	with := runClosedCrowd(b, startOnOneCore(b, cartd, "--max-queue-delay", delay))

	res.record(measurement{name: "closed loop, no protection: a visit's p95", unit: " s"}, without.visitP95/1000)
	res.record(measurement{name: "closed loop, no protection: a step's p99", unit: " ms"}, without.stepP99)
	res.record(measurement{name: "closed loop, no protection: use of the node's core", unit: "%"}, without.busyPercent)
	res.record(measurement{name: "closed loop, no protection: p99 of a payment's slowest step", unit: " ms"}, without.buyers.worstP99())
	add := func(m measurement, value float64) {
		m.name = "closed loop, " + delay + ": " + m.name
		res.record(m, value)
	}
	add(measurement{name: "a visit's p95, against no protection", unit: "×", limit: 1.15}, with.visitP95/without.visitP95)
	add(measurement{name: "a step's p99, against no protection", unit: "×", limit: 1.5}, with.stepP99/without.stepP99)
	add(measurement{name: "refusals"}, float64(with.refusals))
	add(measurement{name: "payments finished", unit: "%", floor: 100}, 100*float64(with.buyers.finished)/float64(with.buyers.began))
	add(measurement{name: "p99 of a payment's slowest step", unit: " ms", limit: 1000}, with.buyers.worstP99())
}

type closedRun struct {
	visitP95, stepP99 float64 // in milliseconds
	busyPercent       float64
	refusals          int
	buyers            *buyers
}

// runClosedCrowd sends the crowd from the cores that the node does not use. It kills the node afterward.
func runClosedCrowd(b *testing.B, node *harness.Process) (r closedRun) {
	defer node.Kill()
	cores := allowedCores(b)
	pin(b, os.Getpid(), cores[1:])
	defer pin(b, os.Getpid(), cores)

	s := serving(node)
	r.buyers = newBuyers(b, s.nodes)
	crowd := prepareVisitors(b, node)
	runtime.GC() // collect now, not during the measurement

	cpuBefore, _ := s.cpu(b)
	began := time.Now()
	var running sync.WaitGroup
	for _, v := range crowd {
		running.Go(v.visit)
	}
	time.Sleep(time.Second) // until everyone has arrived
	r.buyers.run()
	running.Wait()
	cpuAfter, _ := s.cpu(b)
	r.busyPercent = 100 * (cpuAfter - cpuBefore) / time.Since(began).Seconds()

	var visits, steps []time.Duration
	for _, v := range crowd {
		if v.err != nil {
			dropped := node.Metric(`cartd_http_connections_dropped_total{reason="timeout"}`)
			b.Fatalf("a visit failed: %v; the node dropped %.0f connections as too slow", v.err, dropped)
		}

		visits = append(visits, v.took)
		steps = append(steps, v.steps[:]...)
		r.refusals += v.refusals
	}
	slices.Sort(visits)
	slices.Sort(steps)
	r.visitP95 = harness.Milliseconds(visits, 95)
	r.stepP99 = harness.Milliseconds(steps, 99)
	return r
}

// visitor adds and reads in turn. Unlike the guests of package launch, it takes less CPU time than the node that serves it.
type visitor struct {
	client *driver.Client
	cart   string

	steps    [visitSteps]time.Duration // including retries
	took     time.Duration
	refusals int
	err      error
}

// prepareVisitors gives each visitor a cart and an open connection.
func prepareVisitors(b *testing.B, node *harness.Process) []*visitor {
	l := load{tb: b, targets: targetsOf(node)}
	crowd := make([]*visitor, *benchShoppers)
	cart := cartWithLines(visitLines)
	l.each(16, len(crowd), func(_ *driver.Client, i int) error {
		client := l.dial(i)
		created, err := post(client, "/v1/carts", cart)
		crowd[i] = &visitor{client: client, cart: cartID(created.Body)}
		return err
	})
	return crowd
}

func (v *visitor) visit() {
	defer v.client.Close()
	time.Sleep(rand.N(time.Second))
	began := time.Now()
	calls := []call{addToCart, readCart}
	for i := range v.steps {
		sent := time.Now()
		v.err = v.insist(calls[i%len(calls)])
		if v.err != nil {
			return
		}
		v.steps[i] = time.Since(sent)
		time.Sleep(rand.N(2 * meanPause))
	}
	v.took = time.Since(began)
}

// insist repeats a refused request with the browser client's delay.
func (v *visitor) insist(do call) error {
	for {
		a, err := do(v.client, v.cart, rand.IntN(len(adds)))
		if err != nil || a.Status == http.StatusOK {
			return err
		}
		if a.Status != http.StatusServiceUnavailable {
			return fmt.Errorf("a visitor got %d %s", a.Status, a.Body)
		}
		v.refusals++
		seconds, _ := strconv.Atoi(a.Header.Get("Retry-After")) // 0 without the header
		time.Sleep(time.Duration(seconds)*time.Second + rand.N(time.Second))
	}
}

//go:build release && linux

package bench

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"net/url"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"cartd/internal/cartload/driver"
)

// load is a load generator for a set of nodes and carts.
type load struct {
	tb      testing.TB
	targets []string // host:port
	carts   []string // ids
}

func (l *load) dial(i int) *driver.Client {
	return driver.NewClient(&url.URL{Scheme: "http", Host: l.targets[i%len(l.targets)]}, time.Minute)
}

var jsonHeader = []driver.Field{{Name: "Content-Type", Value: "application/json"}}

// post sends a POST request with a JSON body, as a shopper.
func post(c *driver.Client, path, body string) (driver.Response, error) {
	return asShopper(c, driver.Request{Method: "POST", Path: path, Header: jsonHeader, Body: body})
}

const (
	cartPath = "/v1/carts/"
	addPath  = "/line-items"
)

// skus are the SKUs of the five lines in every cart.
var skus = []string{"SKU-0000", "SKU-0001", "SKU-0002", "SKU-0003", "SKU-0004"}

var adds = func() (bodies []string) {
	for _, sku := range skus {
		bodies = append(bodies, fmt.Sprintf(`{"sku":%q,"quantity":1}`, sku))
	}
	return bodies
}()

// prepare creates the given number of five-line carts and reads each through every node.
func (l *load) prepare(carts int) {
	l.tb.Helper()
	l.carts = make([]string, carts)
	l.each(16, carts, func(c *driver.Client, i int) error {
		id, err := createCart(c)
		l.carts[i] = id
		return err
	})
	l.wakeCarts()
}

// wakeCarts reads every cart through every node, so that the carts are awake.
func (l *load) wakeCarts() {
	l.tb.Helper()
	l.each(16, len(l.carts)*len(l.targets), func(c *driver.Client, i int) error {
		a, err := readCart(c, l.carts[i/len(l.targets)], 0)
		if err == nil && a.Status != 200 {
			err = fmt.Errorf("read: %d %s", a.Status, a.Body)
		}
		return err
	})
}

// newCart is the request body that creates a cart of five lines.
var newCart = func() string {
	var lines []string
	for i, sku := range skus {
		lines = append(lines, fmt.Sprintf(`{"sku":%q,"quantity":2,"title":"A title of 24 characters","unit_price":{"amount":%d,"currency":"EUR"}}`, sku, 1000+i))
	}
	return `{"currency":"EUR","line_items":[` + strings.Join(lines, ",") + `]}`
}()

// createCart creates a cart of five lines and returns its id.
func createCart(c *driver.Client) (id string, err error) {
	a, err := post(c, "/v1/carts", newCart)
	if err == nil && a.Status != 201 {
		err = fmt.Errorf("create: %d %s", a.Status, a.Body)
	}
	id = cartID(a.Body)
	keepContext(id, a)
	return id, err
}

// cartID extracts the id from the response body of a create request.
func cartID(created []byte) string {
	_, id, _ := strings.Cut(string(created), `"id":"`) // the cart's id precedes the ids of its lines
	id, _, _ = strings.Cut(id, `"`)
	return strings.Clone(id) // does not keep the whole response in memory
}

// each calls f concurrently for i from 0 to n-1, using the given number of connections per node. Call i goes to node i
// modulo the number of nodes.
func (l *load) each(connections, n int, f func(c *driver.Client, i int) error) {
	l.tb.Helper()
	workers := connections * len(l.targets)
	var working sync.WaitGroup
	errs := make([]error, workers)
	for k := range workers {
		working.Go(func() {
			c := l.dial(k)
			defer c.Close()
			for i := k; i < n && errs[k] == nil; i += workers {
				errs[k] = f(c, i)
			}
		})
	}
	working.Wait()
	if err := errors.Join(errs...); err != nil {
		l.tb.Fatal(err)
	}
}

// call sends the request that is being measured, for one line of a five-line cart.
type call func(c *driver.Client, cart string, line int) (driver.Response, error)

func readCart(c *driver.Client, cart string, _ int) (driver.Response, error) {
	return asShopper(c, driver.Request{Method: "GET", Path: cartPath + cart})
}

func addToCart(c *driver.Client, cart string, line int) (driver.Response, error) {
	return post(c, cartPath+cart+addPath, adds[line])
}

// Kinds of responses, by how the write was acknowledged.
const (
	byDatabase = iota // also used for reads
	byPeers
	numAckKinds
)

// loadResult summarizes one load run.
type loadResult struct {
	took               time.Duration
	completed, byPeers int64
	latencies          *hdrhistogram.Histogram // from the scheduled send time to the response, in microseconds
	sendLag            *hdrhistogram.Histogram // from the scheduled to the actual send time
}

// run sends requests for random carts over the given number of connections. The work function schedules the requests.
func (l *load) run(do call, connections int, work func([]driver.Worker, *driver.Recorder) error) *loadResult {
	l.tb.Helper()
	var workers []driver.Worker
	for i := range connections {
		c := l.dial(i)
		defer c.Close()
		if _, err := readCart(c, l.carts[0], 0); err != nil { // connect before measuring, because that takes longer than a request
			l.tb.Fatal(err)
		}
		workers = append(workers, func(uint64) driver.Outcome {
			a, err := do(c, l.carts[rand.IntN(len(l.carts))], rand.IntN(len(adds)))
			switch {
			case err != nil:
				return driver.Outcome{Problem: err.Error()}
			case a.Status != 200:
				return driver.Outcome{Problem: fmt.Sprintf("%d %s", a.Status, a.Body)}
			case strings.HasPrefix(a.Header.Get("Cart-Durability"), "peers="):
				return driver.Outcome{Kind: byPeers}
			}
			return driver.Outcome{Kind: byDatabase}
		})
	}
	r := driver.NewRecorder(numAckKinds)
	runtime.GC() // collect now, not during the measurement
	began := time.Now()
	if err := work(workers, r); err != nil {
		l.tb.Fatal(err)
	}
	t := r.Take()
	if t.Failed() > 0 {
		l.tb.Errorf("%d of %d requests failed: %v", t.Failed(), t.Requests(), t.Problems)
	}
	return &loadResult{took: time.Since(began), completed: t.Answered, byPeers: t.Kinds[byPeers].TotalCount(), latencies: t.All(), sendLag: t.Lag}
}

// closedLoop runs a closed-loop load for d: each of 32 connections sends its next request as soon as it has a response.
func (l *load) closedLoop(do call, d time.Duration) *loadResult {
	l.tb.Helper()
	return l.run(do, 32, func(workers []driver.Worker, r *driver.Recorder) error {
		return driver.Closed(l.tb.Context(), workers, d, r)
	})
}

// openLoop runs an open-loop load for d: it sends requests at a constant rate, with enough connections that slow
// responses do not hold it back.
func (l *load) openLoop(do call, rate float64, d time.Duration) *loadResult {
	l.tb.Helper()
	return l.run(do, 128, func(workers []driver.Worker, r *driver.Recorder) error {
		s := driver.Schedule{Stages: []driver.Stage{{From: rate, To: rate, For: d}}}
		return driver.Open(l.tb.Context(), workers, s.Arrivals(), math.MaxInt64, r)
	})
}

//go:build release && linux

package bench

import (
	"crypto/tls"
	"encoding/json"
	"fmt"
	"math"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"cartd/api"
	"cartd/cart/rules"
	"cartd/internal/cartload/driver"
	"cartd/internal/testutil/filetest"
	"cartd/test/internal/harness"
)

// addressRate is the default of --rate-limit, in requests per second.
const addressRate = 20

// BenchmarkFlood measures how clients that reach or exceed a node's limits affect ordinary shoppers. Quiet and flooded
// periods alternate. Run it with make bench-flood.
func BenchmarkFlood(b *testing.B) {
	if *benchRounds == 0 {
		b.Skip("-bench.rounds is not set; use make bench-flood")
	}
	b.Run("requests", floodOfRequests)
	b.Run("unread-and-carts", floodOfUnreadAndCarts)
}

// floodOfRequests floods the node from one address at ten times its rate limit.
func floodOfRequests(b *testing.B) {
	const limit = 100 // per second; five times the default, to get five times as many latency samples
	cartd, _ := harness.Build(b)
	p := harness.LaunchCommand(b, exec.Command(cartd, "serve", "--listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0", "--data-dir", b.TempDir(),
		"--rate-limit", strconv.Itoa(limit), "--rate-burst", strconv.Itoa(2*limit)))
	shopper, flood := newCaller(b, p.API, "127.0.0.2", 1), newCaller(b, p.API, "127.0.0.3", 10)
	rejected := measureDuringFlood(b, shopper, 0.9*limit, func(r *driver.Recorder) { flood.sendAtRate(10*limit, r) }).Kinds[rateLimited]
	b.ReportMetric(msAt(rejected, 99), "rejected-p99-ms")
}

// floodOfUnreadAndCarts floods the node with two clients. One sends 1,000 requests per second and never reads the
// responses. The other creates 50 KB carts as fast as the rate limit allows. The node uses its defaults, except for a
// daily limit that is reached near the end.
func floodOfUnreadAndCarts(b *testing.B) {
	body, dir := heavyCart(), b.TempDir()
	daily := max(int64(float64(*benchRounds*addressRate*len(body))*benchDuration.Seconds()), 1<<20)
	cartd, _ := harness.Build(b)
	cert, key := filetest.WriteCertificate(b, b.TempDir(), "flood")
	p := harness.LaunchCommand(b, exec.Command(cartd, "serve", "--listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0", "--data-dir", dir,
		"--tls-cert", cert, "--tls-key", key, "--daily-bytes", fmt.Sprint(daily)))

	var callers [5]*caller
	for i := range callers {
		callers[i] = newCaller(b, p.API, fmt.Sprint("127.0.1.", i+1), 1)
	}
	shoppers := &caller{tb: b, workers: []driver.Worker{func(n uint64) driver.Outcome { return callers[int(n)%len(callers)].workers[0](n) }}}
	client := clientAt(b, p.API, "127.0.2.1")
	creator := &caller{tb: b, workers: []driver.Worker{func(uint64) driver.Outcome { return floodOutcome(post(client, "/v1/carts", body)) }}}
	var held []net.Conn
	nonReader := &caller{tb: b, workers: []driver.Worker{func(uint64) driver.Outcome {
		conn, err := harness.NeverRead(dialerAt("127.0.3.1"), strings.TrimPrefix(p.API, "https://"))
		if err != nil {
			return driver.Outcome{Problem: err.Error()}
		}
		held = append(held, conn)
		return driver.Outcome{}
	}}}

	before, unread := p.Memory("VmRSS"), 0.0
	measureDuringFlood(b, shoppers, 0.9*addressRate*float64(len(callers)), func(r *driver.Recorder) {
		var other sync.WaitGroup
		other.Go(func() { creator.sendAtRate(addressRate, r) })
		nonReader.sendAtRate(10, r)
		other.Wait()
		unread = max(unread, p.Metric("cartd_http_unread_bytes"))
		for _, conn := range held { // end the flood before the next quiet period
			conn.Close()
		}
		held = nil
		harness.Await(b, "the node has no unread responses", func() bool { return p.Metric("cartd_http_unread_bytes") == 0 })
	})
	grown := p.Memory("VmHWM") - before
	if code := p.Terminate(); code != 0 {
		b.Fatalf("exit code %d:\n%s", code, p.Output())
	}
	store, err := os.Stat(filepath.Join(dir, "cartd.db"))
	if err != nil {
		b.Fatal(err)
	}
	for what, size := range map[string]struct{ is, most int64 }{
		"unread": {int64(unread), unreadPerNetwork},
		// The heap doubles between collections, and has an eighth of --memory as headroom.
		"memory": {grown, 2 * (unreadPerNetwork + daily + (1<<30)/8)},
		"disk":   {store.Size(), daily + 1<<20}, // including the shoppers' carts
	} {
		b.ReportMetric(float64(size.is)/(1<<20), what+"-MiB")
		b.ReportMetric(float64(size.most)/(1<<20), what+"-bound-MiB")
		if size.is > size.most {
			b.Errorf("%s: %d bytes, want at most %d", what, size.is, size.most)
		}
	}
}

// heavyCart returns the request body for a cart of five lines, each with the maximum amount of metadata.
func heavyCart() string {
	var fields, lines []string
	for i := range rules.MaxMetadata {
		fields = append(fields, fmt.Sprintf(`"name-%d":%q`, i, strings.Repeat("x", rules.MaxMetadataValue)))
	}
	for i := range 5 {
		lines = append(lines, fmt.Sprintf(`{"sku":"SKU-%d","metadata":{%s}}`, i, strings.Join(fields, ",")))
	}
	return `{"currency":"EUR","line_items":[` + strings.Join(lines, ",") + `]}`
}

// measureDuringFlood reports the shoppers' latencies with and without flood running. It returns the tally of the
// flood's own requests.
func measureDuringFlood(b *testing.B, shoppers *caller, rate float64, flood func(*driver.Recorder)) *driver.Tally {
	quietRecorder, floodedRecorder, floodRecorder := driver.NewRecorder(2), driver.NewRecorder(2), driver.NewRecorder(2)
	// Finish writing the binary to disk. That I/O would slow the first quiet period and make the ratio look better than
	// it is.
	syscall.Sync()
	shoppers.sendAtRate(rate, driver.NewRecorder(2))
	for b.Loop() {
		for range *benchRounds {
			shoppers.sendAtRate(rate, quietRecorder)
			var other sync.WaitGroup
			other.Go(func() { flood(floodRecorder) })
			shoppers.sendAtRate(rate, floodedRecorder)
			other.Wait()
		}
	}
	quiet, flooded, flooding := quietRecorder.Take(), floodedRecorder.Take(), floodRecorder.Take()
	if n := quiet.Kinds[rateLimited].TotalCount() + flooded.Kinds[rateLimited].TotalCount(); n > 0 {
		b.Errorf("%d requests within the limit were rejected", n)
	}
	if flooding.Kinds[rateLimited].TotalCount() == 0 {
		b.Error("no request of the flood was rejected")
	}
	for _, t := range []*driver.Tally{quiet, flooded, flooding} {
		if t.Failed() > 0 {
			b.Errorf("%d requests failed: %v", t.Failed(), t.Problems)
		}
	}
	for _, percent := range []float64{50, 99} {
		b.ReportMetric(msAt(quiet.Kinds[accepted], percent), fmt.Sprintf("quiet-p%v-ms", percent))
		b.ReportMetric(msAt(flooded.Kinds[accepted], percent), fmt.Sprintf("flooded-p%v-ms", percent))
	}
	ratio := msAt(flooded.Kinds[accepted], 99) / msAt(quiet.Kinds[accepted], 99)
	if ratio > 2 {
		b.Logf("MISSED: the shoppers' p99 is %.1f times that without a flood; the target is at most 2", ratio)
	}
	b.ReportMetric(ratio, "p99-ratio")
	b.ReportMetric(0, "ns/op")
	return flooding
}

// The kinds of responses whose latencies are recorded.
const (
	accepted    = iota
	rateLimited // 429
)

// caller is a client with its own source address, one cart, and one or more connections.
type caller struct {
	tb      testing.TB
	path    string
	header  []driver.Field
	workers []driver.Worker
}

func dialerAt(address string) *net.Dialer {
	return &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(address)}}
}

// clientAt returns a client for target that connects from the given source address and accepts any certificate.
func clientAt(tb testing.TB, target, address string) *driver.Client {
	scheme, host, _ := strings.Cut(target, "://")
	client := driver.NewClient(&url.URL{Scheme: "http", Host: host}, time.Minute)
	client.Dial = dialerAt(address).DialContext
	if scheme == "https" {
		client.Dial = (&tls.Dialer{NetDialer: dialerAt(address), Config: &tls.Config{InsecureSkipVerify: true}}).DialContext
	}
	tb.Cleanup(client.Close)
	return client
}

func newCaller(tb testing.TB, target, address string, connections int) *caller {
	tb.Helper()
	c := &caller{tb: tb}
	for range connections {
		client := clientAt(tb, target, address)
		if c.path == "" {
			c.create(client)
		}
		c.workers = append(c.workers, func(n uint64) driver.Outcome { return c.call(client, n) })
	}
	return c
}

func (c *caller) create(client *driver.Client) {
	c.tb.Helper()
	response, err := post(client, "/v1/carts", `{"currency":"EUR","line_items":[{"sku":"TEE-RED"}]}`)
	var created api.CreatedCart
	if err != nil || json.Unmarshal(response.Body, &created) != nil || response.Status != http.StatusCreated {
		c.tb.Fatalf("create: %v, %d %s", err, response.Status, response.Body)
	}
	c.path = cartPath + created.ID
	c.header = []driver.Field{jsonHeader[0], {Name: "Cart-Token", Value: created.Token}}
}

// sendAtRate sends rate requests per second for -bench.duration.
func (c *caller) sendAtRate(rate float64, r *driver.Recorder) {
	load := driver.Schedule{Stages: []driver.Stage{{From: rate, To: rate, For: *benchDuration}}}
	if err := driver.Open(c.tb.Context(), c.workers, load.Arrivals(), math.MaxInt64, r); err != nil {
		c.tb.Error(err)
	}
}

// call sends the n-th request. Adds and reads alternate.
func (c *caller) call(client *driver.Client, n uint64) driver.Outcome {
	request := driver.Request{Method: "GET", Path: c.path, Header: c.header}
	if n%2 == 0 {
		body := fmt.Sprintf(`{"sku":"TEE-%d"}`, n/2%11) // a line accepts only 2,000 adds
		request = driver.Request{Method: "POST", Path: c.path + addPath, Header: c.header, Body: body}
	}
	return floodOutcome(asShopper(client, request))
}

func floodOutcome(response driver.Response, err error) driver.Outcome {
	switch {
	case err != nil:
		return driver.Outcome{Problem: err.Error()}
	case response.Status == http.StatusOK, response.Status == http.StatusCreated:
		return driver.Outcome{Kind: accepted}
	case response.Status == http.StatusTooManyRequests:
		return driver.Outcome{Kind: rateLimited}
	}
	return driver.Outcome{Problem: strconv.Itoa(response.Status)}
}

// unreadPerNetwork is the limit on unread response bytes per client network, as documented in docs/proxies.md.
const unreadPerNetwork = 32 << 20

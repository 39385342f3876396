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
	"testing"
	"time"

	"cartd/api/client"
	"cartd/cart/rules"
	"cartd/internal/cartload/driver"
	"cartd/internal/testutil/filetest"
	"cartd/test/internal/harness"
)

// addressRate is the default of --rate-limit, in requests per second.
const addressRate = 20

// TestFlood checks that a node's unread responses, memory and store stay within their limits while two clients flood it,
// and that it still serves shoppers. One client sends 1,000 requests per second and never reads the responses. The other
// creates 50 KB carts as fast as the rate limit allows. The node uses its defaults, except for a daily limit that is
// reached near the end. Run it with make bench-flood.
func TestFlood(t *testing.T) {
	if *benchRounds == 0 {
		t.Skip("takes a minute; use make bench-flood")
	}
	body, dir := heavyCart(), t.TempDir()
	daily := max(int64(float64(*benchRounds*addressRate*len(body))*benchDuration.Seconds()), 1<<20)
	cartd, _ := harness.Build(t)
	cert, key := filetest.WriteCertificate(t, t.TempDir(), "flood")
	p := harness.LaunchCommand(t, exec.Command(cartd, "serve", "--listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0", "--data-dir", dir,
		"--tls-cert", cert, "--tls-key", key, "--daily-bytes", fmt.Sprint(daily)))

	var callers [5]*caller
	for i := range callers {
		callers[i] = newCaller(t, p.API, fmt.Sprint("127.0.1.", i+1))
	}
	shoppers := &caller{tb: t, workers: []driver.Worker{func(n uint64) driver.Outcome { return callers[int(n)%len(callers)].workers[0](n) }}}
	client := clientAt(t, p.API, "127.0.2.1")
	creator := &caller{tb: t, workers: []driver.Worker{func(uint64) driver.Outcome { return floodOutcome(post(client, "/v1/carts", body)) }}}
	var held []net.Conn
	nonReader := &caller{tb: t, workers: []driver.Worker{func(uint64) driver.Outcome {
		conn, err := harness.NeverRead(dialerAt("127.0.3.1"), strings.TrimPrefix(p.API, "https://"))
		if err != nil {
			return driver.Outcome{Problem: err.Error()}
		}
		held = append(held, conn)
		return driver.Outcome{}
	}}}

	before, unread := p.Memory("VmRSS"), 0.0
	shopDuringFlood(t, shoppers, 0.9*addressRate*float64(len(callers)), func(r *driver.Recorder) {
		var other sync.WaitGroup
		other.Go(func() { creator.sendAtRate(addressRate, r) })
		nonReader.sendAtRate(10, r)
		other.Wait()
		unread = max(unread, p.Metric("cartd_http_unread_bytes"))
		for _, conn := range held { // end the flood before the next quiet period
			conn.Close()
		}
		held = nil
		harness.Await(t, "the node has no unread responses", func() bool { return p.Metric("cartd_http_unread_bytes") == 0 })
	})
	grown := p.Memory("VmHWM") - before
	if code := p.Terminate(); code != 0 {
		t.Fatalf("exit code %d:\n%s", code, p.Output())
	}
	store, err := os.Stat(filepath.Join(dir, "cartd.db"))
	if err != nil {
		t.Fatal(err)
	}
	for what, size := range map[string]struct{ is, most int64 }{
		"unread": {int64(unread), unreadPerNetwork},
		// The heap doubles between collections, and has an eighth of --memory as headroom.
		"memory": {grown, 2 * (unreadPerNetwork + daily + (1<<30)/8)},
		"disk":   {store.Size(), daily + 1<<20}, // including the shoppers' carts
	} {
		t.Logf("%s: %d MiB of at most %d", what, size.is>>20, size.most>>20)
		if size.is > size.most {
			t.Errorf("%s: %d bytes, want at most %d", what, size.is, size.most)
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

// shopDuringFlood sends the shoppers' requests in a quiet period and then while flood runs, once per round. Only the
// flood may be rate-limited.
func shopDuringFlood(t *testing.T, shoppers *caller, rate float64, flood func(*driver.Recorder)) {
	shopperRecorder, floodRecorder := driver.NewRecorder(2), driver.NewRecorder(2)
	for range *benchRounds {
		shoppers.sendAtRate(rate, shopperRecorder)
		var other sync.WaitGroup
		other.Go(func() { flood(floodRecorder) })
		shoppers.sendAtRate(rate, shopperRecorder)
		other.Wait()
	}
	shopping, flooding := shopperRecorder.Take(), floodRecorder.Take()
	if n := shopping.Kinds[rateLimited].TotalCount(); n > 0 {
		t.Errorf("%d requests within the limit were rejected", n)
	}
	if flooding.Kinds[rateLimited].TotalCount() == 0 {
		t.Error("no request of the flood was rejected")
	}
	for _, tally := range []*driver.Tally{shopping, flooding} {
		if tally.Failed() > 0 {
			t.Errorf("%d requests failed: %v", tally.Failed(), tally.Problems)
		}
	}
}

// The kinds of responses that are counted.
const (
	accepted    = iota
	rateLimited // 429
)

// caller is a client with its own source address and one cart.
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

func newCaller(tb testing.TB, target, address string) *caller {
	tb.Helper()
	c, client := &caller{tb: tb}, clientAt(tb, target, address)
	c.create(client)
	c.workers = []driver.Worker{func(n uint64) driver.Outcome { return c.call(client, n) }}
	return c
}

func (c *caller) create(from *driver.Client) {
	c.tb.Helper()
	response, err := post(from, "/v1/carts", `{"currency":"EUR","line_items":[{"sku":"TEE-RED"}]}`)
	var created client.CreatedCart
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

// unreadPerNetwork is the limit on unread response bytes per client network, as documented in docs/reference/network.md.
const unreadPerNetwork = 32 << 20

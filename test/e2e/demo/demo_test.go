//go:build e2e

package demo

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"cartd/api/client"
	"cartd/internal/cli"
	"cartd/internal/demo"
	"cartd/internal/demo/history"
	"cartd/test/internal/harness"
)

// demonstration is a "cartd demo" that runs in this process. Its methods send the requests that the demo's page would
// send.
type demonstration struct {
	t    *testing.T
	url  string
	stop context.CancelFunc
	done chan int // receives the exit code
	out  *harness.LogBuffer
}

// startDemonstration runs "cartd demo" and waits until it prints its URL.
func startDemonstration(t *testing.T, args ...string) *demonstration {
	t.Helper()
	ctx, stop := context.WithCancel(t.Context())
	d := &demonstration{t: t, stop: stop, done: make(chan int, 1), out: new(harness.LogBuffer)}
	go func() {
		d.done <- cli.Run(ctx, append([]string{"demo", "--port", "0"}, args...), os.Environ(), d.out, d.out)
	}()
	t.Cleanup(stop)
	harness.Await(t, "the demo is ready", func() bool {
		d.url = regexp.MustCompile(`http://\S+`).FindString(d.out.String())
		return d.url != ""
	})
	return d
}

// call sends a request and decodes the response into v, unless v is nil.
func (d *demonstration) call(method, path, body string, v any) (status int) {
	d.t.Helper()
	r, err := http.NewRequestWithContext(d.t.Context(), method, d.url+path, strings.NewReader(body))
	if err != nil {
		d.t.Fatal(err)
	}
	r.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		d.t.Fatal(err)
	}
	defer response.Body.Close()
	b, err := io.ReadAll(response.Body)
	if err == nil && v != nil {
		err = json.Unmarshal(b, v)
	}
	if err != nil {
		d.t.Fatalf("%s %s: %v: %s", method, path, err, b)
	}
	return response.StatusCode
}

// change sends a request to the demo's control API, and returns the resulting state.
func (d *demonstration) change(method, path, body string) (s demo.State) {
	d.t.Helper()
	if status := d.call(method, "/demo/"+path, body, &s); status != http.StatusOK {
		d.t.Fatalf("%s %s %s: %d", method, path, body, status)
	}
	return s
}

// add adds a unit to a cart at a node.
func (d *demonstration) add(node, id string) (c client.Cart) {
	d.t.Helper()
	if status := d.call("POST", "/demo/nodes/"+node+"/v1/carts/"+id+"/line-items", `{"sku":"TEE"}`, &c); status != http.StatusOK {
		d.t.Fatalf("add at %s: %d", node, status)
	}
	return c
}

// quantity returns the cart's total quantity at a node.
func (d *demonstration) quantity(node, id string) int64 {
	var c client.Cart
	d.call("GET", "/demo/nodes/"+node+"/v1/carts/"+id, "", &c)
	return c.TotalQuantity
}

// follow streams a cart's events from a node. Each event is sent to the channel as its type and total quantity, until
// stop is called.
func (d *demonstration) follow(node, id string) (events chan string, stop func()) {
	d.t.Helper()
	response, err := http.Get(d.url + "/demo/events?cart=" + id + "&nodes=" + node) //nolint:bodyclose // stop closes it
	if err != nil {
		d.t.Fatal(err)
	}
	events = make(chan string, 100)
	go func() {
		defer close(events)
		lines := bufio.NewScanner(response.Body)
		lines.Buffer(nil, 1<<20)
		for lines.Scan() {
			data, _ := strings.CutPrefix(lines.Text(), "data: ")
			var e struct {
				Type string
				Cart struct {
					Quantity int `json:"total_quantity"`
				}
			}
			if json.Unmarshal([]byte(data), &e) == nil && e.Type != "" {
				events <- fmt.Sprint(e.Type, " ", e.Cart.Quantity)
			}
		}
	}()
	return events, func() {
		response.Body.Close()
		for range events {
		}
	}
}

func (d *demonstration) awaitEverywhere(id string, quantity int64) {
	d.t.Helper()
	for _, node := range []string{"eu-1", "eu-2", "us-1", "us-2"} {
		harness.Await(d.t, fmt.Sprintf("%s shows %d", node, quantity), func() bool { return d.quantity(node, id) == quantity })
	}
}

// TestDemo checks that partitioned regions keep serving and converge after healing, and that a killed node's
// acknowledged writes survive. The demo must leave no files or goroutines behind.
func TestDemo(t *testing.T) {
	before := goleak.IgnoreCurrent()
	dir := t.TempDir()
	t.Setenv("TMPDIR", dir)
	d := startDemonstration(t, "--regions", "eu,us")

	var c client.Cart
	if status := d.call("POST", "/demo/nodes/eu-1/v1/carts", `{"currency":"EUR"}`, &c); status != http.StatusCreated {
		t.Fatal(status)
	}
	d.add("eu-1", c.ID)
	d.awaitEverywhere(c.ID, 1)

	s := d.change("PATCH", "links", `{"links":[{"from":"eu","to":"us","cut":true},{"from":"us","to":"eu","cut":true}]}`)
	for _, l := range s.Links {
		if between := len(l.From) == 2; l.Cut != between {
			t.Errorf("%+v", l)
		}
	}
	if eu, us := d.add("eu-1", c.ID), d.add("us-1", c.ID); eu.TotalQuantity != 2 || us.TotalQuantity != 2 {
		t.Errorf("during the partition: got %d units in eu and %d in us, want 2 each", eu.TotalQuantity, us.TotalQuantity)
	}
	d.change("POST", "heal", "")
	d.awaitEverywhere(c.ID, 3)

	events, stop := d.follow("eu-1", c.ID)
	expect := func(want ...string) {
		t.Helper()
		if got := <-events; !slices.Contains(want, got) {
			t.Errorf("got event %q, want one of %q", got, want)
		}
	}
	expect("cart.snapshot 3")
	d.add("eu-1", c.ID)
	expect("cart.updated 4")
	d.change("PATCH", "nodes/eu-1", `{"state":"killed"}`)
	expect("down 0")
	if got := d.quantity("eu-2", c.ID); got != 4 {
		t.Errorf("the surviving node shows %d units, want 4", got)
	}
	var down client.Problem
	if status := d.call("GET", "/demo/nodes/eu-1/v1/carts/"+c.ID, "", &down); status != http.StatusServiceUnavailable || down.Type != "/problems/node-down" {
		t.Errorf("killed node: got %d %+v, want 503 node-down", status, down)
	}
	d.change("PATCH", "nodes/eu-1", `{"state":"running"}`)
	d.awaitEverywhere(c.ID, 4)
	expect("cart.snapshot 4")
	d.add("us-1", c.ID)
	expect("cart.updated 5", "cart.snapshot 5") // a restarted node may end its streams when it receives its slots

	var explanation history.History
	if status := d.call("GET", "/demo/carts/"+c.ID+"/history", "", &explanation); status != http.StatusOK || len(explanation.Events) != 6 || explanation.Lines[0].Quantity != 5 {
		t.Errorf("unexpected history: %d %+v", status, explanation)
	}

	d.stop()
	stop()
	http.DefaultClient.CloseIdleConnections()
	if code := <-d.done; code != 0 {
		t.Errorf("exit code %d: %s", code, d.out)
	}
	if left, err := filepath.Glob(filepath.Join(dir, "*")); len(left) > 0 || err != nil {
		t.Errorf("left behind: %v, %v", left, err)
	}
	// memberlist does not wait for direct or indirect probes in flight. They end by themselves.
	const probe = "github.com/hashicorp/memberlist.(*Memberlist)."
	goleak.VerifyNone(t, before, goleak.IgnoreAnyFunction(probe+"probeNode"), goleak.IgnoreAnyFunction(probe+"sendPingAndWaitForAck"),
		goleak.IgnoreAnyFunction(probe+"handleIndirectPing.func2"))
}

// TestDemoKeepsCarts checks that carts survive a restart of the demo if it has --data-dir.
func TestDemoKeepsCarts(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	var c client.Cart
	for i := range 2 {
		d := startDemonstration(t, "--regions", "eu,us", "--no-load", "--data-dir", dir)
		if i == 0 {
			d.call("POST", "/demo/nodes/eu-1/v1/carts", `{"currency":"EUR","line_items":[{"sku":"TEE"}]}`, &c)
		}
		d.awaitEverywhere(c.ID, 1)
		d.stop()
		if code := <-d.done; code != 0 {
			t.Errorf("exit code %d: %s", code, d.out)
		}
	}
	if _, err := os.Stat(filepath.Join(dir, "eu-1")); err != nil {
		t.Error(err)
	}
}

// TestDemoIsLocalOnly checks that the demo rejects non-local Host headers and cross-origin writes.
func TestDemoIsLocalOnly(t *testing.T) {
	t.Parallel()
	d := startDemonstration(t, "--regions", "eu", "--no-load")
	for _, test := range []struct {
		host, origin, method string
		status               int
	}{
		{"", "", "POST", http.StatusOK},
		{"localhost:8080", "http://localhost:8080", "POST", http.StatusOK},
		{"[::1]:8080", "", "POST", http.StatusOK},
		{"cartd.example", "", "POST", http.StatusMisdirectedRequest},
		{"127.0.0.1.example:8080", "", "POST", http.StatusMisdirectedRequest},
		{"", "http://shop.example", "POST", http.StatusForbidden},
	} {
		r, err := http.NewRequestWithContext(t.Context(), test.method, d.url+"/demo/heal", nil)
		if err != nil {
			t.Fatal(err)
		}
		r.Host = test.host
		if test.origin != "" {
			r.Header.Set("Origin", test.origin)
		}
		response, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
		if response.StatusCode != test.status {
			t.Errorf("%+v: %d", test, response.StatusCode)
		}
	}
	d.stop()
	<-d.done
}

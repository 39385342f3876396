//go:build e2e

package cluster

import (
	"net"
	"net/http"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// TestDrain checks that a stopping node fails /readyz, but keeps accepting connections and requests so that load
// balancers have time to notice. It must close connections after a response, never during a request.
func TestDrain(t *testing.T) {
	harness.Build(t)
	cert, key := filetest.WriteCertificate(t, t.TempDir(), "one")
	for name, args := range map[string][]string{"HTTP": nil, "HTTPS": {"--tls-cert", cert, "--tls-key", key}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testDrain(t, args...)
		})
	}
}

func testDrain(t *testing.T, args ...string) {
	c := harness.NewCluster(t, 2, pgtest.Start(t).URL, args...)
	draining, other := c.Node(0), c.Node(1)
	path := draining.Create(1)
	if err := draining.Cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	ready := func() int { return draining.Must("GET", "/readyz", "").Status }
	harness.Await(t, "/readyz fails on the public listener", func() bool { return ready() == http.StatusServiceUnavailable })
	if got := draining.ReadyStatus(); got != http.StatusServiceUnavailable {
		t.Errorf("/readyz on the admin listener: got %d, want 503", got)
	}
	harness.Await(t, "the other node sees the draining state", func() bool {
		doc := other.Status()
		return len(doc.Members) == 1 && doc.Members[0].State == "draining" && doc.Linked == 0
	})
	units, began := int64(1), time.Now()
	elsewhere := func(key string) (a harness.Response) {
		harness.Await(t, "the other node acknowledges a write", func() bool { // a busy database may cause a 503
			a = other.Must("POST", path+"/line-items", `{"sku":"TEE-RED"}`, "Idempotency-Key", key)
			return a.Status == http.StatusOK
		})
		units++
		return a
	}
	for !draining.Ended() {
		var a harness.Response
		var err error
		key := "leaver-" + strconv.FormatInt(units, 10)
		harness.Await(t, "the draining node acknowledges a write", func() bool { // this needs the database, which may be busy
			a, err = draining.Call("POST", path+"/line-items", `{"sku":"TEE-RED"}`, "Idempotency-Key", key)
			return err != nil || a.Status != http.StatusServiceUnavailable
		})
		if err != nil { // the listener is closed; an earlier attempt that got 503 may still take effect
			elsewhere(key)
			break
		}
		units++
		if a.Status != http.StatusOK || a.Header.Get("Cart-Durability") == "" || !a.Closes && len(args) == 0 { // HTTP/2 signals the close in a separate frame
			t.Fatalf("got %d %v %s, want a durable 200 that closes the connection", a.Status, a.Header, a.Body)
		}
		a = elsewhere(strconv.FormatInt(units, 10))
		if a.Header.Get("Cart-Durability") != "database" {
			t.Fatalf("the other node counts the draining node as a holder: %d %v %s", a.Status, a.Header, a.Body)
		}
	}
	t.Logf("%d requests in %v", units, time.Since(began))
	if units < 10 {
		t.Errorf("got %d requests during the drain, want at least 10", units)
	}
	if code := draining.ExitCode(); code != 0 {
		t.Errorf("exit code %d:\n%s", code, draining.Output())
	}
	if conn, err := net.Dial("tcp", draining.API[strings.LastIndexByte(draining.API, '/')+1:]); err == nil {
		conn.Close()
		t.Error("the stopped node still accepts connections")
	}
	if got := other.Must("GET", path, "").Cart.TotalQuantity; got != units {
		t.Errorf("got %d units, want %d", got, units)
	}
}

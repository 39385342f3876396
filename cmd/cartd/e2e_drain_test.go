package main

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
)

// TestDrain: a node that is told to stop says that it is not ready, and goes on taking connections and requests
// until balancers have noticed. Connections end with an answer, not under a request.
func TestDrain(t *testing.T) {
	build(t)
	cert, key := filetest.WriteCertificate(t, t.TempDir(), "one")
	for name, args := range map[string][]string{"HTTP": nil, "HTTPS": {"--tls-cert", cert, "--tls-key", key}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testDrain(t, args...)
		})
	}
}

func testDrain(t *testing.T, args ...string) {
	c := newCluster(t, 2, pgtest.Start(t).URL, args...)
	leaver, other := c.node(0), c.node(1)
	path := leaver.create(1)
	if err := leaver.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	ready := func() int { return leaver.must("GET", "/readyz", "").status }
	await(t, "the public listener says that the node is not ready", func() bool { return ready() == http.StatusServiceUnavailable })
	if got := leaver.readyStatus(); got != http.StatusServiceUnavailable {
		t.Errorf("the operators' listener says %d", got)
	}
	await(t, "the other node knows", func() bool {
		z := other.status()
		return len(z.Members) == 1 && z.Members[0].State == "draining" && z.Linked == 0
	})
	units, began := int64(1), time.Now()
	elsewhere := func(key string) (a answer) {
		await(t, "the other node has a write saved", func() bool { // which a busy database may not do in time
			a = other.must("POST", path+"/line-items", `{"sku":"TEE-RED"}`, "Idempotency-Key", key)
			return a.status == http.StatusOK
		})
		units++
		return a
	}
	for !leaver.ended() {
		var a answer
		var err error
		key := "leaver-" + strconv.FormatInt(units, 10)
		await(t, "the leaver has a write saved", func() bool { // by the database, which may be busy
			a, err = leaver.call("POST", path+"/line-items", `{"sku":"TEE-RED"}`, "Idempotency-Key", key)
			return err != nil || a.status != http.StatusServiceUnavailable
		})
		if err != nil { // the listener is closed, maybe after the write was refused, which may take effect
			elsewhere(key)
			break
		}
		units++
		if a.status != http.StatusOK || a.header.Get("Cart-Durability") == "" || !a.closes && len(args) == 0 { // HTTP/2 says it apart
			t.Fatalf("%d %v %s", a.status, a.header, a.body)
		}
		if a = elsewhere(strconv.FormatInt(units, 10)); a.header.Get("Cart-Durability") != "database" {
			t.Fatalf("the other node counts on the one that leaves: %d %v %s", a.status, a.header, a.body)
		}
	}
	t.Logf("%d requests in %v", units, time.Since(began))
	if units < 10 {
		t.Errorf("it took %d requests while it drained", units)
	}
	if code := leaver.exitCode(); code != 0 {
		t.Errorf("exit code %d:\n%s", code, leaver.output())
	}
	if conn, err := net.Dial("tcp", leaver.api[strings.LastIndexByte(leaver.api, '/')+1:]); err == nil {
		conn.Close()
		t.Error("it still takes connections")
	}
	if got := other.must("GET", path, "").cart.TotalQuantity; got != units {
		t.Errorf("%d units, not %d", got, units)
	}
}

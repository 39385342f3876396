//go:build e2e

package node

import (
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"cartd/gossip"
	"cartd/internal/node"
	"cartd/internal/testutil/filetest"
	"cartd/test/internal/harness"
)

// wantSample fails the test unless the node's metrics contain line.
func wantSample(t *testing.T, n *node.Node, line string) {
	t.Helper()
	if _, all := harness.Visit(t, "http://"+n.AdminAddr().String()+"/metrics"); !strings.Contains(all, "\n"+line+"\n") {
		t.Errorf("metrics do not contain %s", line)
	}
}

func TestLoopbackListenersRejectOtherHosts(t *testing.T) {
	dev, public := harness.StartPublic(t, "--dev"), harness.StartPublic(t)
	for _, test := range []struct {
		at      net.Addr
		path    string
		headers string
		status  int
	}{
		{dev.Addr(), "/", "Host localhost:8080", 200},
		{dev.Addr(), "/v1/carts/x", "Host rebound.example", 421},
		{dev.AdminAddr(), "/metrics", "Host rebound.example", 421},
		{public.Addr(), "/", "Host shop.example", 200}, // behind a proxy on the same machine
		{public.AdminAddr(), "/debug/cluster", "Host rebound.example", 421},
		{public.AdminAddr(), "/debug/pprof/", "Host rebound.example", 421},
		{public.AdminAddr(), "/metrics/../debug/cluster", "Host rebound.example", 421},
		{public.AdminAddr(), "/regions/eu", "Host rebound.example", 421},
		{public.AdminAddr(), "/livez", "Host cartd-1.shop.example:9443", 200}, // behind a proxy that preserves Host
		{public.AdminAddr(), "/readyz", "Host cartd-1.shop.example:9443", 200},
		{public.AdminAddr(), "/metrics", "Host cartd-1.shop.example:9443", 200},
		{public.AdminAddr(), "/metrics", "Origin https://other.example", 403},
		{public.AdminAddr(), "/metrics", "Sec-Fetch-Site cross-site Sec-Fetch-Mode no-cors", 403},
		{public.AdminAddr(), "/metrics", "Sec-Fetch-Site same-site Sec-Fetch-Mode navigate", 200},
		{public.AdminAddr(), "/debug/pprof/profile?seconds=1", "Sec-Fetch-Site cross-site Sec-Fetch-Mode navigate", 403},
		{public.AdminAddr(), "/debug/pprof/", "Sec-Fetch-Site none Sec-Fetch-Mode navigate", 200},
	} {
		if status, _ := harness.Visit(t, "http://"+test.at.String()+test.path, strings.Fields(test.headers)...); status != test.status {
			t.Errorf("%+v: %d", test, status)
		}
	}
}

func TestPagesAreLimited(t *testing.T) {
	n := harness.StartPublic(t, "--rate-limit", "1", "--rate-burst", "1")
	base, viewer := "http://"+n.Addr().String(), ""
	for _, page := range []string{"/", "/docs"} {
		_, html := harness.Visit(t, base+page)
		for _, link := range regexp.MustCompile(`(?:src|href)="(/[^"]*)"`).FindAllStringSubmatch(html, -1) {
			status, file := harness.Visit(t, base+link[1])
			if status != http.StatusOK {
				t.Fatalf("first request for %s: got %d, want 200", link[1], status)
			}
			if len(file) > 1<<20 {
				viewer = link[1]
			}
		}
	}
	status := http.StatusOK
	for i := 0; i < 60 && status == http.StatusOK; i++ {
		status, _ = harness.Visit(t, base+viewer)
	}
	if cart, _ := harness.Visit(t, base+"/v1/carts/x"); status != http.StatusTooManyRequests || cart != http.StatusNotFound {
		t.Errorf("repeated requests for %s: got %d, want 429; then a cart: got %d, want 404", viewer, status, cart)
	}
	wantSample(t, n, `cartd_http_rate_limited_total{limit="pages"} 1`)
	wantSample(t, n, `cartd_http_rate_limited_total{limit="requests"} 0`)
}

func TestIdleConnectionsAreDisplaced(t *testing.T) {
	n := harness.StartPublic(t, "--max-connections", "2", "--max-streams", "1")
	for i := range 3 {
		client := &http.Client{Transport: new(http.Transport), Timeout: 20 * time.Second}
		defer client.CloseIdleConnections()
		response, err := client.Head("http://" + n.Addr().String() + "/readyz")
		if err != nil {
			t.Fatalf("client %d: %v", i+1, err)
		}
		response.Body.Close()
	}
	wantSample(t, n, `cartd_http_connections_dropped_total{reason="displaced"} 1`)
}

func TestUnreadErrorResponsesTimeOut(t *testing.T) {
	t.Parallel()
	cert, key := filetest.WriteCertificate(t, t.TempDir(), "one")
	n := harness.StartPublic(t, "--tls-cert", cert, "--tls-key", key)
	conn, err := harness.NeverRead(new(net.Dialer), n.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if err := conn.SetReadDeadline(time.Now().Add(30 * time.Second)); err != nil {
		t.Fatal(err)
	}
	if _, err := io.Copy(io.Discard, conn); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error("the node did not close the connection")
	}
	wantSample(t, n, `cartd_http_connections_dropped_total{reason="timeout"} 1`)
}

// TestDailyLimitsInRegion checks that the node that receives a request counts it against the client's daily limits,
// even if another node serves it.
func TestDailyLimitsInRegion(t *testing.T) {
	t.Parallel()
	args := []string{
		"--cluster-key", gossip.GenerateKey().Text(), "--gossip-listen", "127.0.0.1:0", "--link-listen", "127.0.0.1:0", "--replicas", "2",
		"--drain-time", "0s", "--rate-limit", "1000", "--daily-carts", "1", "--daily-bytes", "1MiB",
	}
	var members []*harness.Member
	for range 5 {
		n := harness.StartPublic(t, args...)
		members = append(members, &harness.Member{Node: n, Process: harness.Process{T: t, API: "http://" + n.Addr().String(), Admin: "http://" + n.AdminAddr().String()}})
		args = append(args, "--join", n.Region().Status().Self.GossipAddr)
	}
	harness.AwaitPlaced(t, members...)
	var c harness.GuestCart
	for _, m := range members {
		c = harness.NewGuestCart(t, &m.Process)
		harness.Expect(t, http.StatusTooManyRequests, &m.Process, "POST", "/v1/carts", `{"currency":"EUR"}`)
		wantSample(t, m.Node, `cartd_http_rate_limited_total{limit="carts"} 1`)
	}
	body := `{"sku":"A"}` + strings.Repeat(" ", 63_000) // 16 such bodies fit in --daily-bytes
	for _, m := range members {
		for range 16 {
			harness.Expect(t, http.StatusOK, &m.Process, "POST", c.Path+"/line-items", body, "Cart-Token", c.Token)
		}
		harness.Expect(t, http.StatusTooManyRequests, &m.Process, "POST", c.Path+"/line-items", body, "Cart-Token", c.Token)
		wantSample(t, m.Node, `cartd_http_rate_limited_total{limit="bytes"} 1`)
	}
}

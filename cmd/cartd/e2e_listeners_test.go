package main

import (
	"bytes"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"cartd/gossip"
	"cartd/internal/node"
	"cartd/internal/testutil/filetest"
)

// visit gets a URL over a connection of its own, uncompressed. Headers, Host too, are names and values in turn.
func visit(t *testing.T, url string, headers ...string) (status int, body string) {
	t.Helper()
	r, err := http.NewRequest("GET", url, nil)
	if err != nil {
		t.Fatal(err)
	}
	for pair := range slices.Chunk(headers, 2) {
		r.Header.Set(pair[0], pair[1])
	}
	r.Host = r.Header.Get("Host")
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true, DisableCompression: true}, Timeout: 30 * time.Second}
	response, err := client.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return response.StatusCode, string(text)
}

// wantSample fails the test unless the metrics of a node have that line.
func wantSample(t *testing.T, n *node.Node, line string) {
	t.Helper()
	if _, all := visit(t, "http://"+n.AdminAddr().String()+"/metrics"); !strings.Contains(all, "\n"+line+"\n") {
		t.Errorf("the metrics lack %s", line)
	}
}

func TestLoopbackListenersRefuseOtherHosts(t *testing.T) {
	dev, public := startPublic(t, "--dev"), startPublic(t)
	for _, test := range []struct {
		at      net.Addr
		path    string
		headers string
		status  int
	}{
		{dev.Addr(), "/", "Host localhost:8080", 200},
		{dev.Addr(), "/v1/carts/x", "Host rebound.example", 421},
		{public.Addr(), "/", "Host shop.example", 200}, // behind a proxy on the same machine
		{public.AdminAddr(), "/debug/cluster", "Host rebound.example", 421},
		{public.AdminAddr(), "/metrics", "Origin https://other.example", 403},
		{public.AdminAddr(), "/metrics", "Sec-Fetch-Site cross-site Sec-Fetch-Mode no-cors", 403},
		{public.AdminAddr(), "/metrics", "Sec-Fetch-Site same-site Sec-Fetch-Mode navigate", 200},
		{public.AdminAddr(), "/debug/pprof/profile?seconds=1", "Sec-Fetch-Site cross-site Sec-Fetch-Mode navigate", 403},
		{public.AdminAddr(), "/debug/pprof/", "Sec-Fetch-Site none Sec-Fetch-Mode navigate", 200},
	} {
		if status, _ := visit(t, "http://"+test.at.String()+test.path, strings.Fields(test.headers)...); status != test.status {
			t.Errorf("%+v: %d", test, status)
		}
	}
}

func TestDevHost(t *testing.T) {
	n := startPublic(t, "--dev", "--dev-host", "shop.test")
	d := startDemonstration(t, "--regions", "eu", "--no-load", "--dev-host", "shop.test")
	for _, url := range []string{"http://" + n.Addr().String(), "http://" + n.AdminAddr().String() + "/livez", d.url} {
		for host, want := range map[string]int{"shop.test:3000": 200, "other.test": 421} {
			if status, _ := visit(t, url, "Host", host); status != want {
				t.Errorf("%s as %s: %d", url, host, status)
			}
		}
	}
	d.stop()
	<-d.done
}

func TestPagesAreLimited(t *testing.T) {
	n := startPublic(t, "--rate-limit", "1", "--rate-burst", "1")
	base, viewer := "http://"+n.Addr().String(), ""
	for _, page := range []string{"/", "/docs"} {
		_, html := visit(t, base+page)
		for _, link := range regexp.MustCompile(`(?:src|href)="(/[^"]*)"`).FindAllStringSubmatch(html, -1) {
			status, file := visit(t, base+link[1])
			if status != http.StatusOK {
				t.Fatalf("%s at the first visit: %d", link[1], status)
			}
			if len(file) > 1<<20 {
				viewer = link[1]
			}
		}
	}
	status := http.StatusOK
	for i := 0; i < 60 && status == http.StatusOK; i++ {
		status, _ = visit(t, base+viewer)
	}
	if cart, _ := visit(t, base+"/v1/carts/x"); status != http.StatusTooManyRequests || cart != http.StatusNotFound {
		t.Errorf("%s again and again: %d, and then a cart: %d", viewer, status, cart)
	}
	wantSample(t, n, `cartd_http_rate_limited_total{limit="pages"} 1`)
	wantSample(t, n, `cartd_http_rate_limited_total{limit="requests"} 0`)
}

func TestIdleConnectionsKeepNobodyOut(t *testing.T) {
	n := startPublic(t, "--max-connections", "2", "--max-streams", "1")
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

// neverRead opens a connection of HTTP/2 that grants no window for answers, and sends 100 requests with 30 KB of cookies each.
func neverRead(dialer *net.Dialer, address string) (net.Conn, error) {
	wire := bytes.NewBufferString(http2.ClientPreface)
	var block bytes.Buffer
	framer, encoder := http2.NewFramer(wire, nil), hpack.NewEncoder(&block)
	fields := append([]string{":method", "GET", ":scheme", "https", ":authority", "localhost", ":path", "/v1/carts/x"},
		slices.Repeat([]string{"cookie", strings.Repeat("x", 1000)}, 30)...)
	err := framer.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize})
	for i := range uint32(100) {
		block.Reset()
		for field := range slices.Chunk(fields, 2) {
			err = errors.Join(err, encoder.WriteField(hpack.HeaderField{Name: field[0], Value: field[1]}))
		}
		err = errors.Join(err, framer.WriteHeaders(http2.HeadersFrameParam{StreamID: 2*i + 1, BlockFragment: block.Bytes(), EndStream: true, EndHeaders: true}))
	}
	if err != nil {
		return nil, err
	}
	conn, err := tls.DialWithDialer(dialer, "tcp", address, &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"h2"}})
	if err != nil {
		return nil, err
	}
	if _, err := wire.WriteTo(conn); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return conn, nil
}

func TestUnreadRefusalsEnd(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("it waits for a timeout")
	}
	cert, key := filetest.WriteCertificate(t, t.TempDir(), "one")
	n := startPublic(t, "--tls-cert", cert, "--tls-key", key)
	conn, err := neverRead(new(net.Dialer), n.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if err := conn.SetReadDeadline(time.Now().Add(30 * time.Second)); err != nil {
		t.Fatal(err)
	}
	if _, err := io.Copy(io.Discard, conn); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error("the connection stays open")
	}
	wantSample(t, n, `cartd_http_connections_dropped_total{reason="timeout"} 1`)
}

// The node that a client comes to counts its carts and bytes, whichever node answers.
func TestDailyLimitsInRegion(t *testing.T) {
	if testing.Short() {
		t.Skip("it starts five nodes")
	}
	t.Parallel()
	args := []string{
		"--cluster-key", gossip.GenerateKey().Text(), "--gossip-listen", "127.0.0.1:0", "--link-listen", "127.0.0.1:0", "--replicas", "2",
		"--drain-time", "0s", "--rate-limit", "1000", "--daily-carts", "1", "--daily-bytes", "1MiB",
	}
	var members []*member
	for range 5 {
		n := startPublic(t, args...)
		members = append(members, &member{Node: n, process: process{t: t, api: "http://" + n.Addr().String(), admin: "http://" + n.AdminAddr().String()}})
		args = append(args, "--join", n.Region().Status().Self.GossipAddr)
	}
	awaitPlaced(t, members...)
	var c guestCart
	for _, m := range members {
		c = newGuestCart(t, &m.process)
		expect(t, http.StatusTooManyRequests, &m.process, "POST", "/v1/carts", `{"currency":"EUR"}`)
		wantSample(t, m.Node, `cartd_http_rate_limited_total{limit="carts"} 1`)
	}
	body := `{"sku":"A"}` + strings.Repeat(" ", 63_000) // 16 of them fit
	for _, m := range members {
		for range 16 {
			expect(t, http.StatusOK, &m.process, "POST", c.path+"/line-items", body, "Cart-Token", c.Token)
		}
		expect(t, http.StatusTooManyRequests, &m.process, "POST", c.path+"/line-items", body, "Cart-Token", c.Token)
		wantSample(t, m.Node, `cartd_http_rate_limited_total{limit="bytes"} 1`)
	}
}

package harness

import (
	"bytes"
	"crypto/rand"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"cartd/api/client"
)

// Response is an HTTP response, with its body decoded as a cart or a problem.
type Response struct {
	Status  int
	Header  http.Header
	Closes  bool // the server closes the connection after this response
	Body    []byte
	Cart    client.CreatedCart
	Problem client.Problem
}

// mayBeTimeout reports whether the response is one that healthy nodes return if the machine stalls during a request.
func (a Response) mayBeTimeout() bool {
	return a.Problem.Type == "/problems/cart-unavailable" || a.Problem.Type == "/problems/not-durable"
}

// Call sends a request to the node's API. body is JSON, or empty for none. headers alternates names and values.
func (p *Process) Call(method, path, body string, headers ...string) (Response, error) {
	r, err := http.NewRequest(method, p.API+path, strings.NewReader(body))
	if err != nil {
		return Response{}, err
	}
	if body != "" {
		r.Header.Set("Content-Type", "application/json")
	}
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	return Send(InsecureClient, r)
}

// InsecureClient accepts the self-signed certificates of test nodes, and uses HTTP/2 over TLS.
var InsecureClient = func() *http.Client {
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.TLSClientConfig = &tls.Config{InsecureSkipVerify: true}
	return &http.Client{Transport: transport}
}()

// Send sends r, then reads and decodes the response.
func Send(client *http.Client, r *http.Request) (Response, error) {
	response, err := client.Do(r)
	if err != nil {
		return Response{}, err
	}
	defer response.Body.Close()
	a := Response{Status: response.StatusCode, Header: response.Header, Closes: response.Close}
	a.Body, err = io.ReadAll(response.Body)
	if err != nil {
		return Response{}, err
	}
	switch {
	case len(a.Body) == 0:
	case response.StatusCode < 300:
		err = json.Unmarshal(a.Body, &a.Cart)
	default:
		err = json.Unmarshal(a.Body, &a.Problem)
	}
	return a, err
}

// Must is like Call, but ends the test if the request gets no response.
func (p *Process) Must(method, path, body string, headers ...string) Response {
	p.T.Helper()
	a, err := p.Call(method, path, body, headers...)
	if err != nil {
		p.T.Fatalf("%s %s: %v\n%s", method, path, err, p.Output())
	}
	return a
}

// Create creates a cart with n units of a product and returns its path.
func (p *Process) Create(n int) string {
	p.T.Helper()
	a := p.Must("POST", "/v1/carts", fmt.Sprintf(`{"currency":"EUR","line_items":[{"sku":"TEE-RED","quantity":%d}]}`, n))
	if a.Status != http.StatusCreated {
		p.T.Fatalf("create: %d %s", a.Status, a.Body)
	}
	return "/v1/carts/" + a.Cart.ID
}

// Shown returns the status, ETag and body of each cart, keyed by path. A missing cart is just "404". It retries after a
// 503, which a node returns until it knows whether the nodes that might hold the cart are gone.
func (p *Process) Shown(paths []string) map[string]string {
	p.T.Helper()
	all := make(map[string]string)
	for _, path := range paths {
		var a Response
		Await(p.T, "the node knows whether the cart exists", func() bool {
			a = p.Must("GET", path, "")
			return a.Status != http.StatusServiceUnavailable
		})
		all[path] = fmt.Sprintf("%d %s %s", a.Status, a.Header.Get("ETag"), a.Body)
		if a.Status == http.StatusNotFound {
			all[path] = "404"
		}
	}
	return all
}

// WantShown checks that the node's responses match an earlier result of [Process.Shown].
func (p *Process) WantShown(want map[string]string) {
	p.T.Helper()
	for path, before := range want {
		if got := p.Shown([]string{path})[path]; got != before {
			p.T.Errorf("%s: got %s, want %s", path, got, before)
		}
	}
}

// MustDo sends a request and requires a 2xx response.
func (p *Process) MustDo(method, path, body string) Response {
	p.T.Helper()
	a := p.Must(method, path, body)
	if a.Status >= 300 {
		p.T.Fatalf("%s %s: %d %s", method, path, a.Status, a.Body)
	}
	return a
}

// RemoveLines removes all lines of a cart.
func (p *Process) RemoveLines(path string) {
	p.T.Helper()
	for _, line := range p.MustDo("GET", path, "").Cart.LineItems {
		p.MustDo("DELETE", path+"/line-items/"+line.ID, "")
	}
}

// SameCart reports whether both responses are 200 and have the same ETag and body.
func SameCart(a, b Response) bool {
	return a.Status == http.StatusOK && b.Status == http.StatusOK && a.Header.Get("ETag") == b.Header.Get("ETag") && string(a.Body) == string(b.Body)
}

// NeverRead opens an HTTP/2 connection with a flow-control window of zero, so the server cannot send response bodies.
// It then sends 100 requests with 30 KB of cookies each.
func NeverRead(dialer *net.Dialer, address string) (net.Conn, error) {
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

// Expect sends a request and ends the test unless the response has the given status. It retries with the same
// idempotency key after a 503, which a busy machine can cause.
func Expect(t testing.TB, status int, at *Process, method, path, body string, headers ...string) (a Response) {
	t.Helper()
	headers = append([]string{"Idempotency-Key", rand.Text()}, headers...)
	defer func() {
		if a.Status == http.StatusServiceUnavailable {
			t.Logf("the last response to %s %s was %s", method, path, a.Body)
		}
	}()
	Await(t, method+" "+path+" is served", func() bool {
		var err error
		a, err = at.Call(method, path, body, headers...)
		if err != nil {
			t.Fatal(err)
		}
		return a.Status != http.StatusServiceUnavailable
	})
	if a.Status != status {
		t.Fatalf("%s %s%s: got %d, want %d: %s", method, at.API, path, a.Status, status, a.Body)
	}
	return a
}

// Insist sends a request with "Cart-Durability: database" and requires a 200 response. It retries with the same
// idempotency key after a 503.
func (p *Process) Insist(method, path, body string, headers ...string) (a Response) {
	p.T.Helper()
	headers = append([]string{"Idempotency-Key", rand.Text(), "Cart-Durability", "database"}, headers...)
	Await(p.T, method+" "+path+" is served", func() bool {
		a = p.Must(method, path, body, headers...)
		return a.Status != http.StatusServiceUnavailable
	})
	if a.Status != http.StatusOK {
		p.T.Fatalf("%s %s: %d %s", method, path, a.Status, a.Body)
	}
	return a
}

// OneTee is the body of a request that adds one unit.
const OneTee = `{"sku":"TEE-RED"}`

// Visit sends a GET request on a new connection, without compression. headers alternates names and values, and may
// include Host.
func Visit(t *testing.T, url string, headers ...string) (status int, body string) {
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

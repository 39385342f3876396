//go:build e2e

package node

import (
	"bytes"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"cartd/internal/ops/status"
	"cartd/internal/testutil/filetest"
	"cartd/test/internal/harness"
)

func TestHTTPS(t *testing.T) {
	dir := t.TempDir()
	cert, key := filetest.WriteCertificate(t, dir, "one")
	n := harness.StartPublic(t, "--tls-cert", cert, "--tls-key", key, "--max-streams", "1")
	addr := n.Addr().String()

	transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, ForceAttemptHTTP2: true}
	defer transport.CloseIdleConnections()
	client := &http.Client{Transport: transport}
	for path, page := range map[string]bool{"/": true, "/readyz": false, "/v1/carts/x": false, "/nothing": false} {
		response, err := client.Get("https://" + addr + path)
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
		h := response.Header
		if response.ProtoMajor != 2 || h.Get("Strict-Transport-Security") == "" || h.Get("X-Content-Type-Options") != "nosniff" ||
			page != (h.Get("Referrer-Policy") == "no-referrer") || page != (h.Get("Content-Security-Policy") != "") {
			t.Errorf("%s: %s %v", path, response.Proto, h)
		}
	}

	// --max-streams applies to the node, not to each connection.
	r, err := http.NewRequest("POST", "https://"+addr+"/v1/carts", strings.NewReader(`{"currency":"EUR"}`))
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Content-Type", "application/json")
	created, err := harness.Send(client, r)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []int{http.StatusOK, http.StatusServiceUnavailable} {
		r, err := http.NewRequest("GET", "https://"+addr+"/v1/carts/"+created.Cart.ID+"/events", nil)
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Cart-Token", created.Cart.Token)
		response, err := client.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		if response.StatusCode != want || response.ProtoMajor != 2 {
			t.Errorf("stream: got %s %s, want HTTP/2 and %d", response.Proto, response.Status, want)
		}
	}

	// shown returns the name in the node's certificate, or the handshake error.
	shown := func(versions ...uint16) string {
		c := &tls.Config{InsecureSkipVerify: true}
		if len(versions) > 0 {
			c.MinVersion, c.MaxVersion = versions[0], versions[0]
		}
		conn, err := tls.Dial("tcp", addr, c)
		if err != nil {
			return err.Error()
		}
		defer conn.Close()
		return conn.ConnectionState().PeerCertificates[0].DNSNames[0]
	}
	if got := shown(tls.VersionTLS12); got != "one" {
		t.Errorf("TLS 1.2: %s", got)
	}
	if got := shown(tls.VersionTLS11); !strings.Contains(got, "protocol version") {
		t.Errorf("TLS 1.1: %s", got)
	}
	otherCert, otherKey := filetest.WriteCertificate(t, dir, "other")
	if err := os.Rename(otherCert, cert); err != nil {
		t.Fatal(err)
	}
	n.Reload()
	if f := n.Status().Files[status.CertificateFile]; f.Changes != 0 || f.LastError == "" || shown() != "one" {
		t.Errorf("with a new certificate but the old key: got file status %+v and certificate %s", f, shown())
	}
	if err := os.Rename(otherKey, key); err != nil {
		t.Fatal(err)
	}
	harness.Await(t, "the new certificate is served", func() bool { return shown() == "other" })
}

// TestSlowHeaders checks that the node closes a connection that does not finish its request headers in time.
func TestSlowHeaders(t *testing.T) {
	t.Parallel()
	n := harness.StartPublic(t)
	for what, request := range map[string]string{
		"unterminated header": "GET / HTTP/1.1\r\nHost: cartd\r\nX: ",
		"nothing":             "",
	} {
		t.Run(what, func(t *testing.T) {
			t.Parallel()
			conn, err := net.Dial("tcp", n.Addr().String())
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			if _, err := io.WriteString(conn, request); err != nil {
				t.Fatal(err)
			}
			if err := conn.SetReadDeadline(time.Now().Add(20 * time.Second)); err != nil {
				t.Fatal(err)
			}
			response, err := io.ReadAll(conn)
			if errors.Is(err, os.ErrDeadlineExceeded) || len(response) > 0 && !bytes.HasPrefix(response, []byte("HTTP/1.1 4")) {
				t.Errorf("%v: %s", err, response)
			}
		})
	}
}

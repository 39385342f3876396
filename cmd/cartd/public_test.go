package main

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"io"
	"log/slog"
	"math/big"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestPublicSettings(t *testing.T) {
	dir := t.TempDir()
	cert, key := writeCertificate(t, dir, "one")
	_, otherKey := writeCertificate(t, dir, "other")
	for _, test := range []struct {
		args string
		says string
	}{
		{"--rate-limit -1", "--rate-limit is -1"},
		{"--rate-limit 5 --dev", "contradict"},
		{"--rate-burst 0", "--rate-burst is 0"},
		{"--client-streams 0", "--client-streams is 0"},
		{"--daily-carts -1", "--daily-carts is -1"},
		{"--daily-bytes 256", "--daily-bytes is 256B"},
		{"--daily-carts 5 --dev", "contradict"},
		{"--daily-bytes 1GiB --rate-limit 0", "contradict"},
		{"--dev-host http://shop.test", `--dev-host is "http://shop.test"`},
		{"--trusted-proxy 10.0.0.0/33", `--trusted-proxy is "10.0.0.0/33"`},
		{"--trusted-proxy balancer", `--trusted-proxy is "balancer"`},
		{"--trusted-proxy 10.0.0.1,0.0.0.0/0", `--trusted-proxy is "0.0.0.0/0"`},
		{"--cors-origin shop.example", `--cors-origin is "shop.example"`},
		{"--cors-origin https://shop.example/cart", `--cors-origin is "https://shop.example/cart"`},
		{"--cors-origin https://shop*.example", "--cors-origin"},
		{"--cors-origin https://*", "--cors-origin"},
		{"--cors-origin null", "--cors-origin"},
		{"--max-in-flight 0", "--max-in-flight is 0"},
		{"--max-streams 0", "--max-streams is 0"},
		{"--max-connections 10000", "--max-connections is 10000"},
		{"--tls-cert " + cert, "--tls-cert and --tls-key go together"},
		{"--tls-key " + key, "--tls-cert and --tls-key go together"},
		{"--tls-key none --tls-cert " + cert, "--tls-cert and --tls-key: open none"},
		{"--tls-cert " + cert + " --tls-key " + otherKey, "--tls-cert and --tls-key: tls: private key does not match"},
	} {
		var out bytes.Buffer
		code := run(t.Context(), append([]string{"serve"}, strings.Fields(test.args)...), nil, &out, &out)
		if said := out.String(); code != 2 || !strings.Contains(said, test.says) || strings.Count(said, "\n") != 1 {
			t.Errorf("%s: exit code %d: %s", test.args, code, said)
		}
	}
	c := parsed(t, strings.Fields("--trusted-proxy 10.1.2.3/8 --trusted-proxy ::1 --cors-origin https://shop.example:8443,https://*.shop.example --cors-origin *")...)
	g := c.guard()
	if len(g.Proxies) != 2 || g.Proxies[0].String() != "10.0.0.0/8" || g.Proxies[1].String() != "::1/128" || len(g.Origins) != 3 || g.Rate != 20 || g.Burst != 40 {
		t.Errorf("%+v", g)
	}
	if c := parsed(t, "--dev"); c.guard().Rate != 0 {
		t.Error("a rate is limited in development")
	}
}

func TestLimitsOfAnAddress(t *testing.T) {
	for args, want := range map[string][4]int{ // streams, carts, MiB of writes, MiB of pages
		"":                      {400, 50_000, 256, 16},
		"--rate-limit 1":        {400, 50_000, 256, 16},
		"--rate-limit 40":       {800, 100_000, 512, 32},
		"--rate-burst 1000":     {1000, 50_000, 256, 16},
		"--rate-limit 0":        {},
		"--dev --daily-carts 0": {},

		"--rate-limit 40 --client-streams 5 --daily-carts 0 --daily-bytes 2MiB": {5, 0, 2, 32},
	} {
		c := parsed(t, strings.Fields(args)...)
		g := c.guard()
		if got := [4]int{g.ClientStreams, g.DailyCarts, g.DailyBytes >> 20, g.PageBytes >> 20}; got != want {
			t.Errorf("%q: %v, not %v", args, got, want)
		}
	}
}

// writeCertificate writes a certificate for 127.0.0.1 that vouches for itself, and returns its files.
func writeCertificate(t testing.TB, dir, name string) (cert, key string) {
	t.Helper()
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), DNSNames: []string{name}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, NotAfter: time.Now().Add(time.Hour),
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, private.Public(), private)
	if err != nil {
		t.Fatal(err)
	}
	secret, err := x509.MarshalPKCS8PrivateKey(private)
	if err != nil {
		t.Fatal(err)
	}
	cert, key = filepath.Join(dir, name+".crt"), filepath.Join(dir, name+".key")
	for file, block := range map[string]*pem.Block{cert: {Type: "CERTIFICATE", Bytes: der}, key: {Type: "PRIVATE KEY", Bytes: secret}} {
		if err := os.WriteFile(file, pem.EncodeToMemory(block), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return cert, key
}

// startPublic starts a node that is alone, in this process, as the internet would meet it.
func startPublic(t *testing.T, args ...string) *node {
	t.Helper()
	args = append(args, "--listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0", "--data-dir", t.TempDir())
	n, err := startNode(t.Context(), parsed(t, args...), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := n.stop(); err != nil {
			t.Error(err)
		}
	})
	return n
}

func TestHTTPS(t *testing.T) {
	dir := t.TempDir()
	cert, key := writeCertificate(t, dir, "one")
	n := startPublic(t, "--tls-cert", cert, "--tls-key", key, "--max-streams", "1")
	addr := n.publicAddr.String()
	if at := n.apiAddr(); at != "https://"+addr {
		t.Errorf("other nodes are told of %s", at)
	}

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

	// Bounds are those of the node, not of a connection.
	r, err := http.NewRequest("POST", "https://"+addr+"/v1/carts", strings.NewReader(`{"currency":"EUR"}`))
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Content-Type", "application/json")
	created, err := send(client, r)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []int{http.StatusOK, http.StatusServiceUnavailable} {
		r, err := http.NewRequest("GET", "https://"+addr+"/v1/carts/"+created.cart.ID+"/events", nil)
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Cart-Token", created.cart.Token)
		response, err := client.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		if response.StatusCode != want || response.ProtoMajor != 2 {
			t.Errorf("a stream: %s %s, not %d", response.Proto, response.Status, want)
		}
	}

	// The name in the certificate that a client is shown.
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
	otherCert, otherKey := writeCertificate(t, dir, "other")
	if err := os.Rename(otherCert, cert); err != nil {
		t.Fatal(err)
	}
	if news, err := n.config.public.certificate.load(); news != nil || err == nil || shown() != "one" {
		t.Errorf("with half of a new pair: %v, %v, and %s is shown", news, err, shown())
	}
	if err := os.Rename(otherKey, key); err != nil {
		t.Fatal(err)
	}
	await(t, "the new certificate is shown", func() bool { return shown() == "other" })
}

// Who is slow to say what he wants is cut off.
func TestSlowHeaders(t *testing.T) {
	n := startPublic(t)
	for what, request := range map[string]string{
		"a header that does not end": "GET / HTTP/1.1\r\nHost: cartd\r\nX: ",
		"nothing":                    "",
	} {
		t.Run(what, func(t *testing.T) {
			t.Parallel()
			conn, err := net.Dial("tcp", n.publicAddr.String())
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
			answer, err := io.ReadAll(conn)
			if errors.Is(err, os.ErrDeadlineExceeded) || len(answer) > 0 && !bytes.HasPrefix(answer, []byte("HTTP/1.1 4")) {
				t.Errorf("%v: %s", err, answer)
			}
		})
	}
}

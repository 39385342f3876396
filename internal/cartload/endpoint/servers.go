// Package endpoint describes the cartd servers under test and how to connect to them. It also suggests remedies for
// common rejections.
package endpoint

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"cartd/internal/base/textfile"
	"cartd/internal/cartload/driver"
)

// Servers holds the target URLs and their connection settings.
type Servers struct {
	Regions []Region
	Fields  []driver.Field // headers for every request
	Roots   *x509.CertPool // trusted CAs; nil means the system's
	HTTP2   bool
	// Dial opens connections. If it is nil, a net.Dialer is used.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
}

// Targets returns the base URLs of all regions.
func (s Servers) Targets() (targets []string) {
	for _, r := range s.Regions {
		targets = append(targets, r.Targets...)
	}
	return targets
}

// Header returns Fields as an [http.Header].
func (s Servers) Header() http.Header {
	header := make(http.Header)
	for _, f := range s.Fields {
		header.Add(f.Name, f.Value)
	}
	return header
}

// Client returns a client with one connection to target. The caller must close it.
func (s Servers) Client(target string, timeout time.Duration) *driver.Client {
	base, _ := url.Parse(target) // ParseTargets has validated it
	c := driver.NewClient(base, timeout)
	c.Dial = s.Dial
	c.Roots = s.Roots
	c.HTTP2 = s.HTTP2
	return c
}

// Transport returns a transport that keeps one idle connection per worker to each target.
func (s Servers) Transport(workers int) *http.Transport {
	t := &http.Transport{
		Proxy: keepTarget(http.ProxyFromEnvironment), DialContext: s.Dial, TLSClientConfig: &tls.Config{RootCAs: s.Roots},
		MaxIdleConnsPerHost: workers,
		DisableCompression:  true, // measure cartd, not compression
	}
	if s.HTTP2 {
		t.Protocols = driver.OnlyHTTP2()
	}
	return t
}

// probeTimeout limits the check that a target is reachable.
const probeTimeout = 5 * time.Second

// Check returns nil if at least one target is reachable. Otherwise its error suggests a remedy.
func (s Servers) Check(ctx context.Context) (err error) {
	for _, target := range s.Targets() {
		if err = s.probe(ctx, target); err == nil {
			return nil
		}
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

func (s Servers) probe(ctx context.Context, target string) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	u, _ := url.Parse(target) // ParseTargets has validated it
	dial := s.Dial
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	conn, err := dial(ctx, "tcp", net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), u.Scheme)))
	if err != nil {
		return fmt.Errorf("cannot reach a server at %s (%w): start one with 'cartd serve --dev', or pass its URL with --target", target, err)
	}
	defer func() { _ = conn.Close() }() // no request was sent on this connection
	if u.Scheme != "https" {
		return s.probeHTTP2(target)
	}
	secure := tls.Client(conn, &tls.Config{ServerName: u.Hostname(), RootCAs: s.Roots, NextProtos: []string{"h2", "http/1.1"}})
	switch err := secure.HandshakeContext(ctx); {
	case errors.As(err, new(x509.UnknownAuthorityError)):
		return fmt.Errorf("%s: %w: pass the CA certificate with --ca-file", target, err)
	case errors.As(err, new(tls.RecordHeaderError)):
		return fmt.Errorf("%s does not use TLS: try http://", target)
	case err != nil:
		return fmt.Errorf("%s: %w", target, err)
	case s.HTTP2 && secure.ConnectionState().NegotiatedProtocol != "h2":
		return fmt.Errorf("%s does not support HTTP/2: remove --http2", target)
	}
	return nil
}

// probeHTTP2 checks that a target without TLS supports HTTP/2, if HTTP/2 was requested. Without a TLS handshake, only a
// request can reveal that.
func (s Servers) probeHTTP2(target string) error {
	if !s.HTTP2 {
		return nil
	}
	c := s.Client(target, probeTimeout)
	defer c.Close()

	header := []driver.Field{{Name: "Host", Value: s.Header().Get("Host")}}
	if _, err := c.Do(driver.Request{Method: http.MethodGet, Path: "/readyz", Header: header}); err != nil {
		return fmt.Errorf("%s does not respond over HTTP/2, which cartd supports only with TLS: use https://, or remove --http2 (%w)",
			target, err)
	}
	return nil
}

// ReadRoots returns the system's CA certificates together with those in a PEM file.
func ReadRoots(path string) (*x509.CertPool, error) {
	content, err := textfile.ReadFile(path)
	if err != nil {
		return nil, err
	}
	roots, err := x509.SystemCertPool()
	if err != nil {
		roots = x509.NewCertPool()
	}
	if !roots.AppendCertsFromPEM(content) {
		return nil, fmt.Errorf("%s contains no certificate in PEM format, which begins with -----BEGIN CERTIFICATE-----", path)
	}
	return roots, nil
}

// Protocol returns a description such as "HTTP/2 over TLS".
func (s Servers) Protocol() string {
	name := "HTTP/1.1"
	if s.HTTP2 {
		name = "HTTP/2"
	}
	if slices.ContainsFunc(s.Targets(), func(target string) bool { return strings.HasPrefix(target, "https:") }) {
		name += " over TLS"
	}
	return name
}

// RegionNames returns the names of the regions.
func (s Servers) RegionNames() (names []string) {
	for _, r := range s.Regions {
		names = append(names, r.Name)
	}
	return names
}

// Package endpoint says where cartd is, how to talk to it, and what to do if it refuses.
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

// Servers says where cartd is, and how to talk to it.
type Servers struct {
	Regions []Region
	Fields  []driver.Field // of the header of every request
	Roots   *x509.CertPool // that TLS trusts; nil: those of the system
	HTTP2   bool
	// Dial makes the connections; nil is that of net.Dialer.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
}

// Targets returns the base URLs of all regions.
func (s Servers) Targets() (targets []string) {
	for _, r := range s.Regions {
		targets = append(targets, r.Targets...)
	}
	return targets
}

// Header returns the fields for clients that go through net/http.
func (s Servers) Header() http.Header {
	header := make(http.Header)
	for _, f := range s.Fields {
		header.Add(f.Name, f.Value)
	}
	return header
}

// Client returns a client with one connection to a target. Close it after use.
func (s Servers) Client(target string, timeout time.Duration) *driver.Client {
	base, _ := url.Parse(target) // which was parsed before
	c := driver.NewClient(base, timeout)
	c.Dial, c.Roots, c.HTTP2 = s.Dial, s.Roots, s.HTTP2
	return c
}

// Transport returns a transport that keeps a connection to each target for each worker.
func (s Servers) Transport(workers int) *http.Transport {
	t := &http.Transport{
		Proxy: http.ProxyFromEnvironment, DialContext: s.Dial, TLSClientConfig: &tls.Config{RootCAs: s.Roots},
		MaxIdleConnsPerHost: workers,
		DisableCompression:  true, // what is measured is cartd
	}
	if s.HTTP2 {
		t.Protocols = driver.OnlyHTTP2()
	}
	return t
}

// reachTimeout is how long it may take to find out that somebody listens at a target.
const probeTimeout = 5 * time.Second

// Check returns an error that says what to do if no target can be reached.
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
	u, _ := url.Parse(target) // which was parsed before
	dial := s.Dial
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	conn, err := dial(ctx, "tcp", net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), u.Scheme)))
	if err != nil {
		return fmt.Errorf("cannot reach a server at %s (%w): start one with 'cartd serve --dev', or pass its URL with --target", target, err)
	}
	defer func() { _ = conn.Close() }() // nothing was asked over it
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

// greet finds out whether a target without TLS speaks HTTP/2, if that is asked for. Nothing but a request can tell.
func (s Servers) probeHTTP2(target string) error {
	if !s.HTTP2 {
		return nil
	}
	c := s.Client(target, probeTimeout)
	defer c.Close()
	if _, err := c.Do(driver.Request{Method: http.MethodGet, Path: "/readyz"}); err != nil {
		return fmt.Errorf("%s does not respond over HTTP/2, which cartd supports only with TLS: use https://, or remove --http2 (%w)", target, err)
	}
	return nil
}

// ReadRoots returns the authorities of the system and those of a PEM file.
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

// Protocol names what is spoken.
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

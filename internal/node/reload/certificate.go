package reload

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"cartd/internal/keyfile"
)

// Certificate is what the public listener proves itself with. It is read again when its files change.
type Certificate struct {
	certFile, keyFile string
	current           atomic.Pointer[tls.Certificate]
}

// ReadCertificate reads a chain of certificates and its key.
func ReadCertificate(certFile, keyFile string) (*Certificate, error) {
	c := &Certificate{certFile: certFile, keyFile: keyFile}
	if _, err := c.load(); err != nil {
		return nil, fmt.Errorf("--tls-cert and --tls-key: %w", err)
	}
	return c, nil
}

// load puts to use what the files have, and returns until when it is good, or nil where nothing is new. After an error,
// as while one of the files is new and the other is not, all is as it was.
func (c *Certificate) load() (summary any, err error) {
	fresh, err := keyfile.ReadKeyPair(c.certFile, c.keyFile)
	if err != nil {
		return nil, err
	}
	old := c.current.Swap(&fresh)
	if old != nil && slices.EqualFunc(old.Certificate, fresh.Certificate, bytes.Equal) {
		return nil, nil
	}
	return "a certificate valid until " + fresh.Leaf.NotAfter.Format(time.DateOnly), nil
}

// TLSConfig returns what connections are made with.
func (c *Certificate) TLSConfig() *tls.Config {
	return &tls.Config{
		MinVersion:     tls.VersionTLS12,
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return c.current.Load(), nil },
	}
}

// Watch has the node follow the files, and warn once of a certificate that is out of date, now or later. Such a one is
// used all the same: a balancer in front may not mind, and the clock may be wrong.
func (c *Certificate) Watch(log *slog.Logger) *Watch {
	last := ""
	warn := func() {
		why := c.validityProblem(time.Now())
		if why != "" && why != last {
			log.Warn("TLS certificate is expired or not yet valid; clients that verify it cannot connect", "file", c.certFile, "why", why)
		}
		last = why
	}
	warn()
	return &Watch{file: c.certFile, log: log, load: func() (any, error) {
		defer warn()
		return c.load()
	}}
}

// outOfDate tells of the first certificate of the chain in use that is not valid at a time, if there is one.
func (c *Certificate) validityProblem(now time.Time) string {
	for _, der := range c.current.Load().Certificate {
		switch cert, err := x509.ParseCertificate(der); {
		case err != nil: // an authority's, which is for clients to understand
		case now.After(cert.NotAfter):
			return fmt.Sprintf("%s expired at %s: renew it", keyfile.Subject(cert), cert.NotAfter.Format(time.RFC3339))
		case now.Before(cert.NotBefore):
			return fmt.Sprintf("%s is not yet valid (it starts at %s): check this machine's clock", keyfile.Subject(cert), cert.NotBefore.Format(time.RFC3339))
		}
	}
	return ""
}

// Expires returns when the certificate in use does.
func (c *Certificate) Expires() time.Time { return c.current.Load().Leaf.NotAfter }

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

// Certificate is the TLS certificate of the public listener. It can be reloaded when its files change.
type Certificate struct {
	chain, key keyfile.Source
	current    atomic.Pointer[tls.Certificate]
}

// ReadCertificate reads a certificate chain and its private key from the values of --tls-cert and --tls-key. Each is
// the name of a PEM file, or the PEM text itself.
func ReadCertificate(chain, key string) (*Certificate, error) {
	c := &Certificate{chain: keyfile.FromPEMSetting("--tls-cert", chain), key: keyfile.FromPEMSetting("--tls-key", key)}
	if _, err := c.load(); err != nil {
		return nil, fmt.Errorf("--tls-cert and --tls-key: %w", err)
	}
	return c, nil
}

// load reads both files and installs the certificate. It returns the expiry date for the log, or nil if the chain is
// unchanged. After an error, the previous certificate stays in use. That happens, for example, while only one of the
// two files has been replaced.
func (c *Certificate) load() (summary any, err error) {
	fresh, err := keyfile.ReadKeyPair(c.chain, c.key)
	if err != nil {
		return nil, err
	}
	old := c.current.Swap(&fresh)
	if old != nil && slices.EqualFunc(old.Certificate, fresh.Certificate, bytes.Equal) {
		return nil, nil
	}
	return "a certificate valid until " + fresh.Leaf.NotAfter.Format(time.DateOnly), nil
}

// TLSConfig returns a server configuration that always presents the current certificate.
func (c *Certificate) TLSConfig() *tls.Config {
	return &tls.Config{
		MinVersion:     tls.VersionTLS12,
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return c.current.Load(), nil },
	}
}

// Watch returns a [Watch] that reloads the certificate. It logs one warning whenever a certificate in the chain is
// found to be expired or not yet valid, including right now. Such a certificate is still used, because a load balancer
// may not verify it, and the local clock may be wrong.
func (c *Certificate) Watch(log *slog.Logger) *Watch {
	last := ""
	warn := func() {
		why := c.validityProblem(time.Now())
		if why != "" && why != last {
			log.Warn("TLS certificate is expired or not yet valid; clients that verify it cannot connect; "+
				"replace the file, or correct this machine's clock", "file", c.chain.String(), "why", why)
		}
		last = why
	}
	warn()
	return &Watch{file: c.chain.String(), log: log, load: func() (any, error) {
		defer warn()
		return c.load()
	}}
}

// validityProblem describes the first certificate in the current chain that is expired or not yet valid at now. It
// returns "" if all are valid.
func (c *Certificate) validityProblem(now time.Time) string {
	for _, der := range c.current.Load().Certificate {
		switch cert, err := x509.ParseCertificate(der); {
		case err != nil: // a CA certificate that Go cannot parse; clients may still accept it
		case now.After(cert.NotAfter):
			return fmt.Sprintf("%s expired at %s: renew it", keyfile.Subject(cert), cert.NotAfter.Format(time.RFC3339))
		case now.Before(cert.NotBefore):
			return fmt.Sprintf("%s is not yet valid (it starts at %s): check this machine's clock",
				keyfile.Subject(cert), cert.NotBefore.Format(time.RFC3339))
		}
	}
	return ""
}

// Expires returns the expiry time of the current certificate.
func (c *Certificate) Expires() time.Time { return c.current.Load().Leaf.NotAfter }

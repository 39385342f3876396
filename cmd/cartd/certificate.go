package main

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// certificate is what the public listener proves itself with. It is read again when its files change.
type certificate struct {
	certFile, keyFile string
	current           atomic.Pointer[tls.Certificate]
}

func readCertificate(certFile, keyFile string) (*certificate, error) {
	c := &certificate{certFile: certFile, keyFile: keyFile}
	if _, err := c.load(); err != nil {
		return nil, fmt.Errorf("--tls-cert and --tls-key: %w", err)
	}
	return c, nil
}

// load puts to use what the files have, and returns until when it is good, or nil where nothing is new. After an error,
// as while one of the files is new and the other is not, all is as it was.
func (c *certificate) load() (news any, err error) {
	fresh, err := readKeyPair(c.certFile, c.keyFile)
	if err != nil {
		return nil, err
	}
	old := c.current.Swap(&fresh)
	if old != nil && slices.EqualFunc(old.Certificate, fresh.Certificate, bytes.Equal) {
		return nil, nil
	}
	return "a certificate until " + fresh.Leaf.NotAfter.Format(time.DateOnly), nil
}

// config returns what connections are made with.
func (c *certificate) config() *tls.Config {
	return &tls.Config{
		MinVersion:     tls.VersionTLS12,
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return c.current.Load(), nil },
	}
}

// watch has the node follow the files, and warn once of a certificate that is out of date, now or later. Such a one is
// used all the same: a balancer in front may not mind, and the clock may be wrong.
func (c *certificate) watch(log *slog.Logger) *fileWatch {
	said := ""
	warn := func() {
		why := c.outOfDate(time.Now())
		if why != "" && why != said {
			log.Warn("a certificate is not valid now: clients that check it will not connect", "file", c.certFile, "why", why)
		}
		said = why
	}
	warn()
	return &fileWatch{file: c.certFile, log: log, load: func() (any, error) {
		defer warn()
		return c.load()
	}}
}

// outOfDate tells of the first certificate of the chain in use that is not valid at a time, if there is one.
func (c *certificate) outOfDate(now time.Time) string {
	for _, der := range c.current.Load().Certificate {
		switch cert, err := x509.ParseCertificate(der); {
		case err != nil: // an authority's, which is for clients to understand
		case now.After(cert.NotAfter):
			return fmt.Sprintf("%s expired at %s: renew it", subjectOf(cert), cert.NotAfter.Format(time.RFC3339))
		case now.Before(cert.NotBefore):
			return fmt.Sprintf("%s is not yet valid, until %s: check this machine's clock", subjectOf(cert), cert.NotBefore.Format(time.RFC3339))
		}
	}
	return ""
}

var mCertificateExpiry = prometheus.NewDesc("cartd_tls_certificate_expiry_timestamp_seconds",
	"When the certificate of --tls-cert that is in use expires, in seconds since 1970.", nil, nil)

// Describe describes the one metric of a certificate.
func (c *certificate) Describe(out chan<- *prometheus.Desc) { out <- mCertificateExpiry }

// Collect tells when the certificate in use expires.
func (c *certificate) Collect(out chan<- prometheus.Metric) {
	emitter{out}.gauge(mCertificateExpiry, float64(c.current.Load().Leaf.NotAfter.Unix()))
}

package postgres

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"

	"github.com/jackc/pgx/v5/pgconn"
)

// useSystemRoots makes sslmode=verify-ca without sslrootcert accept any host name, as it does in all releases of cartd. The
// driver checks the name unless it is given roots, which would cut off a shop that reaches its server under another name.
// [warnOfExposure] reports the risk.
func useSystemRoots(c *pgconn.Config) error {
	for _, target := range targets(c) {
		t := target.TLSConfig
		lacksRoots := t != nil && isVerifyCA(t) && t.RootCAs == nil
		if !lacksRoots {
			continue
		}

		roots, err := x509.SystemCertPool()
		if err != nil {
			return fmt.Errorf("cannot read the system's root certificates: %w", err)
		}
		t.RootCAs = roots
	}
	return nil
}

// verifiesServer reports whether t establishes the server's identity. With the system's roots, verify-ca does not, because
// anyone can get a certificate for a name of their own.
func verifiesServer(t *tls.Config) bool {
	if !isVerifyCA(t) {
		return !t.InsecureSkipVerify
	}

	system, err := x509.SystemCertPool()
	return err != nil || !system.Equal(t.RootCAs)
}

// isVerifyCA reports whether t has the driver's settings for sslmode=verify-ca.
func isVerifyCA(t *tls.Config) bool { return t.InsecureSkipVerify && t.VerifyPeerCertificate != nil }

package postgres

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"testing"

	"cartd/internal/testutil/filetest"
)

func TestVerifyCAChecksOnlyTheIssuer(t *testing.T) {
	t.Parallel()
	pair, err := tls.LoadX509KeyPair(filetest.WriteCertificate(t, t.TempDir(), "other"))
	if err != nil {
		t.Fatal(err)
	}
	config, err := parseURL("postgres://a,b/cartd?sslmode=verify-ca")
	if err != nil {
		t.Fatal(err)
	}

	for _, target := range targets(&config.ConnConfig.Config) {
		err := target.TLSConfig.VerifyPeerCertificate(pair.Certificate, nil)

		// Package x509 checks the name before the issuer.
		if _, wrongName := errors.AsType[x509.HostnameError](err); wrongName {
			t.Errorf("%s: the name was checked: %v", target.Host, err)
		}
		if err == nil {
			t.Errorf("%s: a self-signed certificate was accepted", target.Host)
		}
	}
}

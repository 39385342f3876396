package handbook

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"net"
	"net/http"
	"testing"
	"time"

	"cartd/test/internal/harness"
)

// authority is a private certificate authority.
type authority struct {
	certificate, key string // PEM
}

func newAuthority(t *testing.T) *authority {
	t.Helper()
	var a authority
	a.certificate, a.key = signCertificate(t, nil, &x509.Certificate{
		Subject: pkix.Name{CommonName: "Test authority"}, IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
	})
	return &a
}

// issue returns a certificate for host and its private key, in PEM.
func (a *authority) issue(t *testing.T, host string) (certificate, key string) {
	t.Helper()
	parent, err := tls.X509KeyPair([]byte(a.certificate), []byte(a.key))
	harness.NoError(t, err)
	return signCertificate(t, &parent, &x509.Certificate{Subject: pkix.Name{CommonName: host}, DNSNames: []string{host}})
}

// signCertificate returns a certificate and its new key, in PEM. Without a parent, the certificate is self-signed.
func signCertificate(t *testing.T, parent *tls.Certificate, template *x509.Certificate) (certificate, key string) {
	t.Helper()
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	harness.NoError(t, err)
	if parent == nil {
		parent = &tls.Certificate{Leaf: template, PrivateKey: private}
	}
	template.NotBefore, template.NotAfter = time.Now().Add(-time.Hour), time.Now().AddDate(1, 0, 0)
	signed, err := x509.CreateCertificate(rand.Reader, template, parent.Leaf, private.Public(), parent.PrivateKey)
	harness.NoError(t, err)
	encoded, err := x509.MarshalPKCS8PrivateKey(private)
	harness.NoError(t, err)
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: signed})),
		string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: encoded}))
}

// client returns a client that trusts only the authority, and connects from the given loopback address.
func (a *authority) client(t *testing.T, from net.IP) *http.Client {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(a.certificate))
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: from}}
	transport := &http.Transport{DialContext: dialer.DialContext, TLSClientConfig: &tls.Config{RootCAs: roots}, ForceAttemptHTTP2: true}
	t.Cleanup(transport.CloseIdleConnections)
	return &http.Client{Transport: transport, Timeout: time.Minute}
}

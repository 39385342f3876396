package chaos

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"math/big"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"
)

// certificate is the self-signed certificate that all nodes present to TLS clients.
type certificate struct {
	der, key []byte
	roots    *x509.CertPool
}

// serverName is the name in the certificate. It is independent of the nodes' addresses.
const serverName = "cartd.test"

// testCertificate returns the run's certificate, generating it on first use.
var testCertificate = sync.OnceValue(func() *certificate {
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		panic(err)
	}
	c := &certificate{roots: x509.NewCertPool()}
	template := &x509.Certificate{SerialNumber: big.NewInt(1), DNSNames: []string{serverName}, NotAfter: time.Now().AddDate(1, 0, 0)}
	c.der, err = x509.CreateCertificate(rand.Reader, template, template, private.Public(), private)
	if err != nil {
		panic(err)
	}
	c.key, err = x509.MarshalPKCS8PrivateKey(private)
	if err != nil {
		panic(err)
	}
	parsed, err := x509.ParseCertificate(c.der)
	if err != nil {
		panic(err)
	}
	c.roots.AddCert(parsed)
	return c
})

// clientConfig returns a TLS configuration that trusts the certificate.
func (c *certificate) clientConfig() *tls.Config {
	return &tls.Config{RootCAs: c.roots, ServerName: serverName, MinVersion: tls.VersionTLS12}
}

// write saves the certificate and its key as PEM files in dir and returns their paths.
func (c *certificate) write(t *testing.T, dir string) (cert, key string) {
	t.Helper()
	cert, key = filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem")
	for path, block := range map[string]*pem.Block{cert: {Type: "CERTIFICATE", Bytes: c.der}, key: {Type: "PRIVATE KEY", Bytes: c.key}} {
		if err := os.WriteFile(path, pem.EncodeToMemory(block), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return cert, key
}

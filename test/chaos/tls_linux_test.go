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

// certificate is what all nodes show to clients, where these speak TLS.
type certificate struct {
	der, key []byte
	roots    *x509.CertPool
}

// certified is the name in it, whatever addresses nodes have.
const certified = "cartd.test"

// credentials returns the certificate of this run.
var credentials = sync.OnceValue(func() *certificate {
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		panic(err)
	}
	z := &certificate{roots: x509.NewCertPool()}
	template := &x509.Certificate{SerialNumber: big.NewInt(1), DNSNames: []string{certified}, NotAfter: time.Now().AddDate(1, 0, 0)}
	if z.der, err = x509.CreateCertificate(rand.Reader, template, template, private.Public(), private); err != nil {
		panic(err)
	}
	if z.key, err = x509.MarshalPKCS8PrivateKey(private); err != nil {
		panic(err)
	}
	parsed, err := x509.ParseCertificate(z.der)
	if err != nil {
		panic(err)
	}
	z.roots.AddCert(parsed)
	return z
})

// clients returns what clients go by.
func (z *certificate) clients() *tls.Config {
	return &tls.Config{RootCAs: z.roots, ServerName: certified, MinVersion: tls.VersionTLS12}
}

// write writes the files that a node reads.
func (z *certificate) write(t *testing.T, dir string) (cert, key string) {
	t.Helper()
	cert, key = filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem")
	for path, block := range map[string]*pem.Block{cert: {Type: "CERTIFICATE", Bytes: z.der}, key: {Type: "PRIVATE KEY", Bytes: z.key}} {
		if err := os.WriteFile(path, pem.EncodeToMemory(block), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return cert, key
}

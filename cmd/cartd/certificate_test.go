package main

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// pemPair returns a certificate that is valid for an hour, and its key.
func pemPair(t *testing.T, name string, from time.Time) (cert, key string) {
	t.Helper()
	public, private, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{DNSNames: []string{name}, NotBefore: from, NotAfter: from.Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	if err != nil {
		t.Fatal(err)
	}
	secret, err := x509.MarshalPKCS8PrivateKey(private)
	if err != nil {
		t.Fatal(err)
	}
	return string(pem.EncodeToMemory(&pem.Block{Type: pemCertificate, Bytes: der})), string(pem.EncodeToMemory(&pem.Block{Type: pemKey, Bytes: secret}))
}

func TestCertificateAsSaved(t *testing.T) {
	cert, key := pemPair(t, "shop", time.Now())
	authority, _ := pemPair(t, "authority", time.Now())
	c, err := readCertificate(keyFileOf(t, cert+authority), keyFileOf(t, cert+key))
	if err != nil {
		t.Fatal(err)
	}
	for way, first := range waysToSave(cert) {
		for other, second := range waysToSave(authority) {
			c.certFile, c.keyFile = keyFileOf(t, first+second), keyFileOf(t, waysToSave(key)[way])
			if news, err := c.load(); news != nil || err != nil {
				t.Fatalf("%s, then %s, is not the same chain: %v, %v", way, other, news, err)
			}
		}
	}
}

func TestCertificateFaults(t *testing.T) {
	cert, key := pemPair(t, "shop", time.Now())
	authority, otherKey := pemPair(t, "authority", time.Now())
	_, otherKind := writeCertificate(t, t.TempDir(), "other")
	der, _ := pem.Decode([]byte(cert))
	locked := func(kind string, headers map[string]string) string {
		return string(pem.EncodeToMemory(&pem.Block{Type: kind, Headers: headers, Bytes: []byte("ciphertext")}))
	}
	for _, test := range []struct{ cert, key, says string }{
		{cert, locked("ENCRYPTED PRIVATE KEY", nil), "KEY is encrypted with a passphrase"},
		{cert, locked("RSA PRIVATE KEY", map[string]string{"Proc-Type": "4,ENCRYPTED"}), "KEY is encrypted with a passphrase"},
		{authority + cert, key, `CERT is in the wrong order: the certificate of the key, "shop", is number 2`},
		{cert, otherKey, `KEY is the key of another certificate than "shop" in CERT`},
		{cert, contentOf(t, otherKind), "KEY is the key of another certificate"},
		{key, cert, "swapped"},
		{cert, cert, `KEY has a "CERTIFICATE", and no "PRIVATE KEY"`},
		{string(der.Bytes), key, "CERT is binary"},
		{cert[:100] + "\n" + authority, key, "CERT is cut off"},
		{cert, "", "KEY is not PEM"},
	} {
		certFile, keyFile := keyFileOf(t, test.cert), keyFileOf(t, test.key)
		_, err := readCertificate(certFile, keyFile)
		if err == nil || !strings.Contains(strings.NewReplacer(certFile, "CERT", keyFile, "KEY").Replace(err.Error()), test.says) {
			t.Errorf("got %v, want %s", err, test.says)
		}
	}
}

func TestCertificateOutOfDate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cert, key := pemPair(t, "old", time.Now().Add(-2*time.Hour))
		file := keyFileOf(t, cert+key)
		c, err := readCertificate(file, file)
		if err != nil {
			t.Fatal(err)
		}
		var log strings.Builder
		w := c.watch(slog.New(slog.NewTextHandler(&log, nil)))
		if !strings.Contains(log.String(), "old expired at 1999-12-31T23:00:00Z") {
			t.Errorf("at the start: %s", &log)
		}
		cert, key = pemPair(t, "new", time.Now().Add(30*time.Minute))
		replaceFile(t, file, cert+key)
		for hour, want := range []string{"new is not yet valid", "", "new expired", ""} {
			log.Reset()
			w.reload()
			if got := log.String(); !strings.Contains(got, want) || want == "" && got != "" {
				t.Errorf("after %d h: got %q, want %q", hour, got, want)
			}
			time.Sleep(time.Hour)
		}
	})
}

func TestCertificateMetric(t *testing.T) {
	cert, key := pemPair(t, "expired", time.Unix(1e9, 0))
	file := keyFileOf(t, cert+key)
	n := startPublic(t, "--tls-cert", file, "--tls-key", file)
	expiry := func() float64 {
		families, err := n.metrics.Gather()
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range families {
			if f.GetName() == "cartd_tls_certificate_expiry_timestamp_seconds" {
				return f.GetMetric()[0].GetGauge().GetValue()
			}
		}
		return 0
	}
	if got := expiry(); got != 1e9+3600 {
		t.Fatalf("it expires at %v", got)
	}
	cert, key = pemPair(t, "renewed", time.Unix(2e9, 0))
	replaceFile(t, file, cert+key)
	await(t, "the metric is that of the new certificate", func() bool { return expiry() == 2e9+3600 })
}

package reload

import (
	"encoding/pem"
	"log/slog"
	"maps"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"cartd/internal/keyfile"
	"cartd/internal/testutil/filetest"
)

func TestCertificateEncodings(t *testing.T) {
	cert, key := filetest.PEMPair(t, "shop", time.Now())
	authority, _ := filetest.PEMPair(t, "authority", time.Now())
	c, err := ReadCertificate(filetest.New(t, cert+authority), filetest.New(t, cert+key))
	if err != nil {
		t.Fatal(err)
	}
	ways := func(text string) map[string]string {
		all := filetest.WaysToSave(text)
		maps.Copy(all, filetest.OtherEncodings(text)) // PEM is ASCII, so it is not decoded
		return all
	}
	for encoding, first := range ways(cert) {
		for other, second := range ways(authority) {
			c.chain, c.key = keyfile.FromFile(filetest.New(t, first+second)), keyfile.FromFile(filetest.New(t, ways(key)[encoding]))
			if summary, err := c.load(); summary != nil || err != nil {
				t.Fatalf("certificate as %s, authority as %s: got %v, %v; want an unchanged chain", encoding, other, summary, err)
			}
		}
	}
}

func TestCertificateErrors(t *testing.T) {
	cert, key := filetest.PEMPair(t, "shop", time.Now())
	authority, otherKey := filetest.PEMPair(t, "authority", time.Now())
	_, otherKind := filetest.WriteCertificate(t, t.TempDir(), "other")
	der, _ := pem.Decode([]byte(cert))
	locked := func(kind string, headers map[string]string) string {
		return string(pem.EncodeToMemory(&pem.Block{Type: kind, Headers: headers, Bytes: []byte("ciphertext")}))
	}
	for _, test := range []struct{ cert, key, wantText string }{
		{cert, locked("ENCRYPTED PRIVATE KEY", nil), "KEY is encrypted with a passphrase"},
		{cert, locked("RSA PRIVATE KEY", map[string]string{"Proc-Type": "4,ENCRYPTED"}), "KEY is encrypted with a passphrase"},
		{authority + cert, key, `CERT is in the wrong order: the key's certificate, "shop", is number 2`},
		{cert, otherKey, `the key in KEY does not belong to the certificate "shop" in CERT`},
		{cert, filetest.Content(t, otherKind), "the key in KEY does not belong to the certificate"},
		{key, cert, "swapped"},
		{cert, cert, `KEY contains a "CERTIFICATE" block but no "PRIVATE KEY" block`},
		{string(der.Bytes), key, "CERT is binary"},
		{cert[:100] + "\n" + authority, key, "CERT is truncated"},
		{cert, "", "KEY is not PEM"},
	} {
		certFile, keyFile := filetest.New(t, test.cert), filetest.New(t, test.key)
		_, err := ReadCertificate(certFile, keyFile)
		if err == nil || !strings.Contains(strings.NewReplacer(certFile, "CERT", keyFile, "KEY").Replace(err.Error()), test.wantText) {
			t.Errorf("got %v, want %s", err, test.wantText)
		}
	}
}

func TestCertificateOutOfDate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cert, key := filetest.PEMPair(t, "old", time.Now().Add(-2*time.Hour))
		file := filetest.New(t, cert+key)
		c, err := ReadCertificate(file, file)
		if err != nil {
			t.Fatal(err)
		}
		var log strings.Builder
		w := c.Watch(slog.New(slog.NewTextHandler(&log, nil)))
		if !strings.Contains(log.String(), "old expired at 1999-12-31T23:00:00Z") {
			t.Errorf("at the start: %s", &log)
		}
		cert, key = filetest.PEMPair(t, "new", time.Now().Add(30*time.Minute))
		filetest.Replace(t, file, cert+key)
		for hour, want := range []string{"new is not yet valid", "", "new expired", ""} {
			log.Reset()
			w.Reload()
			if got := log.String(); !strings.Contains(got, want) || want == "" && got != "" {
				t.Errorf("after %d h: got %q, want %q", hour, got, want)
			}
			synctest.Sleep(time.Hour)
		}
	})
}

func TestCertificateAsText(t *testing.T) {
	cert, key := filetest.PEMPair(t, "shop", time.Now())
	if _, err := ReadCertificate(cert, strings.ReplaceAll(key, "\n", `\n`)); err != nil {
		t.Error(err)
	}
	_, otherKey := filetest.PEMPair(t, "other", time.Now())
	secret := strings.Split(otherKey, "\n")[1]
	for _, pair := range [][2]string{{cert, otherKey}, {otherKey, cert}, {cert, otherKey[:len(otherKey)/2]}, {cert, otherKey[10:]}} {
		if _, err := ReadCertificate(pair[0], pair[1]); err == nil || strings.Contains(err.Error(), secret[:30]) {
			t.Errorf("got %v, want an error without the key", err)
		}
	}
}

package main

import (
	"archive/tar"
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"io"
	"testing"
	"testing/fstest"
)

func TestImageHasCACertificates(t *testing.T) {
	var root bytes.Buffer
	if err := (release{}).writeRoot(tar.NewWriter(&root), fstest.MapFS{"cartd": {}}); err != nil {
		t.Fatal(err)
	}
	files := tar.NewReader(&root)
	for {
		h, err := files.Next()
		if err != nil {
			t.Fatalf("no world-readable CA certificates: %v", err)
		}
		if h.Name == "etc/ssl/certs/ca-certificates.crt" && h.Mode == 0o644 {
			break
		}
	}
	text, err := io.ReadAll(files)
	if err != nil {
		t.Fatal(err)
	}
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if c, err := x509.ParseCertificate(block.Bytes); err == nil && c.Subject.CommonName == "ISRG Root X1" {
			return
		}
	}
	t.Error("the root of Let's Encrypt is missing")
}

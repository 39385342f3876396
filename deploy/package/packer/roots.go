package main

import (
	"encoding/pem"

	"golang.org/x/crypto/x509roots/fallback/bundle"
)

// rootsFile is the first place where Go looks for CA certificates.
const rootsFile = "etc/ssl/certs/ca-certificates.crt"

// roots returns Mozilla's CA certificates in PEM. They come from a pinned module instead of the build machine, so that
// the image is reproducible. Authorities that are only partly trusted are omitted, because PEM cannot express that.
func roots() []byte {
	text := []byte("# CA certificates from Mozilla's NSS, under the Mozilla Public License 2.0: https://mozilla.org/MPL/2.0/\n")
	for root := range bundle.Roots() {
		if root.Constraint == nil {
			text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: root.Certificate})...)
		}
	}
	return text
}

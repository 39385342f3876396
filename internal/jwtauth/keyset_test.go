package jwtauth

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"strings"
	"testing"
)

func TestKeyMembersIgnoreCase(t *testing.T) {
	ed := edSigner("ed")
	capitalize := strings.NewReplacer(`"kty"`, `"Kty"`, `"alg"`, `"Alg"`, `"kid"`, `"Kid"`, `"crv"`, `"Crv"`, `"x"`, `"X"`)
	jwk := capitalize.Replace(ed.jwk())

	keys, err := ParseKeySet(setOf(jwk))
	if err != nil {
		t.Fatal(err)
	}
	expect(t, verifierOf(keys), "capitalized members", ed.token(nil), true)

	for _, member := range []string{`"Use":"enc"`, `"Key_Ops":["encrypt"]`} {
		if _, err := ParseKeySet(setOf("{" + member + "," + jwk[1:])); err == nil {
			t.Errorf("a key with %s was accepted for signatures", member)
		}
	}
}

// Nodes of different releases compare their digests, and report a mismatch. These are the digests of 0.11.0.
func TestDigestOfKeysIsStable(t *testing.T) {
	modulus := bytes.Repeat([]byte{0xc5}, 256)
	n := base64.RawURLEncoding.EncodeToString(modulus)
	paddedN := base64.URLEncoding.EncodeToString(append([]byte{0}, modulus...))

	const (
		ec = `"kty":"EC","crv":"P-256","x":"axfR8uEsQkf4vOblY6RA8ncDfYEt6zOg9KE5RdiYwpY",` +
			`"y":"T-NC4v4af5uO5-tKfA-eFivOM1drMV7Oy7ZAaDe_UfU"`
		ed = `"kty":"OKP","crv":"Ed25519","x":"WGZmZmZmZmZmZmZmZmZmZmZmZmZmZmZmZmZmZmZmZmY"`
	)
	tests := []struct {
		name, members, want string
	}{
		{"RSA", `"kty":"RSA","kid":"a","alg":"RS256","use":"sig","e":"AQAB","n":"` + n + `"`, "2a228b29d875b45d"},
		{"RSA with padding", `"kty":"RSA","e":"AAEAAQ==","n":"` + paddedN + `"`, "0994be7b78f2f384"},
		{"RSA with unused members", `"kty":"RSA","crv":"","x":"AA","y":"AA","e":"AQAB","n":"` + n + `"`, "ab2edc7f81f1b771"},
		{"EC", ec + `,"kid":"b","alg":"ES256"`, "0f6e1f2c6871bc28"},
		{"EC with unused members", ec + `,"n":"AA","e":"AA"`, "a5ca59be31c4ffc3"},
		{"Ed25519", ed + `,"kid":"c"`, "4a4e413234d11c76"},
		{"Ed25519 with unused members", ed + `,"y":"AA","n":"AA","e":"AA"`, "11a40807aa2df65b"},
	}

	for _, test := range tests {
		keys, err := ParseKeySet(setOf("{" + test.members + "}"))
		if err != nil {
			t.Errorf("%s: %v", test.name, err)
			continue
		}

		if got := fmt.Sprintf("%x", keys.digest[:8]); got != test.want {
			t.Errorf("%s: digest %s, want %s", test.name, got, test.want)
		}
	}
}

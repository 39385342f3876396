package webhook

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"
)

const (
	secretPrefix = "whsec_"
	minSecret    = 24 // bytes
	maxSecrets   = 2  // the old and the new secret during a rotation
)

// Secrets holds the signing keys. Every message is signed with each of them.
type Secrets [][]byte

// ParseSecrets parses one or two secrets, each consisting of whsec_ followed by base64. A # starts a comment. Errors
// never contain a secret.
func ParseSecrets(text string) (Secrets, error) {
	var secrets Secrets
	for i, line := range strings.Split(text, "\n") {
		line, _, _ = strings.Cut(line, "#")
		for word := range strings.FieldsSeq(line) {
			secret, err := parseSecret(word)
			if err != nil {
				return nil, fmt.Errorf("line %d: %w", i+1, err)
			}
			secrets = append(secrets, secret)
		}
	}
	if len(secrets) == 0 || len(secrets) > maxSecrets {
		return nil, fmt.Errorf("found %d secrets; one or two are required", len(secrets))
	}
	return secrets, nil
}

func parseSecret(text string) ([]byte, error) {
	encoded, prefixed := strings.CutPrefix(text, secretPrefix)
	secret, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(encoded, "="))
	switch {
	case !prefixed || err != nil:
		return nil, errors.New(`a secret must be whsec_ followed by base64; generate one with: echo "whsec_$(openssl rand -base64 32)"`)
	case len(secret) < minSecret:
		return nil, fmt.Errorf("the secret has %d bytes; at least %d are required", len(secret), minSecret)
	}
	return secret, nil
}

// Equal reports whether s and other contain the same secrets in the same order.
func (s Secrets) Equal(other Secrets) bool { return slices.EqualFunc(s, other, bytes.Equal) }

// sign returns the value of the Webhook-Signature header for a message.
func (s Secrets) sign(id, timestamp string, body []byte) string {
	signatures := make([]string, len(s))
	for i, secret := range s {
		mac := hmac.New(sha256.New, secret)
		mac.Write([]byte(id + "." + timestamp + "."))
		mac.Write(body)
		signatures[i] = "v1," + base64.StdEncoding.EncodeToString(mac.Sum(nil))
	}
	return strings.Join(signatures, " ")
}

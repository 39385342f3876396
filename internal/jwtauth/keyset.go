package jwtauth

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
)

const (
	// MaxKeySet is the maximum size of a JWK Set, in bytes.
	MaxKeySet = 1 << 20

	minSecret  = 32   // bytes [RFC 7518, 3.2]
	minRSABits = 2048 // [RFC 7518, 3.3]
)

// The supported algorithms for public keys, by the key's type and curve.
var (
	rsaAlgorithms    = []string{"RS256", "RS384", "RS512", "PS256", "PS384", "PS512"}
	publicAlgorithms = append([]string{"ES256", "ES384", "ES512", "EdDSA"}, rsaAlgorithms...)
	algorithmsByType = map[string][]string{
		"RSA": rsaAlgorithms, "EC P-256": {"ES256"}, "EC P-384": {"ES384"}, "EC P-521": {"ES512"}, "OKP Ed25519": {"EdDSA"},
	}
)

// KeySet holds the keys that verify token signatures: either public keys or one shared secret.
type KeySet struct {
	keys   []key
	jwks   []publicJWK // the public parts of keys, for saving them
	secret bool
	digest [sha256.Size]byte
}

type key struct {
	id         string
	algorithms []string
	value      any
}

// Names returns the algorithm and the id of each key, for logs.
func (k *KeySet) Names() (names []string) {
	for _, key := range k.keys {
		algorithm := key.algorithms[0]
		if len(key.algorithms) > 1 {
			algorithm = "RSA"
		}
		names = append(names, strings.TrimSpace(algorithm+" "+key.id))
	}
	return names
}

// verify checks a token's signature with the keys that have its key id, or with all keys if it has none. A secret has no
// id and applies to every token. A nil set stands for a kind of key that is not configured.
func (k *KeySet) verify(t *token) error {
	if k == nil {
		return errAlgorithm
	}
	if len(k.keys) == 0 {
		return ErrNoKeys
	}
	err := errUnknownKey
	for _, key := range k.keys {
		switch {
		case t.keyID != "" && t.keyID != key.id && !k.secret:
		case !slices.Contains(key.algorithms, t.method.Alg()):
			if !errors.Is(err, errSignature) {
				err = errAlgorithm
			}
		case t.method.Verify(t.signed, t.signature, key.value) == nil:
			return nil
		default:
			err = errSignature
		}
	}
	return err
}

// SecretKey returns a key set that accepts tokens signed with HS256 and secret.
func SecretKey(secret []byte) (*KeySet, error) {
	if len(secret) < minSecret {
		return nil, fmt.Errorf("the secret has %d bytes; at least %d are required", len(secret), minSecret)
	}
	return &KeySet{keys: []key{{algorithms: []string{"HS256"}, value: secret}}, secret: true, digest: sha256.Sum256(secret)}, nil
}

// ParseKeySet parses a JWK Set or a single JWK. It skips keys for other uses and algorithms, as RFC 7517 recommends. If
// no key remains, it returns an empty set together with the error, so that the caller withdraws the previous keys.
func ParseKeySet(text []byte) (*KeySet, error) {
	listed, err := listKeys(text)
	if err != nil {
		return nil, err
	}
	set, digest := new(KeySet), sha256.New()
	var skipped []string
	for i, raw := range listed {
		parsed, jwk, err := parseKey(raw)
		if err != nil {
			skipped = append(skipped, fmt.Sprintf("; key %d: %v", i+1, err))
			continue
		}
		if err := json.NewEncoder(digest).Encode([]any{jwk, parsed.algorithms}); err != nil {
			return nil, err
		}
		set.keys = append(set.keys, parsed)
		set.jwks = append(set.jwks, jwk)
	}
	set.digest = [sha256.Size]byte(digest.Sum(nil))
	if len(set.keys) == 0 {
		return set, fmt.Errorf("the key set has no key for an RS, PS, ES or EdDSA signature%.500s", strings.Join(skipped, ""))
	}
	return set, nil
}

func listKeys(text []byte) ([]json.RawMessage, error) {
	const notASet = `not a JWK Set like {"keys":[…]}`
	var document struct {
		Keys []json.RawMessage `json:"keys"`
		Type string            `json:"kty"`
		URI  string            `json:"jwks_uri"`
	}
	switch err := json.Unmarshal(text, &document); {
	case err != nil && bytes.Contains(text, []byte("-----BEGIN")):
		return nil, errors.New("the text is PEM, " + notASet)
	case err != nil:
		return nil, fmt.Errorf("%s: %w", notASet, err)
	case document.Keys != nil:
		return document.Keys, nil
	case document.Type != "":
		return []json.RawMessage{text}, nil
	case document.URI != "":
		return nil, fmt.Errorf("this is an OpenID provider configuration, not a JWK Set; use its jwks_uri, %.200q", document.URI)
	}
	return nil, errors.New(notASet)
}

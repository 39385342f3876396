package jwtauth

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rsa"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/MicahParks/jwkset"
	"github.com/MicahParks/keyfunc/v3"
	"github.com/golang-jwt/jwt/v5"
)

const (
	// MaxKeySet is the maximum size of a JWK Set, in bytes.
	MaxKeySet = 1 << 20

	minSecret  = 32   // bytes [RFC 7518, 3.2]
	minRSABits = 2048 // [RFC 7518, 3.3]
)

// KeySet holds the keys that verify token signatures. Each key is bound to one algorithm.
type KeySet struct {
	find   jwt.Keyfunc
	names  []string
	digest [sha256.Size]byte
}

// Names returns the algorithm and the id of each key, for logs.
func (k *KeySet) Names() []string { return k.names }

// SecretKey returns a key set that accepts tokens signed with HS256 and secret.
func SecretKey(secret []byte) (*KeySet, error) {
	if len(secret) < minSecret {
		return nil, fmt.Errorf("the secret has %d bytes; at least %d are required", len(secret), minSecret)
	}
	find := func(t *jwt.Token) (any, error) {
		if t.Method != jwt.SigningMethodHS256 {
			return nil, errAlgorithm
		}
		return secret, nil
	}
	return &KeySet{find: find, names: []string{"HS256"}, digest: sha256.Sum256(secret)}, nil
}

// ParseKeySet parses a JWK Set or a single JWK. It skips keys for other uses and algorithms, as RFC 7517 recommends. If
// no key remains, it returns an empty set together with the error, so that the caller withdraws the previous keys.
func ParseKeySet(text []byte) (*KeySet, error) {
	listed, err := listKeys(text)
	if err != nil {
		return nil, err
	}
	set, storage, digest := new(KeySet), jwkset.NewMemoryStorage(), sha256.New()
	var skipped []string
	for i, raw := range listed {
		key, err := parseKey(raw)
		if err != nil {
			skipped = append(skipped, fmt.Sprintf("; key %d: %v", i+1, err))
			continue
		}
		m := key.Marshal()
		if err := errors.Join(storage.KeyWrite(context.Background(), key), json.NewEncoder(digest).Encode(m)); err != nil {
			return nil, err
		}
		set.names = append(set.names, strings.TrimSpace(m.ALG.String()+" "+m.KID))
	}
	finder, err := keyfunc.New(keyfunc.Options{Storage: storage})
	if err != nil {
		return nil, err
	}
	set.find, set.digest = finder.Keyfunc, [sha256.Size]byte(digest.Sum(nil))
	if len(set.names) == 0 {
		return set, fmt.Errorf("the key set has no key for RS256, PS256, ES256 or EdDSA%.500s", strings.Join(skipped, ""))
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

// parseKey returns the public part of a signing key, bound to one algorithm.
func parseKey(raw json.RawMessage) (jwkset.JWK, error) {
	var m jwkset.JWKMarshal
	if err := json.Unmarshal(raw, &m); err != nil {
		return jwkset.JWK{}, err
	}
	signs := slices.Contains(m.KEYOPS, jwkset.KeyOpsVerify) || slices.Contains(m.KEYOPS, jwkset.KeyOpsSign)
	if m.USE != "" && m.USE != jwkset.UseSig || len(m.KEYOPS) > 0 && !signs {
		return jwkset.JWK{}, errors.New("the key is not for signatures")
	}
	algorithms := algorithmsOf(m)
	if len(algorithms) == 0 || m.ALG != "" && !slices.Contains(algorithms, m.ALG) {
		return jwkset.JWK{}, fmt.Errorf("unsupported key type or algorithm: kty %q, crv %q, alg %q", m.KTY, m.CRV, m.ALG)
	}
	public := jwkset.JWKMarshal{KTY: m.KTY, KID: m.KID, ALG: cmp.Or(m.ALG, algorithms[0]), CRV: m.CRV, X: m.X, Y: m.Y, N: m.N, E: m.E}
	key, err := jwkset.NewJWKFromMarshal(public, jwkset.JWKMarshalOptions{}, jwkset.JWKValidateOptions{})
	if k, ok := key.Key().(*rsa.PublicKey); ok && k.N.BitLen() < minRSABits {
		err = fmt.Errorf("the RSA key has %d bits; at least %d are required", k.N.BitLen(), minRSABits)
	}
	return key, err
}

// algorithmsOf returns the supported algorithms for a key's type. The first is the default for a key without an alg
// parameter.
func algorithmsOf(m jwkset.JWKMarshal) []jwkset.ALG {
	switch {
	case m.KTY == jwkset.KtyRSA:
		return []jwkset.ALG{jwkset.AlgRS256, jwkset.AlgPS256}
	case m.KTY == jwkset.KtyEC && m.CRV == jwkset.CrvP256:
		return []jwkset.ALG{jwkset.AlgES256}
	case m.KTY == jwkset.KtyOKP && m.CRV == jwkset.CrvEd25519:
		return []jwkset.ALG{jwkset.AlgEdDSA}
	}
	return nil
}

package jwtauth

import (
	"crypto/rsa"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/MicahParks/jwkset"
)

// publicJWK is the public part of a JWK, with its values as the issuer wrote them. Unlike jwkset.JWKMarshal, it matches
// member names in any case. Nodes of different releases compare digests of its JSON form, so that form must not change.
type publicJWK struct {
	Type      jwkset.Kty `json:"kty,omitempty"`
	Algorithm jwkset.Alg `json:"alg,omitempty"`
	ID        string     `json:"kid,omitempty"`
	Curve     jwkset.Crv `json:"crv,omitempty"`
	X         string     `json:"x,omitempty"`
	Y         string     `json:"y,omitempty"`
	N         string     `json:"n,omitempty"`
	E         string     `json:"e,omitempty"`
}

// parseKey returns a signing key and its public JWK.
func parseKey(raw json.RawMessage) (key, publicJWK, error) {
	var listed struct {
		publicJWK

		Use        jwkset.Use     `json:"use"`
		Operations []jwkset.KeyOp `json:"key_ops"`
	}
	if err := json.Unmarshal(raw, &listed); err != nil {
		return key{}, publicJWK{}, err
	}

	signs := slices.Contains(listed.Operations, jwkset.KeyOpVerify) || slices.Contains(listed.Operations, jwkset.KeyOpSign)
	otherUse := listed.Use != "" && listed.Use != jwkset.UseSig
	otherOperations := len(listed.Operations) > 0 && !signs
	if otherUse || otherOperations {
		return key{}, publicJWK{}, errors.New("the key is not for signatures")
	}

	jwk := listed.withoutUnusedMembers()
	algorithms, err := jwk.algorithms()
	if err != nil {
		return key{}, publicJWK{}, err
	}

	value, err := jwk.decode()
	if err != nil {
		return key{}, publicJWK{}, err
	}
	return key{id: jwk.ID, algorithms: algorithms, value: value}, jwk, nil
}

// withoutUnusedMembers clears the members that belong to other key types.
func (j publicJWK) withoutUnusedMembers() publicJWK {
	if j.Type == jwkset.KtyRSA {
		j.Curve, j.X, j.Y = "", "", ""
	} else {
		j.N, j.E = "", ""
	}

	if j.Type == jwkset.KtyOKP {
		j.Y = ""
	}
	return j
}

// algorithms returns the algorithms that the key may verify: the one that it names, or else all for its type.
func (j publicJWK) algorithms() ([]string, error) {
	supported := algorithmsByType[strings.TrimSpace(j.Type.String()+" "+j.Curve.String())]
	namesOtherAlgorithm := j.Algorithm != "" && !slices.Contains(supported, j.Algorithm.String())
	if len(supported) == 0 || namesOtherAlgorithm {
		return nil, fmt.Errorf("unsupported key type or algorithm: kty %q, crv %q, alg %q", j.Type, j.Curve, j.Algorithm)
	}

	if j.Algorithm != "" {
		return []string{j.Algorithm.String()}, nil
	}
	return supported, nil
}

// decode returns the key as a type of the crypto packages.
func (j publicJWK) decode() (any, error) {
	members := jwkset.JWKMarshal{KTY: j.Type, KID: j.ID, ALG: j.Algorithm, CRV: j.Curve, X: j.X, Y: j.Y, N: j.N, E: j.E}
	decoded, err := jwkset.NewJWKFromMarshal(members, jwkset.JWKReadOptions{})
	if err != nil {
		return nil, err
	}

	if k, ok := decoded.Key().(*rsa.PublicKey); ok && k.N.BitLen() < minRSABits {
		return nil, fmt.Errorf("the RSA key has %d bits; at least %d are required", k.N.BitLen(), minRSABits)
	}
	return decoded.Key(), nil
}

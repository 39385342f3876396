package jwtauth

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

// token is a well-formed JWT whose signature and claims have not been checked.
type token struct {
	method    jwt.SigningMethod
	keyID     string
	claims    jwt.MapClaims // a map, because a struct would accept "SUB" for "sub"
	signed    string        // the header and the claims as they were sent
	signature []byte
}

func (t *token) issuer() string {
	name, _ := t.claims["iss"].(string)
	return name
}

// decode parses a token, and rejects it if no configuration could accept its form or algorithm.
func (v *Verifier) decode(text string) (*token, error) {
	if len(text) > maxToken {
		return nil, errTooLarge
	}
	t := &token{claims: make(jwt.MapClaims)}
	parsed, parts, err := v.parser.ParseUnverified(text, t.claims)
	if errors.Is(err, jwt.ErrTokenMalformed) {
		return nil, errMalformed
	}
	if err != nil {
		return nil, errAlgorithm
	}
	if parsed.Method != jwt.SigningMethodHS256 && !slices.Contains(publicAlgorithms, parsed.Method.Alg()) {
		return nil, errAlgorithm
	}
	if _, ok := parsed.Header["crit"]; ok {
		return nil, errCritical // [RFC 7515, 4.1.11]
	}
	if id, present := parsed.Header["kid"]; present {
		keyID, isString := id.(string)
		if !isString {
			return nil, errMalformed
		}
		t.keyID = keyID
	}
	t.signature, err = v.parser.DecodeSegment(parts[2])
	if err != nil {
		return nil, errMalformed
	}
	t.method, t.signed = parsed.Method, strings.Join(parts[:2], ".")
	return t, nil
}

// Sign returns an HS256 token for a customer that the [SecretKey] of the same secret accepts.
func Sign(secret []byte, issuer, audience, customer string, ttl time.Duration) (string, error) {
	now := time.Now()
	claims := jwt.MapClaims{"iss": issuer, "aud": audience, "sub": customer, "iat": now.Unix(), "exp": now.Add(ttl).Unix()}
	return jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(secret)
}

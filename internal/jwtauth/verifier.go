package jwtauth

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"cartd/cart/rules"
)

const (
	maxToken = 8 << 10     // bytes
	leeway   = time.Minute // tolerated clock skew between this node and the issuer
)

var acceptedAlgorithms = []string{"RS256", "PS256", "ES256", "EdDSA", "HS256"}

// ErrNoKeys means that no keys have been loaded yet, so a token can be neither accepted nor rejected.
var ErrNoKeys = errors.New("the JWT verification keys have not been loaded yet")

// Options specifies which tokens a [Verifier] accepts.
type Options struct {
	Issuer   string
	Audience string
	Keys     *KeySet // nil if SetKeys or Follow supplies the keys later
}

// Verifier checks tokens. It is safe for concurrent use.
type Verifier struct {
	parser  *jwt.Parser
	current atomic.Pointer[keyState]
	remote  *Remote // nil unless the keys are fetched from a URL
}

// keyState pairs a key set with the cache of tokens that it has verified. The two are replaced together, so that no
// cached token outlives its key.
type keyState struct {
	keys    *KeySet
	checked cache
}

// New returns a verifier.
func New(o Options) *Verifier {
	v := &Verifier{parser: jwt.NewParser(
		jwt.WithValidMethods(acceptedAlgorithms), jwt.WithStrictDecoding(),
		jwt.WithIssuer(o.Issuer), jwt.WithAudience(o.Audience), jwt.WithExpirationRequired(), jwt.WithLeeway(leeway),
	)}
	if o.Keys != nil {
		v.SetKeys(o.Keys)
	}
	return v
}

// SetKeys replaces the keys, and reports whether they changed. A change empties the token cache.
func (v *Verifier) SetKeys(keys *KeySet) bool {
	if t := v.current.Load(); t != nil && t.keys.digest == keys.digest {
		return false
	}
	v.current.Store(&keyState{keys: keys})
	return true
}

// Keys returns the number of keys in use.
func (v *Verifier) Keys() int {
	if t := v.current.Load(); t != nil {
		return len(t.keys.names)
	}
	return 0
}

// Verify checks a token, and returns its customer id and the time until which it is valid. Any error other than
// [ErrNoKeys] means that the token is rejected. Such an error names the failed check and contains nothing from the
// token or the keys, so it is safe to show to the client.
func (v *Verifier) Verify(ctx context.Context, token string) (customer string, until time.Time, err error) {
	if len(token) > maxToken {
		return "", time.Time{}, errTooLarge
	}
	g, err := v.verify(token)
	if v.remote != nil && (errors.Is(err, ErrNoKeys) || errors.Is(err, errUnknownKey)) {
		v.remote.refresh(ctx)
		g, err = v.verify(token)
	}
	return g.customer, g.until, err
}

func (v *Verifier) verify(token string) (grant, error) {
	t := v.current.Load()
	if t == nil {
		return grant{}, ErrNoKeys
	}
	now := time.Now()
	if g, ok := t.checked.get(token, now); ok {
		return g, nil
	}
	g, err := v.parse(token, t.keys)
	if err == nil {
		t.checked.put(token, g, now)
	}
	return g, err
}

func (v *Verifier) parse(token string, keys *KeySet) (grant, error) {
	parsed, err := v.parser.Parse(token, keys.find) // parse into a map, because a struct would accept "SUB" for "sub"
	if err != nil {
		return grant{}, failedCheck(parsed, err)
	}
	if _, ok := parsed.Header["crit"]; ok {
		return grant{}, errCritical // [RFC 7515, 4.1.11]
	}
	customer, err := parsed.Claims.GetSubject()
	if err == nil && customer == "" {
		return grant{}, errNoSubject
	}
	if err != nil || rules.CheckCustomer(customer) != nil {
		return grant{}, errSubject
	}
	expires, err := parsed.Claims.GetExpirationTime()
	if err != nil {
		return grant{}, errClaimType
	}
	return grant{customer, expires.Add(leeway)}, nil
}

// Sign returns an HS256 token for a customer that the [SecretKey] of the same secret accepts.
func Sign(secret []byte, issuer, audience, customer string, ttl time.Duration) (string, error) {
	now := time.Now()
	claims := jwt.MapClaims{"iss": issuer, "aud": audience, "sub": customer, "iat": now.Unix(), "exp": now.Add(ttl).Unix()}
	return jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(secret)
}

package jwtauth

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/MicahParks/jwkset"
	"github.com/golang-jwt/jwt/v5"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

var rsaKey = sync.OnceValue(func() *rsa.PrivateKey { return must(rsa.GenerateKey(rand.Reader, 2048)) })

// signer is an issuer's signing key.
type signer struct {
	id, alg string
	key     any
}

func edSigner(id string) signer {
	return signer{id, "EdDSA", ed25519.NewKeyFromSeed(fmt.Appendf(nil, "%32s", id))}
}

// token returns a valid token for the customer anna, with the given claims overridden. A nil value omits the claim.
func (s signer) token(changes jwt.MapClaims) string {
	claims := jwt.MapClaims{"iss": "login", "aud": "carts", "sub": "anna", "exp": time.Now().Add(24 * time.Hour).Unix()}
	maps.Copy(claims, changes)
	maps.DeleteFunc(claims, func(_ string, v any) bool { return v == nil })
	t := jwt.NewWithClaims(jwt.GetSigningMethod(s.alg), claims)
	if s.id != "" {
		t.Header["kid"] = s.id
	}
	return must(t.SignedString(s.key))
}

func (s signer) jwk() string {
	o := jwkset.JWKOptions{Metadata: jwkset.JWKMetadataOptions{KID: s.id, ALG: jwkset.Alg(s.alg)}}
	return string(must(json.Marshal(must(jwkset.NewJWKFromKey(s.key.(crypto.Signer).Public(), o)))))
}

func setOf(keys ...string) []byte { return []byte(`{"keys":[` + strings.Join(keys, ",") + `]}`) }

func verifierOf(keys *KeySet) *Verifier {
	p := Provider{Issuer: "login", Audiences: []string{"carts"}, Keys: keys}
	if keys.secret {
		p.Keys, p.Secret = nil, keys
	}
	return New(p)
}

func expect(t *testing.T, v *Verifier, what, token string, valid bool) {
	t.Helper()
	if customer, _, err := v.Verify(t.Context(), token); (err == nil) != valid || (customer == "anna") != valid || errors.Is(err, ErrNoKeys) {
		t.Errorf("%s: unexpected result of Verify: customer %q, error %v", what, customer, err)
	}
}

func TestVerify(t *testing.T) {
	rs, ps, ed := signer{"rs", "RS256", rsaKey()}, signer{"ps", "PS256", rsaKey()}, edSigner("ed")
	es := signer{"es", "ES256", must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))}
	v := verifierOf(must(ParseKeySet(setOf(rs.jwk(), ps.jwk(), es.jwk(), ed.jwk(), signer{"any", "", rsaKey()}.jwk(), `{"kty":"AKP"}`))))
	public := must(x509.MarshalPKIXPublicKey(rsaKey().Public()))
	for what, token := range map[string]string{
		"RS256": rs.token(nil), "PS256": ps.token(nil), "ES256": es.token(nil), "EdDSA": ed.token(nil),
		"no kid":            signer{"", "EdDSA", ed.key}.token(nil),
		"a key without alg": signer{"any", "RS256", rsaKey()}.token(nil),
		"two audiences":     ed.token(jwt.MapClaims{"aud": []string{"mail", "carts"}}),
		"a clock ahead":     ed.token(jwt.MapClaims{"nbf": time.Now().Unix() + 50}),
	} {
		expect(t, v, what, token, true)
	}
	for what, token := range map[string]string{
		"empty": "", "malformed": "a.b.c",
		"none":                             signer{"rs", "none", jwt.UnsafeAllowNoneSignatureType}.token(nil),
		"HS256 with public key":            signer{"rs", "HS256", public}.token(nil),
		"HS256 with public key and no kid": signer{"", "HS256", public}.token(nil),
		"another algorithm":                signer{"rs", "PS256", rsaKey()}.token(nil),
		"unknown key":                      edSigner("other").token(nil),
		"kid of a different key":           signer{"ed", "EdDSA", edSigner("other").key}.token(nil),
	} {
		expect(t, v, what, token, false)
	}
	for _, claims := range []jwt.MapClaims{
		{"iss": nil},
		{"iss": "other"},
		{"aud": nil},
		{"aud": "mail"},
		{"exp": nil},
		{"exp": 1},
		{"exp": "never"},
		{"sub": nil, "SUB": "anna"},
		{"sub": ""},
		{"sub": 7.5},
		{"sub": true},
		{"sub": "a\x00b"},
		{"sub": strings.Repeat("a", 256)},
		{"nbf": time.Now().Unix() + 3600},
		{"more": strings.Repeat("a", maxToken)},
	} {
		expect(t, v, fmt.Sprintf("%.20v", claims), ed.token(claims), false)
	}
}

func TestCachedTokenExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		secret := []byte(strings.Repeat("s", minSecret))
		v, token := verifierOf(must(SecretKey(secret))), must(Sign(secret, "login", "carts", "anna", time.Hour))
		synctest.Sleep(time.Hour + leeway - time.Second)
		expect(t, v, "within the leeway", token, true)
		synctest.Sleep(time.Second)
		expect(t, v, "after the leeway", token, false)
	})
}

func TestCachedTokenIsDroppedWithItsKey(t *testing.T) {
	old, fresh := edSigner("old"), edSigner("fresh")
	v, token := verifierOf(must(ParseKeySet(setOf(old.jwk())))), old.token(nil)
	if n := testing.AllocsPerRun(10, func() { _, _, _ = v.Verify(t.Context(), token) }); n > 0 {
		t.Errorf("got %v allocations for a cached token, want 0", n)
	}
	if v.SetKeys("login", must(ParseKeySet([]byte(old.jwk())))) {
		t.Error("SetKeys reported a change for the same key")
	}
	expect(t, v, "before", token, true)
	v.SetKeys("login", must(ParseKeySet(setOf(signer{old.id, old.alg, fresh.key}.jwk()))))
	expect(t, v, "kid reassigned to another key", token, false)
}

func TestCacheIsBounded(t *testing.T) {
	var c cache
	now, long := time.Now(), strings.Repeat("t", maxToken)
	const capacity = cacheBytes / maxToken
	for i := range capacity + 500 {
		c.put(fmt.Sprint(i, long), grant{"anna", now.Add(time.Hour)}, now)
	}
	if len(c.grants) > capacity || len(c.grants) < capacity*9/10 {
		t.Errorf("got %d cached tokens, want slightly under %d", len(c.grants), capacity)
	}
	for i := range capacity {
		c.put(fmt.Sprint(i), grant{"anna", now.Add(3 * time.Hour)}, now.Add(2*time.Hour))
	}
	if c.bytes > cacheBytes/2 {
		t.Errorf("expired tokens were not evicted: the cache has %d bytes", c.bytes)
	}
}

func TestInvalidKeySets(t *testing.T) {
	for text, want := range map[string]string{
		``: "not a JWK Set", `{}`: "not a JWK Set", `{"keys":[]}`: "no key",
		`-----BEGIN PUBLIC KEY-----`:                "PEM",
		`{"jwks_uri":"https://login.example/keys"}`: "login.example/keys",
		`{"kty":"oct","k":"AAAA"}`:                  `kty "oct"`,
		`{"kty":"RSA","n":"_____w","e":"AQAB"}`:     "32 bits",
		`{"use":"enc",` + edSigner("a").jwk()[1:]:   "not for signatures",
		signer{"a", "RSA-OAEP", rsaKey()}.jwk():     `alg "RSA-OAEP"`,
	} {
		if _, err := ParseKeySet([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.50s: got error %v, want one containing %s", text, err, want)
		}
	}
}

func BenchmarkCachedToken(b *testing.B) {
	s := signer{"rs", "RS256", rsaKey()}
	v, token := verifierOf(must(ParseKeySet(setOf(s.jwk())))), s.token(nil)
	for b.Loop() {
		if _, _, err := v.Verify(b.Context(), token); err != nil {
			b.Fatal(err)
		}
	}
}

func TestAllAlgorithms(t *testing.T) {
	keys := map[string]any{"EdDSA": edSigner("k").key}
	for alg, curve := range map[string]elliptic.Curve{"ES256": elliptic.P256(), "ES384": elliptic.P384(), "ES512": elliptic.P521()} {
		keys[alg] = must(ecdsa.GenerateKey(curve, rand.Reader))
	}
	for _, alg := range []string{"RS256", "RS384", "RS512", "PS256", "PS384", "PS512"} {
		keys[alg] = rsaKey()
	}
	for alg, key := range keys {
		s := signer{"k", alg, key}
		expect(t, verifierOf(must(ParseKeySet(setOf(s.jwk())))), alg, s.token(nil), true)
		expect(t, verifierOf(must(ParseKeySet(setOf(signer{"k", "", key}.jwk())))), alg+" with a key that names none", s.token(nil), true)
	}
}

func TestSecretBesideKeySet(t *testing.T) {
	secret, ed := []byte(strings.Repeat("s", minSecret)), edSigner("ed")
	v := New(Provider{Issuer: "login", Audiences: []string{"carts"}, Keys: must(ParseKeySet(setOf(ed.jwk()))), Secret: must(SecretKey(secret))})
	shared := signer{"legacy", "HS256", secret}.token(nil)
	expect(t, v, "the secret", shared, true)
	expect(t, v, "the public key", ed.token(nil), true)
	v.SetKeys("login", must(SecretKey(append(secret, '2'))))
	expect(t, v, "the replaced secret", shared, false)
	expect(t, v, "the public key, after the secret was replaced", ed.token(nil), true)
}

package api

import (
	"crypto"
	"crypto/ed25519"
	"crypto/hmac"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"maps"
	"slices"
	"sync"
	"time"
)

// The signing keys of a fake identity provider. The tests build their JWTs by hand, independently of the library that
// verifies them.

var (
	encode = base64.RawURLEncoding.EncodeToString
	edKey  = ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	edJWK  = object{"kty": "OKP", "crv": "Ed25519", "alg": "EdDSA", "kid": "ed", "x": encode(edKey.Public().(ed25519.PublicKey))}
	rsaKey = sync.OnceValue(func() *rsa.PrivateKey { return must(rsa.GenerateKey(rand.Reader, 2048)) })
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func rsaJWK(kid string) object {
	return object{"kty": "RSA", "alg": "RS256", "kid": kid, "n": encode(rsaKey().N.Bytes()), "e": "AQAB"}
}

// token returns a JWT with valid default claims, overridden by changes. A nil value in changes deletes the claim.
func token(alg, kid, customer string, changes object, sign func([]byte) []byte) string {
	claims := object{"iss": "login", "aud": "cartd", "sub": customer, "exp": time.Now().Add(time.Hour).Unix()}
	maps.Copy(claims, changes)
	maps.DeleteFunc(claims, func(_ string, v any) bool { return v == nil })
	text := encode(must(json.Marshal(object{"alg": alg, "kid": kid}))) + "." + encode(must(json.Marshal(claims)))
	return text + "." + encode(sign([]byte(text)))
}

func signEd(text []byte) []byte { return ed25519.Sign(edKey, text) }

func edToken(customer string, changes object) string {
	return token("EdDSA", "ed", customer, changes, signEd)
}

func rsaToken(customer string) string {
	return token("RS256", "rsa", customer, nil, func(text []byte) []byte {
		sum := sha256.Sum256(text)
		return must(rsa.SignPKCS1v15(nil, rsaKey(), crypto.SHA256, sum[:]))
	})
}

// macByPublicKey signs text with HS256, using the public RSA key as the secret. A verifier must reject this algorithm
// confusion.
func macByPublicKey(text []byte) []byte {
	mac := hmac.New(sha256.New, pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: must(x509.MarshalPKIXPublicKey(rsaKey().Public()))}))
	mac.Write(text)
	return mac.Sum(nil)
}

func bearer(credential string) []string { return []string{"Authorization", "Bearer " + credential} }

// as returns the Authorization header for a customer, followed by more.
func as(customer string, more ...string) []string {
	return slices.Clip(append(bearer(edToken(customer, nil)), more...))
}

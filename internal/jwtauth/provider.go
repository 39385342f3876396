package jwtauth

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"github.com/golang-jwt/jwt/v5"

	"cartd/cart/rules"
	"cartd/internal/base/loopback"
)

// Provider specifies which tokens of one issuer are accepted, and which customer they identify.
type Provider struct {
	Issuer string
	// A token is accepted if any of AudienceClaims, by default aud, names any of Audiences.
	Audiences, AudienceClaims []string
	// The customer id is IDPrefix followed by the value of IDClaim, by default sub. Providers with equal prefixes share
	// their customers.
	IDClaim, IDPrefix string

	Keys    *KeySet // public keys; nil if there are none, or if they are fetched
	Secret  *KeySet // from [SecretKey]; nil if there is none
	KeysURL string  // where to fetch the public keys

	// AllowHTTP lists the hosts to which discovery and redirects may lead without TLS.
	AllowHTTP loopback.Hosts
}

// discovers reports whether the provider has no configured keys, so that they must be found by discovery.
func (p *Provider) discovers() bool { return p.Keys == nil && p.Secret == nil && p.KeysURL == "" }

func (p *Provider) idClaim() string { return cmp.Or(p.IDClaim, "sub") }

func (p *Provider) audienceClaims() []string {
	if len(p.AudienceClaims) == 0 {
		return []string{"aud"}
	}
	return p.AudienceClaims
}

// acceptsAudience reports whether a token with these claims is meant for this service.
func (p *Provider) acceptsAudience(claims jwt.MapClaims) bool {
	return slices.ContainsFunc(p.audienceClaims(), func(claim string) bool {
		return slices.ContainsFunc(stringsOf(claims[claim]), func(name string) bool { return slices.Contains(p.Audiences, name) })
	})
}

// stringsOf returns the non-empty strings in a claim that is a string or an array.
func stringsOf(claim any) (all []string) {
	values, isArray := claim.([]any)
	if !isArray {
		values = []any{claim}
	}
	for _, value := range values {
		if s, _ := value.(string); s != "" {
			all = append(all, s)
		}
	}
	return all
}

// customerOf returns the customer id that the claims identify.
func (p *Provider) customerOf(claims jwt.MapClaims) (string, error) {
	id, err := idOf(claims[p.idClaim()])
	if err == nil && rules.CheckCustomer(p.IDPrefix+id) != nil {
		err = errSubject
	}
	return p.IDPrefix + id, err
}

// idOf returns the text of an id claim. A number must be a plain integer, so that one id has one spelling. Its digits
// are copied, because a float64 would merge neighboring 64-bit ids.
func idOf(claim any) (string, error) {
	switch v := claim.(type) {
	case nil:
		return "", errNoSubject
	case string:
		if v == "" {
			return "", errNoSubject
		}
		if rules.CheckCustomer(v) == nil {
			return v, nil
		}
	case json.Number:
		if !strings.ContainsAny(string(v), ".eE") {
			return string(v), nil
		}
	}
	return "", errSubject
}

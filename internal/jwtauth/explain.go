package jwtauth

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

// Explanation says why a token is accepted or rejected. Its texts quote the token, so they are for operators only.
type Explanation struct {
	Issuer   string // as the token names it
	Known    bool   // the issuer is configured
	Customer string // set if the token is accepted
	Expires  time.Time
	Problems []Problem // empty if the token is accepted
	Notes    []Problem // settings that are probably wrong, although they do not reject the token
}

// Problem is one failed check, and the settings that would pass it.
type Problem struct {
	Text     string
	Settings []Setting
}

// Setting is a setting of a provider, named as in --jwt-provider.
type Setting struct{ Name, Value string }

// Explain is like Verify, but reports every failed check. It fetches the keys of the token's issuer, if that is
// configured, and must not be used together with Run.
func (v *Verifier) Explain(ctx context.Context, text string) (e Explanation) {
	t, err := v.decode(text)
	if err != nil {
		return Explanation{Problems: []Problem{{Text: explainForm(text, err)}}}
	}
	e.Issuer = t.issuer()
	p := &Provider{} // for an unknown issuer, explain what a new provider would need
	if i := v.issuer(e.Issuer); i == nil {
		e.Problems = append(e.Problems, v.explainIssuer(t))
	} else {
		e.Known, p = true, &i.Provider
		if problem := i.explainSignature(ctx, t); problem != nil {
			e.Problems = append(e.Problems, *problem)
		}
	}
	g, failures := v.checkClaims(p, t.claims)
	for _, err := range failures {
		e.Problems = append(e.Problems, explainClaim(p, t.claims, err))
	}
	if len(e.Problems) == 0 {
		e.Customer, e.Expires = g.customer, g.until.Add(-leeway)
	}
	if _, err := p.customerOf(t.claims); err == nil && p.idClaim() == "sub" {
		e.Notes = betterID(t.claims)
	}
	return e
}

func explainForm(text string, err error) string {
	switch dots := strings.Count(text, "."); {
	case dots == 4:
		return "the token is encrypted (a JWE), as the session tokens of Auth.js are; let the shop's server identify the customer with Cart-Customer"
	case dots != 2:
		return "the token is not a JWT; if it is an opaque access token, request one for an API audience, or send the ID token"
	case errors.Is(err, errAlgorithm):
		return "the token's algorithm is not supported; the provider must sign with HS256, " + strings.Join(publicAlgorithms, ", ")
	}
	return err.Error()
}

func (v *Verifier) explainIssuer(t *token) Problem {
	if t.issuer() == "" {
		return Problem{Text: "the token has no issuer (iss), which is required"}
	}
	p := Problem{Text: fmt.Sprintf("the issuer %q is not configured", t.issuer()), Settings: []Setting{{"issuer", t.issuer()}}}
	for _, i := range v.issuers {
		if strings.EqualFold(strings.TrimSuffix(i.Issuer, "/"), strings.TrimSuffix(t.issuer(), "/")) {
			p.Text += fmt.Sprintf("; %q differs from it only in case or a final slash", i.Issuer)
		}
	}
	if t.method == jwt.SigningMethodHS256 {
		p.Settings = append(p.Settings, Setting{"secret-file", "FILE"})
	}
	return p
}

// explainSignature returns nil if the token's signature is valid.
func (i *issuer) explainSignature(ctx context.Context, t *token) *Problem {
	keys := i.secret.Load()
	if t.method != jwt.SigningMethodHS256 {
		if r := i.remote; r != nil {
			fetched, err := fetchKeys(ctx, r.client, &i.Provider)
			if err != nil {
				return &Problem{Text: "cannot fetch the issuer's keys, so a node would respond with 503: " + err.Error()}
			}
			r.applyFetch(fetched, nil, slog.New(slog.DiscardHandler))
		}
		keys = i.public.Load()
	}
	switch err := keys.verify(t); {
	case err == nil:
		return nil
	case keys == nil && t.method == jwt.SigningMethodHS256:
		return &Problem{"the token is signed with a shared secret (HS256), and none is configured", []Setting{{"secret-file", "FILE"}}}
	case keys == nil:
		return &Problem{
			fmt.Sprintf("the token is signed with %s, and only a shared secret is configured", t.method.Alg()),
			[]Setting{{"jwks", "URL"}},
		}
	case keys.secret:
		return &Problem{Text: "the signature is invalid: the token was altered, or signed with another secret"}
	default:
		return &Problem{Text: fmt.Sprintf("%v: it names algorithm %s and key %q, and the issuer's keys are %q",
			err, t.method.Alg(), t.keyID, keys.Names())}
	}
}

func explainClaim(p *Provider, claims jwt.MapClaims, err error) Problem {
	const layout = "2006-01-02 15:04:05 UTC"
	switch {
	case errors.Is(err, errExpired):
		at, _ := claims.GetExpirationTime()
		return Problem{Text: "the token expired at " + at.UTC().Format(layout) + "; get a new one"}
	case errors.Is(err, errNotYetValid):
		at, _ := claims.GetNotBefore()
		return Problem{Text: "the token is not valid before " + at.UTC().Format(layout) + "; check this machine's clock and the issuer's"}
	case errors.Is(err, errAudience):
		return explainAudience(p, claims)
	case errors.Is(err, errNoSubject), errors.Is(err, errSubject):
		problem := Problem{Text: fmt.Sprintf("the claim %q is missing or cannot be a customer id", p.idClaim())}
		for _, name := range []string{"uid", "oid", "sub", "user_id", "id"} {
			if _, err := idOf(claims[name]); err == nil && name != p.idClaim() {
				problem.Settings = []Setting{{"id-claim", name}}
				break
			}
		}
		return problem
	}
	return Problem{Text: err.Error()}
}

// explainAudience suggests the smallest change: another claim if that names a configured audience, or else the token's
// own audience.
func explainAudience(p *Provider, claims jwt.MapClaims) Problem {
	problem := Problem{Text: fmt.Sprintf("the token's %s does not name a configured audience", strings.Join(p.audienceClaims(), " or "))}
	for _, claim := range []string{"aud", "client_id", "azp"} {
		var settings []Setting
		if !slices.Contains(p.audienceClaims(), claim) {
			settings = []Setting{{"audience-claim", claim}}
		}
		for _, name := range stringsOf(claims[claim]) {
			if slices.Contains(p.Audiences, name) {
				return Problem{problem.Text, settings}
			}
			// Keycloak adds "account" to the tokens of all clients, so it does not identify the shop.
			if problem.Settings == nil && name != "account" {
				problem.Settings = append(settings, Setting{"audience", name})
			}
		}
	}
	if problem.Settings == nil {
		problem.Text += ", and it has no usable aud, client_id or azp; configure the provider to add one"
	}
	return problem
}

// betterID returns a note if sub is unsuitable as the customer id. With Okta it is the login name, which can change, and
// with Entra it differs between applications.
func betterID(claims jwt.MapClaims) []Problem {
	for _, name := range []string{"uid", "oid"} {
		if id, err := idOf(claims[name]); err == nil && id != claims["sub"] {
			text := fmt.Sprintf("the provider's own user id is probably %s, not sub; changing the claim gives existing customers new carts", name)
			return []Problem{{text, []Setting{{"id-claim", name}}}}
		}
	}
	return nil
}

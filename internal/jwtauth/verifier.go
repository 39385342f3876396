package jwtauth

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

const (
	maxToken = 8 << 10     // bytes
	leeway   = time.Minute // tolerated clock skew between this node and the issuer
)

// ErrNoKeys means that the keys of a token's issuer are unavailable, so the token can be neither accepted nor rejected.
var ErrNoKeys = errors.New("the JWT verification keys are unavailable")

// Verifier checks tokens. It is safe for concurrent use.
type Verifier struct {
	issuers []*issuer
	parser  *jwt.Parser
	times   *jwt.Validator
	// checked is replaced after each change of keys. A verification loads it before it loads any keys, so no cached
	// token outlives its key.
	checked atomic.Pointer[cache]
}

// issuer is a [Provider] with its current keys.
type issuer struct {
	Provider
	public, secret atomic.Pointer[KeySet]
	remote         *remote // nil unless the public keys are fetched
}

// New returns a verifier for the tokens of the given providers, whose issuers must differ. If any of them has keys to
// fetch, the caller must call [Verifier.Run].
func New(providers ...Provider) *Verifier {
	v := &Verifier{
		parser: jwt.NewParser(jwt.WithStrictDecoding(), jwt.WithJSONNumber(), jwt.WithoutClaimsValidation()),
		times:  jwt.NewValidator(jwt.WithExpirationRequired(), jwt.WithLeeway(leeway)),
	}
	v.checked.Store(new(cache))
	for _, p := range providers {
		i := &issuer{Provider: p}
		i.public.Store(p.Keys)
		i.secret.Store(p.Secret)
		if p.KeysURL != "" || p.discovers() {
			i.public.Store(new(KeySet))
			i.remote = newRemote(v, i)
		}
		v.issuers = append(v.issuers, i)
	}
	return v
}

// SaveKeysIn makes v keep a copy of the fetched keys in dir, and use that copy if its first fetch fails. It must be
// called before [Verifier.Run].
func (v *Verifier) SaveKeysIn(dir string) {
	for _, i := range v.issuers {
		if i.remote != nil {
			i.remote.file = newKeyFile(dir, &i.Provider)
		}
	}
}

// Run keeps the fetched keys up to date until ctx is done. It returns at once if no provider has keys to fetch.
func (v *Verifier) Run(ctx context.Context, log *slog.Logger) {
	var fetchers sync.WaitGroup
	for _, i := range v.issuers {
		if i.remote != nil {
			fetchers.Go(func() { i.remote.run(ctx, log.With("issuer", i.Issuer)) })
		}
	}
	fetchers.Wait()
}

func (v *Verifier) issuer(name string) *issuer {
	for _, i := range v.issuers {
		if i.Issuer == name {
			return i
		}
	}
	return nil
}

// SetKeys replaces the secret or the public keys of a configured issuer, depending on the kind of keys. It reports
// whether they changed. A change empties the token cache.
func (v *Verifier) SetKeys(issuer string, keys *KeySet) bool {
	i := v.issuer(issuer)
	current := &i.public
	if keys.secret {
		current = &i.secret
	}
	if old := current.Load(); old != nil && old.digest == keys.digest {
		return false
	}
	current.Store(keys)
	v.checked.Store(new(cache))
	return true
}

// Keys returns the number of keys in use, or 0 if any provider has none. The error describes the providers
// whose last fetch failed.
func (v *Verifier) Keys() (n int, err error) {
	var failures []string
	empty := false
	for _, i := range v.issuers {
		own := 0
		for _, keys := range []*KeySet{i.public.Load(), i.secret.Load()} {
			if keys != nil {
				own += len(keys.keys)
			}
		}
		n, empty = n+own, empty || own == 0
		switch err := i.remote.lastError(); {
		case err != nil && len(v.issuers) > 1:
			failures = append(failures, fmt.Sprintf("issuer %s: %v", i.Issuer, err))
		case err != nil:
			failures = append(failures, err.Error())
		}
	}
	if empty {
		n = 0
	}
	if len(failures) > 0 {
		err = errors.New(strings.Join(failures, "; "))
	}
	return n, err
}

// Verify checks a token, and returns its customer id and the time until which it is valid. Any error other than
// [ErrNoKeys] means that the token is rejected. Such an error names the failed check and contains nothing from the
// token or the keys, so it is safe to show to the client.
func (v *Verifier) Verify(ctx context.Context, token string) (customer string, until time.Time, err error) {
	checked, now := v.checked.Load(), time.Now()
	if g, ok := checked.get(token, now); ok {
		return g.customer, g.until, nil
	}
	t, err := v.decode(token)
	if err != nil {
		return "", time.Time{}, err
	}
	i := v.issuer(t.issuer())
	if i == nil {
		return "", time.Time{}, errIssuer
	}
	if err := i.checkSignature(ctx, t); err != nil {
		return "", time.Time{}, err
	}
	g, failures := v.checkClaims(&i.Provider, t.claims)
	if len(failures) > 0 {
		return "", time.Time{}, failures[0]
	}
	checked.put(token, g, now)
	return g.customer, g.until, nil
}

// checkSignature verifies a token's signature. If the fetched keys do not verify it, the provider may have rotated them,
// so they are fetched again. Unless that succeeds, the result is ErrNoKeys, because the token may be valid.
func (i *issuer) checkSignature(ctx context.Context, t *token) error {
	if t.method == jwt.SigningMethodHS256 {
		return i.secret.Load().verify(t)
	}
	keys := i.public.Load()
	err := keys.verify(t)
	if err == nil || i.remote == nil {
		return err
	}
	var issued time.Time
	if at, _ := t.claims.GetIssuedAt(); at != nil && errors.Is(err, errUnknownKey) {
		issued = at.Time
	}
	current := i.remote.refresh(ctx, keys, issued)
	if err = i.public.Load().verify(t); err != nil && !current {
		return ErrNoKeys
	}
	return err
}

// checkClaims returns what the claims grant, or all the checks that they fail.
func (v *Verifier) checkClaims(p *Provider, claims jwt.MapClaims) (_ grant, failures []error) {
	if err := v.times.Validate(claims); err != nil {
		failures = append(failures, timeError(err))
	}
	if !p.acceptsAudience(claims) {
		failures = append(failures, errAudience)
	}
	customer, err := p.customerOf(claims)
	if err == nil && v.reservedForOther(p, customer) {
		err = errReservedID
	}
	if err != nil {
		failures = append(failures, err)
	}
	if len(failures) > 0 {
		return grant{}, failures
	}
	expires, _ := claims.GetExpirationTime() // validated above
	return grant{customer, expires.Add(leeway)}, nil
}

// reservedForOther reports whether a customer id from p belongs to a provider with a longer prefix. Without this
// check, anyone who can choose their id at p could take over a customer of the other provider.
func (v *Verifier) reservedForOther(p *Provider, customer string) bool {
	for _, other := range v.issuers {
		if len(other.IDPrefix) > len(p.IDPrefix) && strings.HasPrefix(customer, other.IDPrefix) {
			return true
		}
	}
	return false
}

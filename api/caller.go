package api

import (
	"net/http"
	"strings"

	"cartd/cart"
)

// callerKind is the strongest thing that a caller has shown.
type callerKind uint8

const (
	anonymous   callerKind = iota
	tokenHolder            // has a Cart-Token; whether it is the right one, only the cart can tell
	backEnd                // has an API key that is good
)

// caller is who sends a request, and what they may. It is worked out once, by identify; all that follows reads it.
type caller struct {
	kind    callerKind
	token   cart.Token   // of a tokenHolder
	key     keyHash      // of a backEnd
	scopes  Scopes       // likewise
	keys    func() *Keys // that are good at present, for a backEnd that stays long
	dev     bool         // is trusted without a key
	refusal error        // why the credentials are no good; the caller is anonymous then
}

// authenticator knows what callers are told apart by.
type authenticator struct {
	keys    func() *Keys
	dev     bool
	relayed func(*http.Request) (dev bool)
}

func newAuthenticator(o Options) authenticator {
	a := authenticator{keys: o.Keys, dev: o.Dev, relayed: o.Relayed}
	if a.keys == nil {
		a.keys = func() *Keys { return nil }
	}
	return a
}

// identify works out the caller of a request. It refuses nobody: bad credentials have to count against the limits first.
func (a authenticator) identify(r *http.Request) caller {
	if values := credentials(r.Header); len(values) > 0 {
		key, ok := bearerKey(values[0])
		scopes := a.keys().scopesOf(key)
		if !ok || scopes == 0 || len(values) > 1 {
			return caller{refusal: errUnauthorized}
		}
		return caller{kind: backEnd, key: key, scopes: scopes, keys: a.keys}
	}
	c := caller{dev: a.dev && (a.relayed == nil || a.relayed(r))}
	if token, err := cart.ParseToken(r.Header.Get("Cart-Token")); err == nil {
		c.kind, c.token = tokenHolder, token
	}
	return c
}

// credentials returns the Authorization headers that are meant for cartd: a browser also sends the password of a staging
// proxy along. An API key under another scheme is meant for it, and is refused.
func credentials(h http.Header) (values []string) {
	for _, value := range h["Authorization"] {
		scheme, rest, _ := strings.Cut(value, " ")
		if strings.EqualFold(scheme, "Bearer") || strings.HasPrefix(scheme, keyPrefix) || strings.HasPrefix(rest, keyPrefix) {
			values = append(values, value)
		}
	}
	return values
}

// callerOf returns the caller that w answers, which is valid until the handler returns. It travels with the exchange:
// in the request's context it would cost allocations.
func callerOf(w http.ResponseWriter) *caller {
	for {
		switch x := w.(type) {
		case *exchange:
			return &x.caller
		case interface{ Unwrap() http.ResponseWriter }:
			w = x.Unwrap()
		default:
			return new(caller)
		}
	}
}

// trusted reports whether the caller speaks for the shop: may have any cart, and set prices.
func (c *caller) trusted() bool { return c.kind == backEnd || c.dev }

// revoked reports whether the caller came with a key that has ceased to be good since.
func (c *caller) revoked() bool { return c.kind == backEnd && c.keys().scopesOf(c.key) == 0 }

// limited reports whether the limits for an address apply.
func (c *caller) limited() bool { return c.kind != backEnd }

func (c *caller) pricing() pricing { return pricing(c.trusted()) }

// access returns what the caller shows to a cart.
func (c *caller) access() cart.Access {
	a := cart.Access{Trusted: c.trusted()}
	if c.kind == tokenHolder {
		a.Token = &c.token
	}
	return a
}

package api

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"time"

	"cartd/cart"
)

// caller is who sends a request, and what they may. It is worked out once, by identify and logIn; all that follows reads it.
type caller struct {
	auth    *authenticator // for one that stays long
	dev     bool           // is trusted without a key
	authErr error          // why the credentials are no good; the caller is anonymous then

	token    cart.Token // whether it is the right one, only the cart can tell
	hasToken bool

	key    keyHash // of a back end
	scopes Scopes  // likewise; others have none

	customer  string    // by her JWT, or as a back end has named her
	jwt       string    // not verified before logIn
	jwtExpiry time.Time // when that expires
}

// authenticator knows what callers are told apart by.
type authenticator struct {
	keys         func() *Keys
	verify       Verifier
	dev          bool
	forwardedDev func(*http.Request) (dev bool)
}

func newAuthenticator(o Options) *authenticator {
	a := &authenticator{keys: o.Keys, verify: o.Verify, dev: o.Dev, forwardedDev: o.Relayed}
	if a.keys == nil {
		a.keys = func() *Keys { return nil }
	}
	return a
}

// identify works out the caller of a request. It refuses nobody: bad credentials have to count against the limits first.
func (a *authenticator) identify(r *http.Request) caller {
	c := caller{auth: a}
	if values := credentials(r.Header); len(values) > 1 || len(values) == 1 && !c.parseAuthorization(values[0]) {
		return caller{authErr: errUnauthorized}
	}
	c.dev = a.dev && !c.isBackEnd() && (a.forwardedDev == nil || a.forwardedDev(r))
	token, err := cart.ParseToken(r.Header.Get("Cart-Token"))
	c.token, c.hasToken = token, err == nil
	return c
}

// present reads an Authorization header, and reports whether it has a key that is good, or a JWT that may be.
func (c *caller) parseAuthorization(authorization string) (ok bool) {
	if c.key, ok = bearerKey(authorization); ok {
		c.scopes = c.auth.keys().scopesOf(c.key)
	}
	if c.isBackEnd() {
		return true
	}
	c.jwt, ok = bearerJWT(authorization)
	return ok
}

// credentials returns the Authorization headers that are meant for cartd: a browser also sends the password of a staging
// proxy along. An API key under another scheme is meant for it, and is refused.
func credentials(h http.Header) []string {
	foreign := func(value string) bool {
		scheme, rest, _ := strings.Cut(value, " ")
		return !strings.EqualFold(scheme, "Bearer") && !strings.HasPrefix(scheme, keyPrefix) && !strings.HasPrefix(rest, keyPrefix)
	}
	values := h["Authorization"]
	if slices.ContainsFunc(values, foreign) {
		return slices.DeleteFunc(slices.Clone(values), foreign)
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

// backEnd reports whether the caller has an API key that is good.
func (c *caller) isBackEnd() bool { return c.scopes != 0 }

// has reports whether the caller may do what one of some scopes is for.
func (c *caller) hasScope(scopes Scopes) bool { return c.dev || c.scopes&scopes != 0 }

// trusted reports whether the caller speaks for the shop: may set prices, and have any cart unless it names a customer.
func (c *caller) trusted() bool { return c.isBackEnd() || c.dev }

// revoked reports whether the caller came with a key or a JWT that has ceased to be good since.
func (c *caller) revoked() bool {
	if c.jwt != "" {
		_, _, err := c.auth.verify(context.Background(), c.jwt)
		return err != nil
	}
	return c.isBackEnd() && c.auth.keys().scopesOf(c.key) == 0
}

// limited reports whether the limits for an address apply. They do for customers: anybody can register.
func (c *caller) limited() bool { return !c.isBackEnd() }

func (c *caller) canSetPrices() pricingAllowed { return pricingAllowed(c.trusted()) }

// access returns what the caller shows to a cart.
func (c *caller) access() cart.Access {
	a := cart.Access{Trusted: c.trusted(), Customer: c.customer}
	if c.hasToken && (c.customer != "" || !c.isBackEnd()) { // a key alone opens every cart
		a.Token = &c.token
	}
	return a
}

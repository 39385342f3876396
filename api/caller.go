package api

import (
	"cmp"
	"context"
	"encoding/binary"
	"hash/maphash"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	"cartd/cart"
	"cartd/cart/rules"
)

// caller holds the identity and permissions of a request's sender. It is filled in once, by identify and
// authorize, and is read-only afterward.
type caller struct {
	auth    *authenticator // for rechecking credentials during a long stream
	dev     bool           // trusted without an API key (--dev)
	authErr error          // why the credentials are invalid; if set, the caller is anonymous

	token    rules.Token // not yet verified; package cart compares it with the cart's
	hasToken bool

	key     keyHash // hash of the API key, under either scheme
	keyName string  // as of the start of the request, because the key may be revoked before it is recorded
	scopes  Scopes  // scopes of a valid Bearer key; otherwise zero
	agent   Scopes  // scopes of a valid Shopper key, which grant the request nothing but naming a customer

	customer  string    // customer ID, from the JWT or Cart-Customer
	jwt       string    // unverified until resolveCustomer has run
	jwtExpiry time.Time // when the JWT stops being accepted

	keyAsCustomer bool // Cart-Customer contains an API key

	platform  bool   // a shopping agent's request comes from an address in Guard.Platforms
	agentCart string // the id, with its key, of the cart that a shopping agent's request names
}

// authenticator holds the keys and settings for identifying callers.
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

// identify determines the caller of r. It records invalid credentials in authErr instead of rejecting the request, so
// that the request still counts against the rate limits.
func (a *authenticator) identify(r *http.Request) caller {
	c := caller{auth: a}
	values := credentials(r.Header)
	if len(values) > 1 {
		return caller{authErr: errUnauthorized}
	}
	if len(values) == 1 {
		if ok := c.parseAuthorization(values[0]); !ok {
			return caller{authErr: explainCredential(values[0])}
		}
	}
	if a.dev && !c.hasKey() {
		c.dev = a.forwardedDev == nil || a.forwardedDev(r)
	}
	token, err := rules.ParseToken(r.Header.Get("Cart-Token"))
	c.token, c.hasToken = token, err == nil
	return c
}

// parseAuthorization stores the credential from an Authorization header in c. It reports whether the credential is a
// valid API key or has the form of a JWT, which is verified later.
func (c *caller) parseAuthorization(authorization string) (ok bool) {
	c.key, ok = keyIn(authorization, "Bearer")
	if ok {
		c.scopes, c.keyName = c.auth.keys().lookUp(c.key)
	} else if key, ok := keyIn(authorization, shopperScheme); ok {
		c.key = key
		c.agent, c.keyName = c.auth.keys().lookUp(key)
	}
	if c.hasKey() {
		return true
	}
	c.jwt, ok = bearerJWT(authorization)
	return ok
}

// explainCredential returns the 401 problem for an Authorization header that has neither a valid API key nor a JWT.
func explainCredential(authorization string) error {
	scheme, credential, _ := strings.Cut(authorization, " ")
	switch {
	case !strings.EqualFold(scheme, "Bearer") || credential == "" || strings.Contains(credential, keyPrefix):
		return errUnauthorized
	case strings.Count(credential, ".") == 4:
		return errEncryptedToken
	}
	return errOpaqueToken
}

// credentials returns the Authorization headers that are meant for cartd. It skips other schemes, because a browser may
// also send the password for a staging proxy. An API key is kept under any scheme, so that the wrong scheme results in
// a 401.
func credentials(h http.Header) []string {
	foreign := func(value string) bool {
		scheme, rest, _ := strings.Cut(value, " ")
		known := strings.EqualFold(scheme, "Bearer") || strings.EqualFold(scheme, shopperScheme)
		return !known && !strings.HasPrefix(scheme, keyPrefix) && !strings.HasPrefix(rest, keyPrefix)
	}
	values := h["Authorization"]
	if slices.ContainsFunc(values, foreign) {
		return slices.DeleteFunc(slices.Clone(values), foreign)
	}
	return values
}

// callerOf returns the caller of the request that w responds to. The result is valid until the handler returns. The
// caller is stored in the exchange because a context value would cost allocations.
func callerOf(w http.ResponseWriter) *caller { return &exchangeOf(w).caller }

// exchangeOf returns the exchange that w wraps, or an empty one.
func exchangeOf(w http.ResponseWriter) *exchange {
	for {
		switch x := w.(type) {
		case *exchange:
			return x
		case interface{ Unwrap() http.ResponseWriter }:
			w = x.Unwrap()
		default:
			return new(exchange)
		}
	}
}

// hasKey reports whether the caller has a valid API key, under either scheme.
func (c *caller) hasKey() bool { return c.scopes|c.agent != 0 }

// isBackEnd reports whether the caller has a valid API key and uses that key's own rights.
func (c *caller) isBackEnd() bool { return c.scopes != 0 }

// hasScope reports whether the caller has at least one of the given scopes. Dev mode grants all scopes.
func (c *caller) hasScope(scopes Scopes) bool { return c.dev || c.scopes&scopes != 0 }

// trusted reports whether the caller acts for the shop. On the routes that its scopes permit, a trusted caller may
// access any cart unless it names a customer.
func (c *caller) trusted() bool { return c.isBackEnd() || c.dev }

// revoked reports whether the caller's API key or JWT has become invalid since the request began.
func (c *caller) revoked() bool {
	if c.jwt != "" {
		_, _, err := c.auth.verify(context.Background(), c.jwt)
		return err != nil
	}
	if c.actsForShopper() {
		return c.auth.keys().scopesOf(c.key)&Storefront == 0
	}
	return c.isBackEnd() && c.auth.keys().scopesOf(c.key) == 0
}

// limited reports whether client limits apply to r. They apply to customers too, because anyone can register an
// account. They do not apply if a server creates a cart for a shopper, who has no identity yet: the server's address
// would make all shoppers share one limit. The same goes for a known platform of shopping agents.
func (c *caller) limited(r *http.Request) bool {
	if c.platform {
		return c.agentCart != ""
	}
	return !c.isBackEnd() && (!c.actsForShopper() || namesShopper(r))
}

func (c *caller) canSetPrices() pricingAllowed { return pricingAllowed(c.hasScope(Storefront)) }

// access returns the caller's credentials in the form that package cart checks.
func (c *caller) access() cart.Access {
	a := cart.Access{Trusted: c.trusted(), Customer: c.customer, Expires: c.jwtExpiry}
	needsToken := c.customer != "" || !c.isBackEnd() // an API key without a customer needs none
	if c.hasToken && needsToken {
		a.Token = &c.token
	}
	return a
}

// shopperScheme is the authentication scheme of a server that acts for a shopper. It is a scheme because a
// separate header could be lost on the way, and the request would then get the key's own rights.
const shopperScheme = "Shopper"

// actsForShopper reports whether the caller sent a storefront key under the Shopper scheme.
func (c *caller) actsForShopper() bool { return c.agent&Storefront != 0 }

// usesShopperScheme reports whether r has an Authorization header with the Shopper scheme. It does not verify the key.
func usesShopperScheme(r *http.Request) bool {
	return slices.ContainsFunc(r.Header["Authorization"], func(value string) bool {
		scheme, _, _ := strings.Cut(value, " ")
		return strings.EqualFold(scheme, shopperScheme)
	})
}

// namesShopper reports whether r has a Cart-Customer or Cart-Token header. It verifies neither.
func namesShopper(r *http.Request) bool {
	return r.Header["Cart-Customer"] != nil || r.Header.Get("Cart-Token") != ""
}

// checkAgent returns a 403 problem if the caller uses the Shopper scheme but may not use it for r.
func (c *caller) checkAgent(r *http.Request) error {
	switch {
	case c.agent == 0:
	case !c.actsForShopper():
		return &problem{
			kind:   forbidden,
			detail: "the Shopper scheme requires an API key with the storefront scope, but this key's scope is " + c.agent.String(),
		}
	case !namesShopper(r) && endpointOf(r).stores != newCart:
		return &problem{kind: notAllowed, detail: "without Cart-Token or Cart-Customer, a Shopper request can only create a cart"}
	}
	return nil
}

var shopperSeed = maphash.MakeSeed()

// shopperAddr returns the key by which a Shopper request or an agent's request is limited. It is a hash of the customer or
// the token, placed in 100::/64, which no client can have. [RFC 6666] Shoppers thus share the bounded tables of addresses.
//
// A guest is identified by the token, not by the cart's ID, so that knowing the ID is not enough to exhaust the limit.
func (c *caller) shopperAddr(r *http.Request) netip.Addr {
	shopper := [2]string{r.Header.Get("Cart-Customer")}
	if shopper[0] == "" {
		shopper[1] = cmp.Or(c.agentCart, r.Header.Get("Cart-Token"))
	}
	addr := [16]byte{0: 1}
	binary.BigEndian.PutUint64(addr[8:], maphash.Comparable(shopperSeed, shopper))
	return netip.AddrFrom16(addr)
}

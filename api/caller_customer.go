package api

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"cartd/cart/rules"
)

// Verifier checks a customer's JWT, and returns whose it is and until when it is good. It is called for each request, and for each event of a
// stream. Its error is shown to the client, unless it is [ErrNoKeys].
type Verifier = func(ctx context.Context, jwt string) (customer string, until time.Time, err error)

// ErrNoKeys is the error of a [Verifier] that could not read any keys, so that a token is neither good nor bad.
var ErrNoKeys = errors.New("api: cannot load the JWT verification keys")

// maxJWT bounds a customer's token, in bytes.
const maxJWT = 8 << 10

// bearerJWT returns what an Authorization header has in the form of a JWT.
func bearerJWT(authorization string) (jwt string, ok bool) {
	scheme, jwt, _ := strings.Cut(authorization, " ")
	return strings.TrimLeft(jwt, " "), strings.EqualFold(scheme, "Bearer") && strings.Count(jwt, ".") == 2
}

// namesCustomer reports whether a request claims to be a customer's.
func namesCustomer(r *http.Request) bool {
	return len(r.Header["Cart-Customer"]) > 0 ||
		slices.ContainsFunc(r.Header["Authorization"], func(value string) bool { _, ok := bearerJWT(value); return ok })
}

// logIn works out which customer the caller is, if any. A signature is dear, so this waits until the limits have let a request in.
func (c *caller) resolveCustomer(r *http.Request) error {
	if c.jwt != "" {
		if err := c.checkJWT(r.Context()); err != nil {
			return err
		}
	}
	named, ok, err := singleHeader(r, "Cart-Customer")
	switch {
	case !ok:
		return err
	case !c.hasScope(Storefront):
		return &problem{kind: notAllowed, detail: "Cart-Customer requires an API key with the storefront scope"}
	}
	if err := rules.CheckCustomer(named); err != nil { // an empty one must not leave the key with all carts
		return &problem{kind: malformedRequest, detail: "invalid Cart-Customer header: " + problemOf(err).detail}
	}
	c.customer = named
	return nil
}

func (c *caller) checkJWT(ctx context.Context) error {
	switch {
	case c.auth.verify == nil:
		return invalidJWT("this node is not configured to verify JWTs; start it with --jwks or --jwt-secret-file")
	case len(c.jwt) > maxJWT:
		return invalidJWT("the token is malformed: it is longer than 8 KiB")
	}
	customer, until, err := c.auth.verify(ctx, c.jwt)
	switch {
	case errors.Is(err, ErrNoKeys):
		return &problem{kind: kindOf[rules.CustomersUnavailable], detail: "this node could not load the keys for verifying JWTs; retry later"}
	case err != nil:
		return invalidJWT(strings.ToValidUTF8(err.Error(), ""))
	}
	if err := rules.CheckCustomer(customer); err != nil {
		return invalidJWT("the token's subject (sub) is invalid: " + problemOf(err).detail)
	}
	c.customer, c.jwtExpiry = customer, until
	return nil
}

func invalidJWT(why string) error {
	return &problem{kind: badJWT, detail: why, header: invalidTokenChallenge}
}

package api

import (
	"errors"
	"net/http"
	"strings"
	"time"
)

// WWW-Authenticate challenges for 401 responses. [RFC 6750, 3]
var (
	bearerChallenge       = http.Header{"Www-Authenticate": {"Bearer"}}
	invalidTokenChallenge = http.Header{"Www-Authenticate": {`Bearer error="invalid_token"`}}
)

var errUnauthorized = &problem{
	kind:   unauthorized,
	detail: "the API key is unknown or the credential is malformed; send one API key or JWT as a Bearer token",
	header: invalidTokenChallenge,
}

// warnEvery limits the warnings about a misconfigured client, which each of its requests would otherwise cause.
const warnEvery = time.Minute

// authorize returns middleware that rejects a request whose credentials are invalid or insufficient for its route. Invalid
// credentials are not treated as anonymous, because that would hide a misconfiguration. Access to an individual cart is
// checked later, by package cart.
func (s *Server) authorize() middleware {
	return func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if err := callerOf(w).authorize(r); err != nil {
				s.fail(w, r, err)
				return
			}
			next.ServeHTTP(w, r)
		})
	}
}

// authorize determines the caller's customer, and returns a problem if the caller may not send r.
func (c *caller) authorize(r *http.Request) error {
	if c.authErr != nil {
		return c.authErr
	}
	if err := c.checkMistakenCustomer(r); err != nil {
		return err
	}
	if err := c.checkAgent(r); err != nil {
		return err
	}
	if err := c.resolveCustomer(r); err != nil {
		return err
	}
	return c.checkRoute(r)
}

// audience is the class of callers that may use a route.
type audience uint8

const (
	nobody         audience = iota // a row that names no audience
	unchecked                      // anyone, without authentication or limits
	everyone                       // anyone, within the usual limits
	cartHolders                    // callers with access to the cart
	holdersOrAdmin                 // the same, or an admin key
	holdersOrStaff                 // the same, or an admin or support key
	guests                         // any caller except a customer
	customers                      // logged-in customers
	storefront                     // the shop's back end
	staff                          // an admin or support key
	backOffice                     // an admin key
	backEnds                       // a storefront or admin key that is sent as a Bearer token
	anyKey                         // any API key that is sent as a Bearer token
)

// scopes returns the scopes that permit a's routes. An API key needs any one of them.
func (a audience) scopes() Scopes {
	switch a {
	case backOffice:
		return Admin
	case staff:
		return Admin | Support
	case holdersOrAdmin, backEnds:
		return Admin | Storefront
	case holdersOrStaff, anyKey, everyone:
		return Admin | Storefront | Support
	}
	return Storefront
}

func (a audience) staffOnly() bool { return a == staff || a == backOffice }

// requiredKey describes the API keys that permit a's routes.
func (a audience) requiredKey() string {
	return "an API key with the " + strings.ReplaceAll(a.scopes().String(), ",", " or ") + " scope"
}

// checkRoute returns a 401 or 403 problem if the caller may not use r's route, and nil otherwise.
func (c *caller) checkRoute(r *http.Request) error {
	to := endpointOf(r).audience
	loggedIn := c.customer != ""
	switch {
	case to == nobody:
		return errors.New("api: the route has no audience")
	case c.isBackEnd() && !c.hasScope(to.scopes()):
		return &problem{kind: forbidden, detail: "the API key's scope (" + c.scopes.String() + ") does not permit this request"}
	case to == guests && loggedIn:
		return &problem{kind: notAllowed, detail: "customers cannot create carts; get the customer's cart from " + myCartRoute}
	case to == customers && !loggedIn && c.isBackEnd():
		return &problem{kind: notAllowed, detail: "this endpoint requires a customer; send the customer ID in Cart-Customer"}
	case to == customers && !loggedIn && c.actsForShopper():
		return &problem{
			kind:   noCredentials,
			detail: "this endpoint requires a customer; send the customer ID in Cart-Customer",
			header: bearerChallenge,
		}
	case to == customers && !loggedIn:
		return &problem{
			kind:   noCredentials,
			detail: "this endpoint requires a customer; send the customer's JWT as a Bearer token",
			header: bearerChallenge,
		}
	case to == storefront && !c.hasScope(Storefront):
		return &problem{kind: notAllowed, detail: "this endpoint requires an API key with the storefront scope, sent as a Bearer token"}
	case to == backEnds && !c.hasScope(to.scopes()), to == anyKey && !c.hasScope(to.scopes()):
		return &problem{kind: notAllowed, detail: "this endpoint requires an API key, sent as a Bearer token"}
	case to.staffOnly() && loggedIn:
		return &problem{kind: notAllowed, detail: "customers cannot use back office endpoints; send " + to.requiredKey()}
	case to.staffOnly() && !c.hasScope(to.scopes()):
		return &problem{
			kind:   noCredentials,
			detail: "this endpoint requires " + to.requiredKey() + "; send it as a Bearer token",
			header: bearerChallenge,
		}
	}
	return nil
}

package api

import "net/http"

// What a 401 asks for. [RFC 6750, 3]
var (
	bearerChallenge       = http.Header{"Www-Authenticate": {"Bearer"}}
	invalidTokenChallenge = http.Header{"Www-Authenticate": {`Bearer error="invalid_token"`}}
)

var errUnauthorized = &problem{
	kind:   unauthorized,
	detail: "the API key is unknown or the credential is malformed; send one API key or JWT as a Bearer token",
	header: invalidTokenChallenge,
}

// authorize refuses a request with credentials that are not good, or not for its route. To take it for an anonymous one would
// hide that something is set up wrongly. Whose a cart is, package cart decides.
func (s *Server) authorize(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c := callerOf(w)
		err := c.authErr
		if err == nil {
			err = c.resolveCustomer(r)
		}
		if err == nil {
			err = c.checkRoute(r)
		}
		if err != nil {
			s.fail(w, r, err)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// audience is whom a route is for.
type audience uint8

const (
	cartHolders    audience = iota // who has the cart
	holdersOrAdmin                 // they, and the back office
	guests                         // who is no customer
	customers                      // who is one
	storefront                     // the back end of the shop
	backOffice
)

func audienceOf(r *http.Request) audience {
	if createsCart(r) {
		return guests
	}
	switch r.Pattern {
	case cartsRoute, explanationRoute, customerRoute, checkoutsRoute:
		return backOffice
	case myCartRoute, mergeRoute:
		return customers
	case completeRoute:
		return storefront
	}
	if isRead(r) || r.Pattern == cartRoute+ticketsPath || r.Pattern == cartRoute && r.Method == http.MethodDelete {
		return holdersOrAdmin
	}
	return cartHolders
}

// scopes returns those of which an API key needs one.
func (a audience) scopes() Scopes {
	switch a {
	case backOffice:
		return Admin
	case holdersOrAdmin:
		return Admin | Storefront
	}
	return Storefront
}

// may returns why the route of a request is not for the caller, or nil.
func (c *caller) checkRoute(r *http.Request) error {
	switch to, loggedIn := audienceOf(r), c.customer != ""; {
	case c.isBackEnd() && !c.hasScope(to.scopes()):
		return &problem{kind: forbidden, detail: "the API key's scope (" + c.scopes.String() + ") does not permit this request"}
	case to == guests && loggedIn:
		return &problem{kind: notAllowed, detail: "customers cannot create carts; get the customer's cart from " + myCartRoute}
	case to == customers && !loggedIn && c.isBackEnd():
		return &problem{kind: notAllowed, detail: "this endpoint requires a customer; send the customer ID in Cart-Customer"}
	case to == customers && !loggedIn:
		return &problem{kind: noCredentials, detail: "this endpoint requires a customer; send the customer's JWT as a Bearer token", header: bearerChallenge}
	case to == storefront && !c.hasScope(Storefront):
		return &problem{kind: notAllowed, detail: "this endpoint requires an API key with the storefront scope"}
	case to == backOffice && loggedIn:
		return &problem{kind: notAllowed, detail: "customers cannot use back office endpoints; send an API key with the admin scope"}
	case to == backOffice && !c.hasScope(Admin):
		return &problem{kind: noCredentials, detail: "this endpoint requires an API key with the admin scope; send it as a Bearer token", header: bearerChallenge}
	}
	return nil
}

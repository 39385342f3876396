package api

import "net/http"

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

// authorize is middleware that rejects a request whose credentials are invalid or insufficient for its route. Invalid
// credentials are not treated as anonymous, because that would hide a misconfiguration. Access to an individual cart is
// checked later, by package cart.
func (s *Server) authorize(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c := callerOf(w)
		err := c.authErr
		if err == nil {
			err = c.checkAgent(r)
		}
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

// audience is the class of callers that may use a route.
type audience uint8

const (
	cartHolders    audience = iota // callers with access to the cart
	holdersOrAdmin                 // the same, or an admin key
	guests                         // any caller except a customer
	customers                      // logged-in customers
	storefront                     // the shop's back end
	backOffice
	backEnds // any API key that is sent as a Bearer token
)

func audienceOf(r *http.Request) audience {
	if createsCart(r) {
		return guests
	}
	switch r.Pattern {
	case cartsRoute, explanationRoute, customerRoute, checkoutsRoute, eraseRoute:
		return backOffice
	case myCartRoute, mergeRoute:
		return customers
	case completeRoute, tokensRoute, paymentsRoute, paymentRoute, failRoute, linkRoute:
		return storefront
	case holdsRoute:
		return backEnds
	}
	deletesCart := r.Pattern == cartRoute && r.Method == http.MethodDelete
	if isRead(r) || r.Pattern == cartRoute+ticketsPath || deletesCart {
		return holdersOrAdmin
	}
	return cartHolders
}

// scopes returns the scopes that permit a's routes. An API key needs any one of them.
func (a audience) scopes() Scopes {
	switch a {
	case backOffice:
		return Admin
	case holdersOrAdmin, backEnds:
		return Admin | Storefront
	}
	return Storefront
}

// checkRoute returns a 401 or 403 problem if the caller may not use r's route, and nil otherwise.
func (c *caller) checkRoute(r *http.Request) error {
	switch to, loggedIn := audienceOf(r), c.customer != ""; {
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
	case to == backEnds && !c.hasScope(to.scopes()):
		return &problem{kind: notAllowed, detail: "this endpoint requires an API key, sent as a Bearer token"}
	case to == backOffice && loggedIn:
		return &problem{kind: notAllowed, detail: "customers cannot use back office endpoints; send an API key with the admin scope"}
	case to == backOffice && !c.hasScope(Admin):
		return &problem{
			kind:   noCredentials,
			detail: "this endpoint requires an API key with the admin scope; send it as a Bearer token",
			header: bearerChallenge,
		}
	}
	return nil
}

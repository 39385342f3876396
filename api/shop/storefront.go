package shop

import (
	"errors"
	"fmt"
	"net/http"
	"regexp"

	"cartd/api/client"
)

// A Storefront connects the visitors of a server-rendered shop to their carts. It is safe for concurrent use. Set its fields
// before serving requests.
type Storefront struct {
	// Cookie has the attributes of the storefront's cookies, and the start of their names. Only Name, Path, Domain, Secure and
	// SameSite are used; the cookies are always HttpOnly. The default is the name "cart", the path "/", Secure and SameSite=Lax.
	// If the attributes allow it, the names get the prefix __Host-, so that no subdomain can plant a cart.
	//
	// Clear Secure only to develop without HTTPS.
	Cookie http.Cookie
	// CrossOrigin decides which requests may change a cart or pay. By default, only those from the shop's own origin may.
	CrossOrigin *http.CrossOriginProtection

	backEnd  *client.BackEnd
	currency string
}

var currencyCode = regexp.MustCompile(`^[A-Z]{3}$`)

// NewStorefront returns a storefront for carts in a currency, such as "EUR". backEnd's key needs the scope storefront.
//
// A shop with several currencies has a storefront for each. With the same cookie name, they keep separate carts, but share
// checkouts and the logout.
func NewStorefront(backEnd *client.BackEnd, currency string) (*Storefront, error) {
	if !currencyCode.MatchString(currency) {
		return nil, fmt.Errorf("shop: %q is not a currency; use an ISO 4217 code, such as EUR", currency)
	}
	return &Storefront{
		Cookie:      http.Cookie{Name: "cart", Path: "/", Secure: true, SameSite: http.SameSiteLaxMode},
		CrossOrigin: http.NewCrossOriginProtection(),
		backEnd:     backEnd,
		currency:    currency,
	}, nil
}

// Shopper returns the shopper who sent r. customerID is the ID of the logged-in customer, or "" for a guest. Take it from your own
// session, never from a form.
//
// Shopper sends no request. It marks the response as private, so that no cache shows one shopper's page to another.
func (f *Storefront) Shopper(w http.ResponseWriter, r *http.Request, customerID string) *Shopper {
	w.Header().Set("Cache-Control", "private, no-store")
	return &Shopper{store: f, request: r, customer: customerID, cookies: newCookies(w, r, f.Cookie, f.currency)}
}

// Rejection returns the problem in err if cartd rejected the shopper's request, for example because a product is sold out. Show its
// Detail, or your own text for its Type, above the current cart.
//
// For any other error, Rejection returns nil. Then cartd is unavailable or the shop is misconfigured, so log the error and ask the
// shopper to try again. A write may have been applied, but sending the same form again is safe.
func Rejection(err error) *client.Problem {
	p, ok := errors.AsType[*client.Problem](err)
	if !ok {
		return nil
	}
	isTemporary := p.Status >= http.StatusInternalServerError || p.Status == http.StatusTooManyRequests
	if isTemporary || p.Status == http.StatusUnauthorized {
		return nil
	}
	return p
}

// reject returns an error for a request that the storefront rejects without calling cartd.
func reject(problemType string, status int, detail string) *client.Problem {
	return &client.Problem{Type: problemType, Status: status, Title: http.StatusText(status), Detail: detail}
}

// isGone reports whether err means that a cart or checkout does not exist for this shopper.
func isGone(err error) bool {
	switch client.ProblemTypeOf(err) {
	case client.ProblemCartNotFound, client.ProblemCartExpired, client.ProblemCartMerged, client.ProblemCustomerErased,
		client.ProblemCheckoutNotFound:
		return true
	}
	return false
}

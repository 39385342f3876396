package client

import (
	"context"
	"fmt"
	"net/http"
	"strings"
)

// Merge merges the guest's cart that s is about into that of its customer, who is named by JWT or Customer. From then on s is about
// her cart. carts is the client that sends through s.
func (s *Session) Merge(ctx context.Context, carts ClientWithResponsesInterface, guest CartID) (*MergedCart, error) {
	body := CartMerge{CartID: guest, Token: s.Token}
	if s.Context != "" {
		body.CartContext = new(s.Context)
	}
	response, err := carts.MergeCartWithResponse(ctx, nil, body)
	if err != nil {
		return nil, err
	}
	if response.JSON200 == nil {
		return nil, fmt.Errorf("%s: response does not contain the merged cart", response.Status())
	}
	return response.JSON200, nil
}

// introduce tells who the customer is, if there is one.
func (s *Session) setCustomerHeaders(h http.Header) {
	if s.JWT != "" {
		setDefault(h, "Authorization", "Bearer "+s.JWT)
	}
	setDefault(h, "Cart-Customer", s.Customer)
}

// looksAhead reports whether a request reads the customer's cart while s is still about a guest's.
func (s *Session) previewsCustomerCart(r *http.Request) bool {
	return s.Token != "" && strings.HasSuffix(r.URL.Path, "/v1/me/cart")
}

// merges reports whether a request is a merge, or a dry run of one.
func merges(r *http.Request) bool { return strings.HasSuffix(r.URL.Path, "/v1/me/cart/merge") }

package client

import (
	"context"
	"net/http"
)

// CreateCart creates a guest's cart. Only this response has the cart's token.
func (b *BackEnd) CreateCart(ctx context.Context, body CartCreate, editors ...RequestEditorFn) (*CreatedCart, error) {
	return fetch[CreatedCart](ctx, b, call{http.MethodPost, "/v1/carts", nil, body, editors})
}

// GetCart returns a cart.
func (b *BackEnd) GetCart(ctx context.Context, id CartID, editors ...RequestEditorFn) (*Cart, error) {
	return fetch[Cart](ctx, b, call{http.MethodGet, "/v1/carts/{cart_id}", []string{id}, nil, editors})
}

// UpdateCart changes a cart's note, email, addresses, shipping option or metadata.
func (b *BackEnd) UpdateCart(ctx context.Context, id CartID, body CartPatch, editors ...RequestEditorFn) (*Cart, error) {
	return fetch[Cart](ctx, b, call{http.MethodPatch, "/v1/carts/{cart_id}", []string{id}, body, editors})
}

// EraseCart erases a guest's cart, or empties a customer's.
func (b *BackEnd) EraseCart(ctx context.Context, id CartID, editors ...RequestEditorFn) error {
	return perform(ctx, b, call{http.MethodDelete, "/v1/carts/{cart_id}", []string{id}, nil, editors})
}

// AddLineItem adds units of a product.
func (b *BackEnd) AddLineItem(ctx context.Context, id CartID, body LineItemAdd, editors ...RequestEditorFn) (*Cart, error) {
	return fetch[Cart](ctx, b, call{http.MethodPost, "/v1/carts/{cart_id}/line-items", []string{id}, body, editors})
}

// UpdateLineItem changes a line's quantity, metadata or price.
func (b *BackEnd) UpdateLineItem(ctx context.Context, id CartID, line LineItemID, body LineItemPatch, editors ...RequestEditorFn) (*Cart, error) {
	return fetch[Cart](ctx, b, call{http.MethodPatch, "/v1/carts/{cart_id}/line-items/{line_item_id}", []string{id, line}, body, editors})
}

// RemoveLineItem removes a line.
func (b *BackEnd) RemoveLineItem(ctx context.Context, id CartID, line LineItemID, editors ...RequestEditorFn) (*Cart, error) {
	return fetch[Cart](ctx, b, call{http.MethodDelete, "/v1/carts/{cart_id}/line-items/{line_item_id}", []string{id, line}, nil, editors})
}

// ClearLineItems removes all lines.
func (b *BackEnd) ClearLineItems(ctx context.Context, id CartID, editors ...RequestEditorFn) (*Cart, error) {
	return fetch[Cart](ctx, b, call{http.MethodDelete, "/v1/carts/{cart_id}/line-items", []string{id}, nil, editors})
}

// ApplyOperations applies up to 100 operations in order. If one is rejected, none is applied, and [Problem.Errors] points to it.
func (b *BackEnd) ApplyOperations(ctx context.Context, id CartID, body OperationBatch, editors ...RequestEditorFn) (*OperationResults, error) {
	return fetch[OperationResults](ctx, b, call{http.MethodPost, "/v1/carts/{cart_id}/operations", []string{id}, body, editors})
}

// PutDiscountCode adds a discount code. The shop's quote endpoint determines the discount.
func (b *BackEnd) PutDiscountCode(ctx context.Context, id CartID, code DiscountCode, editors ...RequestEditorFn) (*Cart, error) {
	return fetch[Cart](ctx, b, call{http.MethodPut, "/v1/carts/{cart_id}/discount-codes/{code}", []string{id, code}, nil, editors})
}

// RemoveDiscountCode removes a discount code.
func (b *BackEnd) RemoveDiscountCode(ctx context.Context, id CartID, code DiscountCode, editors ...RequestEditorFn) (*Cart, error) {
	return fetch[Cart](ctx, b, call{http.MethodDelete, "/v1/carts/{cart_id}/discount-codes/{code}", []string{id, code}, nil, editors})
}

// QuoteCart returns a cart with current prices and its total. To quote only some lines, pass [SelectLines].
func (b *BackEnd) QuoteCart(ctx context.Context, id CartID, editors ...RequestEditorFn) (*QuotedCart, error) {
	return fetch[QuotedCart](ctx, b, call{http.MethodPost, "/v1/carts/{cart_id}/quote", []string{id}, nil, editors})
}

// GetMyCart returns a customer's cart. Call it on the result of [BackEnd.ForCustomer].
func (b *BackEnd) GetMyCart(ctx context.Context, currency string, editors ...RequestEditorFn) (*Cart, error) {
	return fetch[Cart](ctx, b, call{http.MethodGet, "/v1/me/cart" + query(map[string]any{"currency": currency}), nil, nil, editors})
}

// MergeCart merges a guest's cart into a customer's. Call it on the result of [BackEnd.ForCustomer]. It is safe to repeat.
func (b *BackEnd) MergeCart(ctx context.Context, body CartMerge, editors ...RequestEditorFn) (*MergedCart, error) {
	return fetch[MergedCart](ctx, b, call{http.MethodPost, "/v1/me/cart/merge", nil, body, editors})
}

// MergeCustomer merges another customer's carts into those of the customer id. It misses carts that only an unreachable region has, so
// pass [ReportTo], and repeat the call while that names a region.
func (b *BackEnd) MergeCustomer(ctx context.Context, id CustomerID, body CustomerMerge, editors ...RequestEditorFn) (*MergedCartList, error) {
	return fetch[MergedCartList](ctx, b, call{http.MethodPost, "/v1/customers/{customer_id}/merge", []string{id}, body, editors})
}

// CreateToken issues another token for a guest's cart, for example for a reminder link.
func (b *BackEnd) CreateToken(ctx context.Context, id CartID, editors ...RequestEditorFn) (*IssuedToken, error) {
	return fetch[IssuedToken](ctx, b, call{http.MethodPost, "/v1/carts/{cart_id}/tokens", []string{id}, nil, editors})
}

// RestoreCart copies the lines of a reminder link's cart into the shopper's cart id. It is safe to repeat.
func (b *BackEnd) RestoreCart(ctx context.Context, id CartID, body CartRestore, editors ...RequestEditorFn) (*RestoredCart, error) {
	return fetch[RestoredCart](ctx, b, call{http.MethodPost, "/v1/carts/{cart_id}/restore", []string{id}, body, editors})
}

// CreateTicket issues a ticket with which a browser can open a cart's event stream.
func (b *BackEnd) CreateTicket(ctx context.Context, id CartID, editors ...RequestEditorFn) (*Ticket, error) {
	return fetch[Ticket](ctx, b, call{http.MethodPost, "/v1/carts/{cart_id}/events/tickets", []string{id}, nil, editors})
}

// HandOffCart reads or claims the cart of a shopping agent's link.
func (b *BackEnd) HandOffCart(ctx context.Context, id CartID, body HandoffRequest, editors ...RequestEditorFn) (*Handoff, error) {
	return fetch[Handoff](ctx, b, call{http.MethodPost, "/v1/carts/{cart_id}/handoff", []string{id}, body, editors})
}

// GetAvailability reports which products can be bought, for use on a product page.
func (b *BackEnd) GetAvailability(ctx context.Context, currency string, skus []string, editors ...RequestEditorFn) (*AvailabilityList, error) {
	return fetch[AvailabilityList](ctx, b, call{http.MethodGet, "/v1/availability" + query(map[string]any{"currency": currency, "sku": skus}), nil, nil, editors})
}

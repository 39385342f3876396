package client

import (
	"context"
	"net/http"
)

// ListCarts returns a page of carts. A page can be short, so continue until NextCursor is nil. To learn of regions whose carts may
// be missing, pass [ReportTo].
func (b *BackEnd) ListCarts(ctx context.Context, params *ListCartsParams, editors ...RequestEditorFn) (*CartList, error) {
	r, err := NewListCartsRequest("/", params)
	if err != nil {
		return nil, err
	}
	return fetch[CartList](ctx, b, call{http.MethodGet, r.URL.RequestURI(), nil, nil, editors})
}

// ListChanges returns the next page of the feed of changed carts, with up to 200 carts. cursor is the NextCursor of the previous page, or
// empty to begin with a pass over all carts. [ChangeList] says how to apply a page. To learn of regions whose changes are
// delayed, pass [ReportTo].
//
// If the deployment has no feed, the error is [ProblemFeedUnsupported].
func (b *BackEnd) ListChanges(ctx context.Context, cursor string, editors ...RequestEditorFn) (*ChangeList, error) {
	path := "/v1/changes" + query(map[string]any{"cursor": cursor, "limit": 200})
	return fetch[ChangeList](ctx, b, call{http.MethodGet, path, nil, nil, editors})
}

// ListCheckouts returns a page of checkouts. A page can be short, so continue until NextCursor is nil.
func (b *BackEnd) ListCheckouts(ctx context.Context, params *ListCheckoutsParams, editors ...RequestEditorFn) (*CheckoutList, error) {
	r, err := NewListCheckoutsRequest("/", params)
	if err != nil {
		return nil, err
	}
	return fetch[CheckoutList](ctx, b, call{http.MethodGet, r.URL.RequestURI(), nil, nil, editors})
}

// ListSalesLimits returns a page of the limited products. Set its filters and cursor with [Query].
func (b *BackEnd) ListSalesLimits(ctx context.Context, editors ...RequestEditorFn) (*SalesLimitList, error) {
	return fetch[SalesLimitList](ctx, b, call{http.MethodGet, "/v1/sales-limits", nil, nil, editors})
}

// ListTasks returns a page of the undelivered orders and open refunds. Set its filters and cursor with [Query].
func (b *BackEnd) ListTasks(ctx context.Context, editors ...RequestEditorFn) (*TaskList, error) {
	return fetch[TaskList](ctx, b, call{http.MethodGet, "/v1/tasks", nil, nil, editors})
}

// ExplainCart returns the writes that produced each quantity in a cart.
func (b *BackEnd) ExplainCart(ctx context.Context, id CartID, editors ...RequestEditorFn) (*Explanation, error) {
	return fetch[Explanation](ctx, b, call{http.MethodGet, "/v1/carts/{cart_id}/explanation", []string{id}, nil, editors})
}

// GetCartObstacles returns the reasons why a cart cannot be ordered.
func (b *BackEnd) GetCartObstacles(ctx context.Context, id CartID, editors ...RequestEditorFn) (*Obstacles, error) {
	return fetch[Obstacles](ctx, b, call{http.MethodGet, "/v1/carts/{cart_id}/obstacles", []string{id}, nil, editors})
}

// ExportCustomer returns a customer's personal data.
func (b *BackEnd) ExportCustomer(ctx context.Context, id CustomerID, editors ...RequestEditorFn) (*CustomerExport, error) {
	return fetch[CustomerExport](ctx, b, call{http.MethodGet, "/v1/customers/{customer_id}", []string{id}, nil, editors})
}

// EraseCustomer erases a customer's personal data. To learn what remains, pass [ReportTo].
func (b *BackEnd) EraseCustomer(ctx context.Context, id CustomerID, editors ...RequestEditorFn) error {
	return perform(ctx, b, call{http.MethodDelete, "/v1/customers/{customer_id}", []string{id}, nil, editors})
}

// ExportGuest returns the guests' carts and checkouts that have an email address. To learn of regions whose carts may be missing,
// pass [ReportTo].
func (b *BackEnd) ExportGuest(ctx context.Context, email string, editors ...RequestEditorFn) (*GuestExport, error) {
	return fetch[GuestExport](ctx, b, call{http.MethodGet, "/v1/guests" + query(map[string]any{"email": email}), nil, nil, editors})
}

// EraseGuest erases the personal data that [BackEnd.ExportGuest] finds. To learn what remains, pass [ReportTo].
//
// If a region was not searched, EraseGuest erases the rest, and returns [ProblemErasureIncomplete]. Repeat the call later.
func (b *BackEnd) EraseGuest(ctx context.Context, email string, editors ...RequestEditorFn) error {
	header, _, err := b.send(ctx, call{http.MethodDelete, "/v1/guests" + query(map[string]any{"email": email}), nil, nil, editors})

	if regions := header.Get(unsearchedHeader); err == nil && regions != "" { // a node of 0.12.0 responds with 204
		return localProblem(ProblemErasureIncomplete, http.StatusConflict,
			"These regions were not searched, so repeat the erasure once they are back: "+regions+".")
	}
	return err
}

// EraseCheckout erases a checkout's personal data, and cancels it if it is unpaid.
func (b *BackEnd) EraseCheckout(ctx context.Context, id CheckoutID, editors ...RequestEditorFn) (*Checkout, error) {
	return fetch[Checkout](ctx, b, call{http.MethodPost, "/v1/checkouts/{checkout_id}/erase", []string{id}, nil, editors})
}

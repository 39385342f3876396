package replay

import (
	"context"
	"net/http"
	"net/url"

	api "cartd/api/client"
)

// cartHandle holds the id, token and context that requests for one cart need. It is not safe for concurrent use.
type cartHandle struct {
	client     *client
	targets    []string // base URLs that the cart's requests rotate among
	id         string
	token      string
	context    string // Cart-Context of the last response
	lastTarget int    // index in client.targets of the last attempt's target
}

// create creates a cart whose requests will go to the given targets. Each retry creates another cart, so an attempt
// whose response was lost may leave an abandoned one. If create fails, only lastTarget is meaningful in the returned
// handle.
func (c *client) create(ctx context.Context, targets []string) (*cartHandle, error) {
	h := &cartHandle{client: c, targets: targets}
	var created api.CreatedCart
	err := c.do(ctx, h, request{
		kind:   "create",
		method: http.MethodPost,
		path:   "/v1/carts",
		body:   api.CartCreate{Currency: currency},
		into:   &created,
	})
	if err != nil {
		return h, err
	}
	if created.ID == "" || created.Token == "" {
		return h, &rejection{kind: "create", problem: "malformed answer", detail: "response has no id or no token"}
	}
	h.id, h.token = created.ID, created.Token
	return h, nil
}

func (h *cartHandle) path() string { return "/v1/carts/" + url.PathEscape(h.id) }

// add adds units to a line.
func (h *cartHandle) add(ctx context.Context, key string, item api.LineItemAdd) error {
	return h.client.do(ctx, h, request{
		kind:   "add",
		method: http.MethodPost,
		path:   h.path() + "/line-items",
		body:   item,
		key:    key,
	})
}

// decrement subtracts units from a line. It does nothing if the line is missing.
func (h *cartHandle) decrement(ctx context.Context, key, sku string, units int) error {
	return h.client.do(ctx, h, request{
		kind:   "decrement",
		method: http.MethodPost,
		path:   h.path() + "/operations",
		body: api.OperationBatch{Operations: []api.Operation{{
			Type:     api.OperationTypeDecrement,
			SKU:      &sku,
			Quantity: &units,
		}}},
		key: key,
	})
}

// read reads the cart from the given target, with retries.
func (h *cartHandle) read(ctx context.Context, target string) (*api.Cart, error) {
	var cart api.Cart
	r := h.reading(&cart)
	r.target = target
	err := h.client.do(ctx, h, r)
	return &cart, err
}

// readOnce reads the cart from the given target in one attempt, without a Cart-Context and without updating the
// statistics. It returns nil if the attempt fails.
func (h *cartHandle) readOnce(ctx context.Context, target string) *api.Cart {
	var cart api.Cart
	a := h.client.attempt(ctx, h, h.reading(&cart), target, "", nil)
	if !a.settled() || a.rejected != nil {
		return nil
	}
	return &cart
}

func (h *cartHandle) reading(into *api.Cart) request {
	return request{kind: "read", method: http.MethodGet, path: h.path(), into: into}
}

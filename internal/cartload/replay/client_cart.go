package replay

import (
	"context"
	"net/http"
	"net/url"

	"cartd/api"
)

// cartHandle is a cart that was created: what is needed to send it commands. One goroutine uses it
// at a time.
type cartHandle struct {
	client     *client
	targets    []string // that its requests hop between
	id         string
	token      string
	context    string // the last Cart-Context
	lastTarget int    // the target of the last attempt, among those of the client
}

// create creates a cart at one of the targets, to which its requests will go, too. A retry makes another
// one, so an attempt that may have made one and whose answer never came leaves an abandoned cart. With an error
// the handle only tells who was asked.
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

// add adds to a line.
func (h *cartHandle) add(ctx context.Context, key string, item api.LineItemAdd) error {
	return h.client.do(ctx, h, request{
		kind:   "add",
		method: http.MethodPost,
		path:   h.path() + "/line-items",
		body:   item,
		key:    key,
	})
}

// decrement takes units off a line, and nothing off one that is not there.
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

// read reads the cart from one target.
func (h *cartHandle) read(ctx context.Context, target string) (*api.Cart, error) {
	var cart api.Cart
	r := h.reading(&cart)
	r.target = target
	err := h.client.do(ctx, h, r)
	return &cart, err
}

// glance reads the cart from one target, once and without Cart-Context, and counts nothing. It returns nil
// where the answer is no cart.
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

package demo

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"sync/atomic"

	"cartd/cart/checkout/webhook"
	"cartd/cart/hold"
	"cartd/internal/base/retry"
	"cartd/internal/node"
	"cartd/internal/sampleshop"
)

// ShopState describes the sample shop's back end.
type ShopState struct {
	Sale  bool  `json:"sale"`
	Down  bool  `json:"down"`
	Limit int64 `json:"limit"` // the sales limit of the limited product
}

// backEnd is the sample shop, which all nodes ask for prices and totals. A region that is cut off still reaches it, as
// it would reach its own instance of a real shop's back end.
type backEnd struct {
	*sampleshop.Shop
	secrets webhook.Secrets
	changes sync.Mutex // held during a change
	state   atomic.Pointer[ShopState]
}

func startBackEnd() (*backEnd, error) {
	shop, err := sampleshop.Start()
	if err != nil {
		return nil, err
	}
	secrets, err := webhook.ParseSecrets(shop.Secret())
	if err != nil {
		return nil, errors.Join(err, shop.Close())
	}
	b := &backEnd{Shop: shop, secrets: secrets}
	b.state.Store(&ShopState{Sale: true, Limit: sampleshop.InitialLimit})
	return b, nil
}

// configure points a node at the back end.
func (b *backEnd) configure(c *node.Shop) {
	c.CatalogURL, c.QuoteURL = b.CatalogURL(), b.QuoteURL()
	c.Sample = &node.SampleShop{Sells: sampleshop.Sells, Secrets: b.secrets}
}

// restockedLimit returns the sales limit that leaves exactly one unit of the limited product. It reads the ledger, which
// also has the sales of earlier runs, and payments that a closed page left pending.
func (c *Cluster) restockedLimit(ctx context.Context) (int64, error) {
	usage, err := c.ledger.HoldUsage(ctx, hold.HashOf(hold.SKUKey(sampleshop.LimitedSKU)))
	return usage.Sold + usage.Pending + 1, err
}

// patchShop starts or ends the sale, takes the back end down or brings it back, and restocks the limited product. It reports
// the change only once the nodes' cached products have expired, so that the visitor's next click shows its effect.
func (c *Cluster) patchShop(w http.ResponseWriter, r *http.Request) {
	var body struct {
		Sale    *bool `json:"sale"`
		Down    *bool `json:"down"`
		Restock bool  `json:"restock"`
	}
	if !readJSON(w, r, &body) {
		return
	}
	c.shop.changes.Lock()
	defer c.shop.changes.Unlock()
	before := *c.shop.state.Load()
	after := before
	if body.Sale != nil {
		after.Sale = *body.Sale
	}
	if body.Down != nil {
		after.Down = *body.Down
	}
	if body.Restock {
		limit, err := c.restockedLimit(r.Context())
		if err != nil {
			writeProblem(w, r, http.StatusServiceUnavailable, "checkout-unavailable", "The ledger cannot be read", err.Error())
			return
		}
		after.Limit = limit
	}
	c.shop.SetLimit(after.Limit)
	c.shop.SetSale(after.Sale)
	c.shop.SetDown(after.Down)
	if after != before {
		retry.Sleep(r.Context(), sampleshop.TTL)
	}
	c.shop.state.Store(&after)
	c.pulse.beat()
	c.writeState(w)
}

package shop

import (
	"context"
	"net/http"
)

// A CatalogRequest asks for the current prices of up to 100 items.
type CatalogRequest struct {
	// Currency is the ISO 4217 code of the cart's currency.
	Currency string `json:"currency"`
	// Items come from shoppers, and may not exist.
	Items []Item `json:"items"`
}

// An Item is a product with one choice of options.
type Item struct {
	SKU     string            `json:"sku"`
	Options map[string]string `json:"options"`
}

// A CatalogResponse lists the requested items that are for sale.
type CatalogResponse struct {
	// Items omits the items that are not for sale.
	Items []Product `json:"items"`
	// TTL is the number of seconds for which each node may cache the response. If nil, it is 60.
	TTL *int `json:"ttl,omitempty"`
}

// A Product is an item that is for sale. Only SKU and UnitPrice are required.
type Product struct {
	// SKU is the shop's own spelling. If a loose match copied the request's instead, each spelling could sell a whole SalesLimit.
	SKU string `json:"sku"`
	// Options selects the lines that the product matches. Nil matches all lines of the SKU, and an empty map only the
	// line without options. An exact match wins.
	Options   map[string]string `json:"options,omitzero"`
	UnitPrice int64             `json:"unit_price"`
	Title     string            `json:"title,omitempty"`
	ImageURL  string            `json:"image_url,omitempty"`
	// MaxQuantity limits the sum of all matching lines in a cart. Nil means no limit, and 0 means sold out.
	MaxQuantity *int64 `json:"max_quantity,omitempty"`
	// MinQuantity is the smallest quantity that can be bought. Zero means no minimum.
	MinQuantity int64 `json:"min_quantity,omitempty"`
	// QuantityStep is the size of the packs in which the product is sold. Zero means single units.
	QuantityStep int64 `json:"quantity_step,omitempty"`
	// SalesLimit is the most units of the SKU that may ever be sold, including past sales. Unlike MaxQuantity, it is exact.
	// Nil means no limit.
	SalesLimit *int64 `json:"sales_limit,omitempty"`
}

// Catalog returns the handler for --catalog-url. If lookup cannot tell whether an item is for sale, it must return an
// error, because cartd caches a missing item as not for sale.
func (e *Endpoints) Catalog(lookup func(context.Context, CatalogRequest) (CatalogResponse, error)) http.Handler {
	return e.handler("catalog", func(ctx context.Context, m message) (any, error) {
		var request CatalogRequest
		if err := m.decode("catalog.lookup", &request); err != nil {
			return nil, err
		}
		response, err := lookup(ctx, request)
		if response.Items == nil {
			response.Items = []Product{}
		}
		return response, err
	})
}

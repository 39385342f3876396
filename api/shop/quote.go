package shop

import (
	"context"
	"net/http"

	"cartd/api/client"
)

// A Purpose is the reason for a quote.
type Purpose string

// The purposes of a quote.
const (
	PurposeDisplay  Purpose = "display"  // the shopper is looking at the cart
	PurposeCheckout Purpose = "checkout" // the result will be frozen in a checkout, and charged
)

// A QuoteRequest asks for a cart's discounts, shipping, tax and fees.
type QuoteRequest struct {
	Purpose Purpose `json:"purpose"`
	// Cart has only the selected lines if the shopper buys some of them. A line that a back end priced has BackEndPrice set.
	Cart client.Cart `json:"cart"`
}

// A QuoteResponse holds what the shop adds to a cart's subtotal, and what it tells the shopper. All fields are optional.
type QuoteResponse struct {
	Adjustments     []Adjustment     `json:"adjustments"`
	ShippingOptions []ShippingOption `json:"shipping_options,omitempty"`
	Messages        []Message        `json:"messages,omitempty"`
	// PrivateMetadata is stored with a checkout, and shown only to API keys and in webhooks.
	PrivateMetadata map[string]string `json:"private_metadata,omitempty"`
	// Holds are ignored unless the purpose is [PurposeCheckout].
	Holds []Hold `json:"holds,omitempty"`
	// Prices replace the catalog's prices in the quote and the checkout. The cart keeps the catalog's.
	Prices []Price `json:"prices,omitempty"`
}

// A Price is the unit price of a line for this customer, country or quantity. It is ignored if a back end priced the line.
type Price struct {
	// LineItemID must be the ID of a line in the request's cart, and may appear only once.
	LineItemID string `json:"line_item_id"`
	UnitPrice  int64  `json:"unit_price"`
}

// A Hold is a quantity that the sale uses up, such as the only use of a code or a part of a gift card's value. A payment
// starts only if the sold and pending quantities of the key, plus this one, are within the limit.
type Hold struct {
	// Key is any text of up to 512 bytes. Shoppers never see it.
	Key      string `json:"key"`
	Quantity int64  `json:"quantity"`
	// Limit is the most that all sales with this key may ever use up, including past ones.
	Limit int64 `json:"limit"`
	// DiscountCode and LineItemID are named to the shopper if the hold does not fit. Both are optional.
	DiscountCode string `json:"discount_code,omitempty"`
	LineItemID   string `json:"line_item_id,omitempty"`
}

// An AdjustmentType classifies an adjustment.
type AdjustmentType string

// The types of adjustments.
const (
	Discount AdjustmentType = "discount"
	Shipping AdjustmentType = "shipping"
	Tax      AdjustmentType = "tax"
	Fee      AdjustmentType = "fee"
)

// An Adjustment is an amount that is added to the subtotal. If discounts make the total negative, the quote has an
// error message.
type Adjustment struct {
	Type  AdjustmentType `json:"type"`
	Label string         `json:"label"`
	// Amount is negative for a discount, unless it caps another.
	Amount int64 `json:"amount"`
	// Included marks an amount that the prices already contain, such as VAT. It is shown, but not added.
	Included     bool   `json:"included,omitempty"`
	DiscountCode string `json:"discount_code,omitempty"`
	// LineItemID, if set, must be the ID of a line in the request's cart.
	LineItemID string `json:"line_item_id,omitempty"`
	// Metadata, such as a tax rate and code, reaches the shopper, the checkout and its webhooks. It is a pointer so that
	// adjustments stay comparable.
	Metadata *map[string]string `json:"metadata,omitempty"`
}

// A ShippingOption is a way of delivery that the shopper can choose. The chosen ID becomes the cart's shipping option.
// To charge for it, return an [Adjustment] too.
type ShippingOption struct {
	ID     string `json:"id"`
	Label  string `json:"label"`
	Amount int64  `json:"amount"`
}

// A Severity says whether a message prevents a checkout.
type Severity string

// The severities of messages.
const (
	SeverityInfo    Severity = "info"
	SeverityWarning Severity = "warning"
	SeverityError   Severity = "error" // a checkout cannot open
)

// A Message tells the shopper about a problem, such as an expired discount code or a missing address.
type Message struct {
	// Code identifies the problem for programs, such as discount_code_invalid.
	Code     string   `json:"code"`
	Severity Severity `json:"severity"`
	// Detail is plain text for the shopper.
	Detail       string `json:"detail,omitempty"`
	DiscountCode string `json:"discount_code,omitempty"`
	// LineItemID, if set, must be the ID of a line in the request's cart.
	LineItemID string `json:"line_item_id,omitempty"`
}

// Quote returns the handler for --quote-url. quote should return a message with [SeverityError] while the cart lacks an
// address or shipping option that the shop needs. If it returns an error, the cart has no total and no checkout opens.
func (e *Endpoints) Quote(quote func(context.Context, QuoteRequest) (QuoteResponse, error)) http.Handler {
	return e.handler("quote", func(ctx context.Context, m message) (any, error) {
		var request QuoteRequest
		if err := m.decode("cart.quote", &request); err != nil {
			return nil, err
		}
		response, err := quote(ctx, request)
		if response.Adjustments == nil {
			response.Adjustments = []Adjustment{}
		}
		return response, err
	})
}

package quote

import (
	"context"
	"math"

	"cartd/cart/hold"
	"cartd/cart/rules"
)

// Quote holds the total of a cart, the amounts that lead to it, and anything that the shopper should know. Amounts are
// in minor units of the cart's currency. Its slices may be shared, and must not be modified.
type Quote struct {
	Adjustments     []Adjustment
	ShippingOptions []ShippingOption
	Messages        []Message
	Total           *int64 // nil if a line has no price, the shop did not respond, or discounts exceed the total

	// ID is an opaque value that covers the total, the selection, the prices, the amount of each code, the email, both
	// addresses and the shipping option. It is empty if there is no total.
	ID string

	// Holds come from the catalog and the shop. Only [Opening.Price] and [Service.Preview] set them, and shoppers must not
	// see them.
	Holds []hold.Hold
	// UnknownLimits has the SKUs that may lack a hold, because the catalog did not respond. It is set like Holds.
	UnknownLimits []string
	// Unlisted is [rules.PriceCheck.Unlisted]. It is set like Holds.
	Unlisted map[string]rules.LineID

	// Selection has those of the selected lines that are in the cart. It is nil if the quote is for the whole cart.
	Selection []rules.LineID
	// Repriced has the lines that the shop has priced, at those prices and in the cart's order.
	Repriced []rules.LineView
	// Subtotal is the sum of the quoted lines that have a price, with the prices in Repriced.
	Subtotal int64
	// QuantityRules is [rules.PriceCheck.QuantityRules] of the quoted lines. Only quotes for display have it.
	QuantityRules map[rules.LineID]rules.QuantityRule

	otherID string // see [Quote.HasID]
}

// Adjustment is a discount, shipping cost, tax or fee.
type Adjustment struct {
	Type, Label  string
	Amount       int64
	Included     bool         // the amount is already part of the prices, and does not change the total
	DiscountCode string       // optional
	Line         rules.LineID // zero if the adjustment concerns the whole cart

	// Metadata is nil if there is none, and sorted by name. It is a pointer so that adjustments stay comparable.
	Metadata *[]rules.Pair
}

// The types of adjustments.
const (
	Discount = "discount"
	Shipping = "shipping"
	Tax      = "tax"
	Fee      = "fee"
)

// ShippingOption is a way of delivery that the shopper can choose.
type ShippingOption struct {
	ID, Label string
	Amount    int64
}

// Message is a notice to the shopper. Only Code and Severity are always set.
type Message struct {
	Code, Severity, Detail, DiscountCode string

	Line       rules.LineID
	Was, Now   *int64 // the unit prices of a PriceChanged message
	Limit      string // the rule that a QuantityUnavailable message concerns, such as [rules.LimitMax]
	LimitValue int64

	// These are set only if a hold does not fit.
	Available       *int64 // the quantity that is left; nil unless the hold is about a line
	PaymentsPending *bool  // the hold would fit if the pending payments failed
}

// The severities of messages. An error other than [PriceMissing] prevents a checkout.
const (
	Info    = "info"
	Warning = "warning"
	Error   = "error"
)

// The codes of cartd's own messages. A shop may use any other code.
const (
	PriceChanged        = "price_changed"
	NotForSale          = "not_for_sale"
	QuantityUnavailable = "quantity_unavailable"
	PriceMissing        = "price_missing"
	PricingUnavailable  = "pricing_unavailable"

	shippingOptionMissing     = "shipping_option_missing"
	shippingOptionUnavailable = "shipping_option_unavailable"
	discountExceedsTotal      = "discount_exceeds_total"
	emailDoubtful             = "email_doubtful"
	salesLimitExceeded        = "sales_limit_exceeded"
)

// Unavailable is the reason for not opening a checkout while one of the shop's endpoints does not respond.
const Unavailable rules.Reason = "pricing-unavailable"

// Purpose is the reason for asking the shop for a quote.
type Purpose string

// The purposes of quotes.
const (
	Display  Purpose = "display"
	Checkout Purpose = "checkout"
)

// Shop is the shop's quote endpoint. It must be safe for concurrent use.
type Shop interface {
	// Quote returns a response that passes [Response.Check], or an error. It must not use v after it returns.
	Quote(ctx context.Context, p Purpose, v *rules.View) (Response, error)
	// Sample is like Quote for display, but the response keeps its holds.
	Sample(ctx context.Context, v *rules.View) (Response, error)
}

// Total returns subtotal plus the adjustments that are not included. ok is false if the sum overflows.
func Total(subtotal int64, adjustments []Adjustment) (total int64, ok bool) {
	total = subtotal
	for _, a := range adjustments {
		switch {
		case a.Included:
		case a.Amount > 0 && total > math.MaxInt64-a.Amount, a.Amount < 0 && total < math.MinInt64-a.Amount:
			return 0, false
		default:
			total += a.Amount
		}
	}
	return total, true
}

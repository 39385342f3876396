package api

import (
	"iter"
	"strconv"

	"cartd/cart/checkout"
	"cartd/cart/rules"
)

// CheckoutJSON returns the JSON encoding of a checkout, as used in responses and webhooks.
func CheckoutJSON(c *checkout.Checkout) []byte { return appendCheckout(make([]byte, 0, 2<<10), c) }

func appendCheckout(b []byte, c *checkout.Checkout) []byte {
	b = appendID(append(b, `{"id":`...), c.ID)
	b = appendID(append(b, `,"cart_id":`...), c.Cart)
	b = appendNonEmpty(append(b, `,"customer_id":`...), c.Customer)
	b = appendString(append(b, `,"state":`...), string(c.State))
	b = appendList(append(b, `,"line_items":`...), c.Lines, func(b []byte, l rules.OfferLine) []byte {
		return appendOfferLine(b, &l, c.Currency)
	})
	b = appendStrings(append(b, `,"discount_codes":`...), c.Codes)
	b = appendOrNull(append(b, `,"note":`...), c.Note, appendString)
	b = appendOrNull(append(b, `,"email":`...), c.Email, appendString)
	b = appendPairs(append(b, `,"metadata":`...), eachPair(c.Metadata))
	b = strconv.AppendInt(append(b, `,"total_quantity":`...), c.TotalQuantity, 10)
	b = appendMoney(append(b, `,"subtotal":`...), c.Subtotal, c.Currency)
	b = appendNonEmpty(append(b, `,"order_id":`...), c.OrderID)
	if c.SoldBy != (checkout.ID{}) {
		b = appendID(append(b, `,"sold_by":`...), c.SoldBy)
	}
	b = appendTime(append(b, `,"created_at":`...), c.CreatedAt)
	b = appendTime(append(b, `,"expires_at":`...), c.ExpiresAt)
	b = appendTimeOrNull(append(b, `,"completed_at":`...), c.CompletedAt)
	return append(b, '}')
}

// appendOfferLine appends the JSON of a checkout's line, in the same format as appendLine.
func appendOfferLine(b []byte, l *rules.OfferLine, currency string) []byte {
	money := func(b []byte, amount int64) []byte { return appendMoney(b, amount, currency) }
	b = appendID(append(b, `{"id":`...), l.ID)
	b = appendString(append(b, `,"sku":`...), l.SKU)
	b = appendPairs(append(b, `,"options":`...), eachPair(l.Options))
	b = appendOrNull(append(b, `,"title":`...), l.Title, appendString)
	b = appendOrNull(append(b, `,"image_url":`...), l.ImageURL, appendString)
	b = strconv.AppendInt(append(b, `,"quantity":`...), l.Quantity, 10)
	b = appendOrNull(append(b, `,"unit_price":`...), l.UnitPrice, money)
	b = appendOrNull(append(b, `,"subtotal":`...), l.Subtotal, money)
	b = appendPairs(append(b, `,"metadata":`...), eachPair(l.Metadata))
	return append(b, '}')
}

func appendOrNull[T any](b []byte, value *T, encode func([]byte, T) []byte) []byte {
	if value == nil {
		return append(b, "null"...)
	}
	return encode(b, *value)
}

func eachPair(pairs []rules.Pair) iter.Seq2[string, string] {
	return func(yield func(string, string) bool) {
		for _, p := range pairs {
			if !yield(p.Name, p.Value) {
				return
			}
		}
	}
}

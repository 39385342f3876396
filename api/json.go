package api

import (
	"iter"
	"strconv"
	"time"

	"cartd/api/internal/strictjson"
	"cartd/cart"
	"cartd/cart/rules"
)

// Responses are encoded by appending to a buffer. This avoids reflection and, if the buffer is reused, allocations.

// CartJSON returns the JSON encoding of a cart, as used in responses and webhooks.
func CartJSON(v *rules.View) []byte { return appendCart(nil, v, nil) }

// QuoteRequestCartJSON is like [CartJSON], for a request to the shop's quote endpoint. It marks the lines that a back end
// priced.
func QuoteRequestCartJSON(v *rules.View) []byte {
	b := appendCartHead([]byte{'{'}, v, nil, cart.StageActive)
	b = appendList(append(b, `,"line_items":`...), v.Lines, func(b []byte, l rules.LineView) []byte {
		b = appendLineFields(append(b, '{'), &l, v.Currency)
		if l.BackEndPrice {
			b = append(b, `,"back_end_price":true`...)
		}
		return append(b, '}')
	})
	return append(appendCartTail(b, v), '}')
}

// appendCart appends the JSON of a cart. token is nil unless the cart was just created.
func appendCart(b []byte, v *rules.View, token *rules.Token) []byte {
	return append(appendCartFields(append(b, '{'), v, token, cart.StageActive), '}')
}

// appendWritten appends the JSON of the cart that a write has returned.
func appendWritten(b []byte, v *rules.View, result *cart.Result) []byte {
	if result.MergedInto == (rules.ID{}) {
		return appendCart(b, v, nil)
	}

	b = appendCartFields(append(b, '{'), v, nil, cart.StageMerged)
	b = appendID(append(b, `,"merged_into":`...), result.MergedInto)
	return append(b, '}')
}

func appendCartFields(b []byte, v *rules.View, token *rules.Token, stage cart.Stage) []byte {
	b = appendCartHead(b, v, token, stage)
	b = append(b, `,"line_items":[`...)
	for i := range v.Lines {
		if i > 0 {
			b = append(b, ',')
		}
		b = appendLine(b, &v.Lines[i], v.Currency, v.Partial)
	}
	return appendCartTail(append(b, ']'), v)
}

// appendCartHead appends the members that precede a cart's lines.
func appendCartHead(b []byte, v *rules.View, token *rules.Token, stage cart.Stage) []byte {
	b = append(b, `"id":"`...)
	b, _ = v.ID.AppendText(b)
	if token != nil {
		b = append(b, `","token":"`...)
		b = append(b, token.String()...)
	}
	b = append(b, `","state":"`...)
	b = append(b, stage...)
	b = append(b, `","customer_id":`...)
	b = appendOptional(b, v.Customer)
	b = append(b, `,"currency":`...)
	return appendString(b, v.Currency)
}

// appendCartTail appends the members that follow a cart's lines.
func appendCartTail(b []byte, v *rules.View) []byte {
	b = append(b, `,"discount_codes":`...)
	b = appendStrings(b, v.Codes)
	b = append(b, `,"note":`...)
	b = appendOptional(b, v.Note)
	b = append(b, `,"email":`...)
	b = appendOptional(b, v.Email)
	if a, ok := v.ShippingAddress(); ok {
		b = appendAddress(append(b, `,"shipping_address":`...), a)
	}
	if a, ok := v.BillingAddress(); ok {
		b = appendAddress(append(b, `,"billing_address":`...), a)
	}
	if option, ok := v.ShippingOption(); ok {
		b = appendString(append(b, `,"shipping_option":`...), option)
	}
	b = append(b, `,"metadata":`...)
	b = appendPairs(b, v.Metadata())
	b = append(b, `,"total_quantity":`...)
	b = strconv.AppendInt(b, v.TotalQuantity, 10)
	b = append(b, `,"subtotal":`...)
	b = appendMoney(b, v.Subtotal, v.Currency)
	b = append(b, `,"created_at":`...)
	b = appendTime(b, v.CreatedAt())
	b = append(b, `,"updated_at":`...)
	b = appendTime(b, v.UpdatedAt())
	b = append(b, `,"expires_at":`...)
	b = appendTime(b, v.ExpiresAt())
	if v.Partial {
		b = appendLineIDs(append(b, `,"removed_line_item_ids":`...), v.Removed)
	}
	if len(v.Warnings) > 0 {
		b = append(b, `,"warnings":`...)
		b = appendStrings(b, v.Warnings)
	}
	return b
}

func appendLine(b []byte, l *rules.LineView, currency string, withPosition bool) []byte {
	b = appendLineFields(append(b, '{'), l, currency)
	if withPosition {
		b = strconv.AppendInt(append(b, `,"position":`...), int64(l.Position), 10)
	}
	return append(b, '}')
}

func appendLineFields(b []byte, l *rules.LineView, currency string) []byte {
	b = append(b, `"id":"`...)
	b, _ = l.ID.AppendText(b)
	b = append(b, `","sku":`...)
	b = appendString(b, l.SKU)
	b = append(b, `,"options":`...)
	b = appendPairs(b, l.Options())
	b = append(b, `,"title":`...)
	b = appendOptional(b, l.Title)
	b = append(b, `,"image_url":`...)
	b = appendOptional(b, l.ImageURL)
	b = append(b, `,"quantity":`...)
	b = strconv.AppendInt(b, l.Quantity, 10)
	b = append(b, `,"unit_price":`...)
	b = appendAmount(b, l.UnitPrice, l.HasPrice, currency)
	if l.Adjustable() {
		b = append(b, `,"adjustable":true`...)
	}
	b = append(b, `,"subtotal":`...)
	b = appendAmount(b, l.Subtotal, l.HasSubtotal, currency)
	b = append(b, `,"metadata":`...)
	return appendPairs(b, l.Metadata())
}

// addressFields are the JSON names of the values that fieldsOf returns.
var addressFields = []string{"name", "company", "line1", "line2", "city", "region", "postal_code", "country", "phone", "tax_id"}

func fieldsOf(a *rules.Address) [10]*string {
	return [...]*string{&a.Name, &a.Company, &a.Line1, &a.Line2, &a.City, &a.Region, &a.PostalCode, &a.Country, &a.Phone, &a.TaxID}
}

func appendAddress(b []byte, a rules.Address) []byte {
	return appendPairs(b, func(yield func(string, string) bool) {
		for i, value := range fieldsOf(&a) {
			if *value != "" && !yield(addressFields[i], *value) {
				return
			}
		}
	})
}

// appendResults appends the JSON response to a batch of operations.
func appendResults(b []byte, v *rules.View, operations []operation, result *cart.Result) []byte {
	results := result.Steps
	b = append(b, `{"cart":`...)
	b = appendWritten(b, v, result)
	b = append(b, `,"results":[`...)
	for i, o := range operations {
		if i > 0 {
			b = append(b, ',')
		}
		b = append(b, `{"type":`...)
		b = appendString(b, o.kind)
		b = append(b, `,"operation_id":`...)
		b = appendNonEmpty(b, o.id)
		b = append(b, `,"line_item_id":`...)
		line := results[i].Line
		if line == (rules.LineID{}) {
			line = o.line // the line was never in the cart, so echo the requested ID
		}
		b = appendID(b, line)
		b = append(b, `,"quantity":`...)
		b = strconv.AppendInt(b, results[i].Quantity, 10)
		b = append(b, `,"replayed":`...)
		b = strconv.AppendBool(b, results[i].Replayed)
		b = append(b, '}')
	}
	return append(b, "]}"...)
}

func appendFieldError(b []byte, f strictjson.FieldError) []byte {
	b = appendString(append(b, `{"pointer":`...), f.Pointer)
	b = appendString(append(b, `,"detail":`...), f.Detail)
	return append(b, '}')
}

// appendID appends the ID of a cart, line or checkout as a JSON string, or null if the ID is zero.
func appendID(b []byte, id [16]byte) []byte {
	if id == [16]byte{} {
		return append(b, "null"...)
	}
	b, _ = rules.ID(id).AppendText(append(b, '"'))
	return append(b, '"')
}

func appendLineIDs(b []byte, ids []rules.LineID) []byte {
	return appendList(b, ids, func(b []byte, id rules.LineID) []byte { return appendID(b, id) })
}

func appendAmount(b []byte, amount int64, ok bool, currency string) []byte {
	if !ok {
		return append(b, "null"...)
	}
	return appendMoney(b, amount, currency)
}

func appendMoney(b []byte, amount int64, currency string) []byte {
	b = append(b, `{"amount":`...)
	b = strconv.AppendInt(b, amount, 10)
	b = append(b, `,"currency":`...)
	b = appendString(b, currency)
	return append(b, '}')
}

func appendOptional(b []byte, value func() (string, bool)) []byte {
	if s, ok := value(); ok {
		return appendString(b, s)
	}
	return append(b, "null"...)
}

// appendNonEmpty appends s as a JSON string, or null if s is empty.
func appendNonEmpty(b []byte, s string) []byte {
	return appendOptional(b, func() (string, bool) { return s, s != "" })
}

func appendStrings(b []byte, list []string) []byte { return appendList(b, list, appendString) }

func appendList[E any](b []byte, list []E, encode func([]byte, E) []byte) []byte {
	b = append(b, '[')
	for i, element := range list {
		if i > 0 {
			b = append(b, ',')
		}
		b = encode(b, element)
	}
	return append(b, ']')
}

func appendPairs(b []byte, pairs iter.Seq2[string, string]) []byte {
	b = append(b, '{')
	first := true
	for name, value := range pairs {
		if !first {
			b = append(b, ',')
		}
		first = false
		b = appendString(b, name)
		b = append(b, ':')
		b = appendString(b, value)
	}
	return append(b, '}')
}

func appendTimeOrNull(b []byte, t time.Time) []byte {
	if t.IsZero() {
		return append(b, "null"...)
	}
	return appendTime(b, t)
}

// appendTime appends t as an RFC 3339 string with millisecond precision. t must be in UTC. This is five times as fast
// as Time.Format.
func appendTime(b []byte, t time.Time) []byte {
	year, month, day := t.Date()
	hour, minute, second := t.Clock()
	b = appendDigits(append(b, '"'), year, 4)
	b = appendDigits(append(b, '-'), int(month), 2)
	b = appendDigits(append(b, '-'), day, 2)
	b = appendDigits(append(b, 'T'), hour, 2)
	b = appendDigits(append(b, ':'), minute, 2)
	b = appendDigits(append(b, ':'), second, 2)
	b = appendDigits(append(b, '.'), t.Nanosecond()/int(time.Millisecond), 3)
	return append(b, 'Z', '"')
}

// appendDigits appends the given number of low-order decimal digits of n, padded with zeros.
func appendDigits(b []byte, n, digits int) []byte {
	b = append(b, "0000"[:digits]...)
	for i := len(b) - 1; n > 0 && digits > 0; i, digits = i-1, digits-1 {
		b[i] = byte('0' + n%10)
		n /= 10
	}
	return b
}

// appendString appends s as a JSON string. s must be valid UTF-8.
func appendString(b []byte, s string) []byte {
	const hex = "0123456789abcdef"
	b = append(b, '"')
	start := 0
	for i := range len(s) {
		c := s[i]
		if c >= ' ' && c != '"' && c != '\\' {
			continue
		}
		b = append(b, s[start:i]...)
		start = i + 1
		switch c {
		case '"', '\\':
			b = append(b, '\\', c)
		case '\n':
			b = append(b, '\\', 'n')
		case '\t':
			b = append(b, '\\', 't')
		default:
			b = append(b, '\\', 'u', '0', '0', hex[c>>4], hex[c&0xf])
		}
	}
	b = append(b, s[start:]...)
	return append(b, '"')
}

package quote

import (
	"slices"
	"strings"

	"cartd/cart/rules"
)

// priceChanges returns a message for each of the outdated lines that has another price in the state now. A line that
// gets its first price has not changed.
func priceChanges(outdated []rules.LineView, now *rules.State) (messages []Message) {
	for _, l := range outdated {
		if price, ok := l.PriceIn(now); ok && l.HasPrice && price != l.UnitPrice {
			messages = append(messages, Message{
				Code: PriceChanged, Severity: Info, Line: l.ID, Was: new(l.UnitPrice), Now: &price, Detail: "the price has changed",
			})
		}
	}
	return messages
}

// messagesOf returns cartd's error messages for the lines of a cart.
func messagesOf(check *rules.PriceCheck) (messages []Message) {
	withdrawn := make(map[rules.LineID]bool)
	for _, l := range check.NotForSale {
		withdrawn[l.ID] = true
		messages = append(messages, Message{Code: NotForSale, Severity: Error, Line: l.ID, Detail: "the product is not for sale"})
	}
	for _, l := range check.Unavailable {
		messages = append(messages, Message{
			Code: QuantityUnavailable, Severity: Error, Line: l.ID, Limit: l.Limit, LimitValue: l.Value, Detail: l.Detail(),
		})
	}
	for _, l := range check.Unpriced {
		if !withdrawn[l.ID] {
			messages = append(messages, Message{Code: PriceMissing, Severity: Error, Line: l.ID, Detail: "the line has no price"})
		}
	}
	if check.Overflow {
		messages = append(messages, Message{Code: PriceMissing, Severity: Error, Detail: "the subtotal is too large to compute"})
	}
	return messages
}

// assemble combines cartd's own findings about the cart v with the shop's response.
func assemble(v *rules.View, own []Message, r *Response) Quote {
	priced := applyPrices(v, r.Prices, linesNotForSale(own))
	q := Quote{
		Selection:       selectedLines(v),
		Repriced:        priced.repriced,
		Subtotal:        priced.subtotal,
		Adjustments:     r.Adjustments,
		ShippingOptions: r.ShippingOptions,
	}
	q.Messages = slices.Concat(priced.dropResolved(own), r.Messages, shippingMessages(v, r), emailMessages(v))
	switch total, ok := Total(q.Subtotal, r.Adjustments); {
	case !ok || !priced.complete:
	case total < 0:
		q.Messages = append(q.Messages, excessiveDiscounts(r.Adjustments)...)
	default:
		q.Total = &total
	}
	return q
}

// shippingMessages returns a message if the response lists shipping options, but not the cart's. This happens if the
// shopper changes the address after choosing an option.
func shippingMessages(v *rules.View, r *Response) []Message {
	chosen, ok := v.ShippingOption()
	if !ok || r.Offers(chosen) {
		return nil
	}
	m := Message{Code: shippingOptionUnavailable, Severity: Error, Detail: "the chosen shipping option is not available; choose another"}
	if slices.ContainsFunc(r.Adjustments, isShipping) {
		m.Severity = Warning
		m.Detail = "the chosen shipping option is not available, so the shop uses another"
	}
	return []Message{m}
}

// requireShippingOption adds an error to the quote for opening a checkout of v, if the order would ship for free only
// because no option is chosen. A quote for display has no such error, because a cart page comes before the choice. Nor does
// a quote that has another error, which may be the shop's own request to choose.
func (q *Quote) requireShippingOption(v *rules.View) {
	_, chosen := v.ShippingOption()
	if chosen || len(q.ShippingOptions) == 0 || q.Blocker() != nil {
		return
	}
	canBeFree := slices.ContainsFunc(q.ShippingOptions, func(o ShippingOption) bool { return o.Amount == 0 })
	if canBeFree || slices.ContainsFunc(q.Adjustments, isShipping) {
		return
	}
	q.Messages = append(q.Messages, Message{Code: shippingOptionMissing, Severity: Error, Detail: "no shipping option is chosen; choose one"})
}

func isShipping(a Adjustment) bool { return a.Type == Shipping }

// Offers reports whether the shop accepts the chosen shipping option: it lists none, or lists that id, possibly without a
// suffix as in "locker:4711". A suffix counts only if the shop charges the option's amount. A shop that knows no suffixes
// would otherwise ship for free.
func (r *Response) Offers(chosen string) bool {
	if len(r.ShippingOptions) == 0 {
		return true
	}
	charged := sumOf(r.Adjustments, isShipping)
	return slices.ContainsFunc(r.ShippingOptions, func(o ShippingOption) bool {
		suffix, found := strings.CutPrefix(chosen, o.ID+":")
		chargedWithSuffix := found && suffix != "" && charged.IsInt64() && charged.Int64() == o.Amount
		return chosen == o.ID || chargedWithSuffix
	})
}

// excessiveDiscounts returns the errors for adjustments that make a total negative: one for each discount code that
// lowers the total, or a single one if the shop has named no code.
func excessiveDiscounts(adjustments []Adjustment) (messages []Message) {
	named := make(map[string]bool)
	for _, a := range adjustments {
		if !isDeduction(a) || a.DiscountCode == "" || named[a.DiscountCode] {
			continue
		}
		named[a.DiscountCode] = true
		messages = append(messages, Message{
			Code: discountExceedsTotal, Severity: Error, DiscountCode: a.DiscountCode,
			Detail: "with the code " + a.DiscountCode + ", the discounts exceed the total; remove the code or add more to the cart",
		})
	}
	if len(messages) == 0 {
		return []Message{{Code: discountExceedsTotal, Severity: Error, Detail: "the discounts exceed the total; add more to the cart"}}
	}
	return messages
}

// isDeduction reports whether a is a discount that lowers the total.
func isDeduction(a Adjustment) bool { return a.Type == Discount && a.Amount < 0 && !a.Included }

// Blocker returns the first message that prevents a checkout, or nil.
func (q *Quote) Blocker() *Message {
	if i := slices.IndexFunc(q.Messages, func(m Message) bool { return m.Severity == Error && m.Code != PriceMissing }); i >= 0 {
		return &q.Messages[i]
	}
	return nil
}

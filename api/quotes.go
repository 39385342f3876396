package api

import (
	"bytes"
	"maps"
	"net/http"
	"slices"
	"strconv"

	"cartd/cart"
	"cartd/cart/checkout"
	"cartd/cart/quote"
	"cartd/cart/rules"
	"cartd/cart/store"
)

var errSelectionNotInCart = &rules.Error{
	Reason: rules.CheckoutConflict,
	Detail: "a line in line_item_ids is not in the cart; review the cart and select the lines again",
}

// quoteCart brings a cart's prices up to date, and returns the cart with its quote.
func (s *Server) quoteCart(w http.ResponseWriter, r *http.Request) {
	q, err := s.request(w, r, cartIDOf(r))
	if err != nil {
		s.fail(w, r, err)
		return
	}
	lines, err := s.selectionOf(r)
	if err != nil {
		s.fail(w, r, err)
		return
	}
	ctx, cancel := s.deadline(r)
	defer cancel()
	state, quoted, err := s.quotes.QuoteLines(ctx, q.Cart, q.Access, q.Context, lines)
	if err == nil && !quote.SameSelection(lines, quoted.Selection) {
		err = s.conflictProblem(q.Cart, &checkout.ConflictError{Err: errSelectionNotInCart, Cart: state, Quote: &quoted})
	}
	if err != nil {
		s.fail(w, r, err)
		return
	}
	c := scratchPool.Get().(*scratch)
	defer c.release()
	c.view.Read(q.Cart, state, s.service.Limits())
	b := appendCartFields(append(c.body[:0], '{'), &c.view, nil, cart.StageActive)
	c.body = append(appendQuote(append(b, `,"quote":`...), &quoted, c.view.Currency), '}')
	out := c.rendering(s.service)
	out.write(w, r, http.StatusOK, store.Reached{})
}

// selectionOf parses the optional QuoteCreate body. It returns nil if the quote is for the whole cart.
func (s *Server) selectionOf(r *http.Request) (lines []rules.LineID, err error) {
	err = s.parseOptionalBody(r, []string{"line_item_ids"}, func(p *parser) { lines = p.selection() })
	return lines, err
}

func appendQuote(b []byte, q *quote.Quote, currency string) []byte {
	b = appendAdjustments(append(b, `{"adjustments":`...), q.Adjustments, currency)
	b = appendList(append(b, `,"shipping_options":`...), q.ShippingOptions, func(b []byte, o quote.ShippingOption) []byte {
		b = appendString(append(b, `{"id":`...), o.ID)
		b = appendString(append(b, `,"label":`...), o.Label)
		return append(appendMoney(append(b, `,"amount":`...), o.Amount, currency), '}')
	})
	b = appendOrNull(append(b, `,"total":`...), q.Total, func(b []byte, total int64) []byte { return appendMoney(b, total, currency) })
	b = appendMessages(append(b, `,"messages":`...), q.Messages, currency)
	if q.ID != "" {
		b = appendString(append(b, `,"id":`...), q.ID)
	}
	b = appendMoney(append(b, `,"subtotal":`...), q.Subtotal, currency)
	if q.Selection != nil {
		b = appendLineIDs(append(b, `,"line_item_ids":`...), q.Selection)
	}
	if len(q.Repriced) > 0 {
		b = appendPrices(append(b, `,"prices":`...), q.Repriced, currency)
	}
	if len(q.QuantityRules) > 0 {
		b = appendQuantityRules(append(b, `,"quantity_rules":`...), q.QuantityRules)
	}
	return append(b, '}')
}

func appendQuantityRules(b []byte, byLine map[rules.LineID]rules.QuantityRule) []byte {
	lines := slices.SortedFunc(maps.Keys(byLine), func(a, b rules.LineID) int { return bytes.Compare(a[:], b[:]) })
	return appendList(b, lines, func(b []byte, line rules.LineID) []byte {
		b = appendID(append(b, `{"line_item_id":`...), line)
		b = appendLimit(b, rules.LimitMin, byLine[line].Min)
		return append(appendLimit(b, rules.LimitStep, byLine[line].Step), '}')
	})
}

func appendPrices(b []byte, lines []rules.LineView, currency string) []byte {
	return appendList(b, lines, func(b []byte, l rules.LineView) []byte {
		b = appendID(append(b, `{"line_item_id":`...), l.ID)
		b = appendMoney(append(b, `,"unit_price":`...), l.UnitPrice, currency)
		return append(appendMoney(append(b, `,"subtotal":`...), l.Subtotal, currency), '}')
	})
}

func appendAdjustments(b []byte, adjustments []quote.Adjustment, currency string) []byte {
	return appendList(b, adjustments, func(b []byte, a quote.Adjustment) []byte {
		b = appendString(append(b, `{"type":`...), a.Type)
		b = appendString(append(b, `,"label":`...), a.Label)
		b = appendMoney(append(b, `,"amount":`...), a.Amount, currency)
		if a.Included {
			b = append(b, `,"included":true`...)
		}
		if a.Metadata != nil {
			b = appendPairs(append(b, `,"metadata":`...), eachPair(*a.Metadata))
		}
		return append(appendSubject(b, a.DiscountCode, a.Line), '}')
	})
}

func appendMessages(b []byte, messages []quote.Message, currency string) []byte {
	return appendList(b, messages, func(b []byte, m quote.Message) []byte {
		b = appendString(append(b, `{"code":`...), m.Code)
		b = appendString(append(b, `,"severity":`...), m.Severity)
		b = appendSubject(b, m.DiscountCode, m.Line)
		if m.Was != nil {
			b = appendMoney(append(b, `,"was":`...), *m.Was, currency)
		}
		if m.Now != nil {
			b = appendMoney(append(b, `,"now":`...), *m.Now, currency)
		}
		if m.Limit != "" {
			b = appendLimit(b, m.Limit, m.LimitValue)
		}
		if m.PaymentsPending != nil {
			b = appendShortage(b, m.Available, *m.PaymentsPending)
		}
		return append(appendString(append(b, `,"detail":`...), m.Detail), '}')
	})
}

// appendSubject appends the members that name the discount code and line of an adjustment or message, if it has any.
func appendSubject(b []byte, code string, line rules.LineID) []byte {
	if code != "" {
		b = appendString(append(b, `,"discount_code":`...), code)
	}
	if line != (rules.LineID{}) {
		b = appendID(append(b, `,"line_item_id":`...), line)
	}
	return b
}

// appendLimit appends a quantity rule as a member, such as ,"max_quantity":12.
func appendLimit(b []byte, name string, value int64) []byte {
	return strconv.AppendInt(append(appendString(append(b, ','), name), ':'), value, 10)
}

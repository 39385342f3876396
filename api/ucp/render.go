package ucp

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"cartd/cart/quote"
	"cartd/cart/rules"
)

// cartResponse is all that an agent learns of a cart. It has no place for emails, addresses, notes, options, metadata, or the
// shop's labels.
type cartResponse struct {
	UCP         envelope       `json:"ucp"`
	ID          string         `json:"id"`
	Lines       []lineResponse `json:"line_items"`
	Currency    string         `json:"currency"`
	Totals      []total        `json:"totals"`
	Messages    []message      `json:"messages,omitempty"`
	ContinueURL string         `json:"continue_url"`
	ExpiresAt   string         `json:"expires_at"`
}

type lineResponse struct {
	ID       string   `json:"id"`
	Item     item     `json:"item"`
	Quantity int64    `json:"quantity"`
	Totals   [2]total `json:"totals"`
}

type item struct {
	SKU      string `json:"id"`
	Title    string `json:"title"`
	Price    int64  `json:"price"`
	ImageURL string `json:"image_url,omitempty"`
}

type total struct {
	Type   string `json:"type"`
	Amount int64  `json:"amount"`
}

// render returns the response for a quoted cart, and the view of an agent that receives it. targets is nil for a read.
func (s *Service) render(call *Call, ref Ref, state *rules.State, q *quote.Quote, targets []target) (*cartResponse, view) {
	var v rules.View
	v.Read(ref.Cart, state, s.carts.Limits())
	shown, unpriced := shownLines(&v, q.Repriced)
	r := &cartResponse{
		UCP: envelopeOf(call), ID: ref.String(), Lines: make([]lineResponse, len(shown)), Currency: v.Currency, Totals: totalsOf(q),
		ContinueURL: strings.ReplaceAll(s.cartURL, CodePlaceholder, ref.code()), ExpiresAt: v.ExpiresAt().UTC().Format(time.RFC3339),
	}
	for i, l := range shown {
		title, image := textsOf(&l)
		r.Lines[i] = lineResponse{
			ID: publicID(state, l.ID, l.SKU), Item: item{l.SKU, cmp.Or(title, l.SKU), l.UnitPrice, s.imageURL(image)},
			Quantity: l.Quantity, Totals: [2]total{{"subtotal", l.Subtotal}, {"total", l.Subtotal}},
		}
	}
	m := messenger{shown: shown}
	if targets != nil {
		m.compare(targets, &v)
	}
	m.addObstacles(q)
	for _, l := range unpriced {
		m.add(l.ID, warning("price_unavailable", fmt.Sprintf("Item %q is in the cart, but is left out because it has no price.", l.SKU)))
	}
	if hidden := len(v.Lines) - MaxLines; hidden > 0 {
		m.add(rules.LineID{}, warning("lines_omitted", fmt.Sprintf("The totals include %d more lines, which are left out.", hidden)))
	}
	if q.Total == nil {
		m.add(rules.LineID{}, warning("total_unconfirmed", "The shop has not confirmed the total, so it covers only the priced items."))
	}
	r.Messages = m.messages
	return r, viewOf(state, shown)
}

// textsOf returns the title and image of a line, unless the shop may have made them for this shopper. A back end can write
// anything into a line that it prices, and both it and a catalog endpoint can repeat a line's options.
func textsOf(l *rules.LineView) (title, image string) {
	hasOptions := l.ID != plainLineID(l.SKU)
	if l.BackEndPrice || hasOptions {
		return "", ""
	}
	title, _ = l.Title()
	image, _ = l.ImageURL()
	return title, image
}

// totalsOf returns the amounts of a quote. They add up, and have the signs that UCP requires.
func totalsOf(q *quote.Quote) []total {
	if q.Total == nil {
		return []total{{"subtotal", q.Subtotal}, {"total", q.Subtotal}}
	}
	discount, fulfillment, fee, tax := total{Type: "discount"}, total{Type: "fulfillment"}, total{Type: "fee"}, total{Type: "tax"}
	for _, a := range q.Adjustments {
		switch {
		case a.Included:
		case a.Amount < 0:
			discount.Amount += a.Amount
		case a.Type == quote.Shipping:
			fulfillment.Amount += a.Amount
		case a.Type == quote.Tax:
			tax.Amount += a.Amount
		default:
			fee.Amount += a.Amount
		}
	}
	sums := slices.DeleteFunc([]total{discount, fulfillment, fee, tax}, func(t total) bool { return t.Amount == 0 })
	return slices.Concat([]total{{"subtotal", q.Subtotal}}, sums, []total{{"total", *q.Total}})
}

// messenger collects the messages of a response.
type messenger struct {
	shown    []rules.LineView
	messages []message
}

func (m *messenger) position(line rules.LineID) int {
	return slices.IndexFunc(m.shown, func(l rules.LineView) bool { return l.ID == line })
}

// add adds a message, with the path of its line if that is shown.
func (m *messenger) add(line rules.LineID, next message) {
	if i := m.position(line); i >= 0 {
		next.Path = fmt.Sprintf("$.line_items[%d]", i)
	}
	if !slices.Contains(m.messages, next) {
		m.messages = append(m.messages, next)
	}
}

// compare reports each line of v that differs from the request.
func (m *messenger) compare(targets []target, v *rules.View) {
	quantities := make(map[rules.LineID]int64, len(v.Lines))
	for _, l := range v.Lines {
		quantities[l.ID] = l.Quantity
	}
	changed := func(line rules.LineID, sku string, wanted int64) {
		content := fmt.Sprintf("The shopper has changed or bought item %q: its quantity is %d, not %d.", sku, quantities[line], wanted)
		m.add(line, warning("changed_by_shopper", content))
	}
	targeted := make(map[rules.LineID]bool, len(targets))
	for _, t := range targets {
		targeted[t.id] = true
		if t.rejection != nil {
			m.add(t.id, *t.rejection)
		} else if quantities[t.id] != t.wanted {
			changed(t.id, t.sku, t.wanted)
		}
	}
	for _, l := range m.shown {
		if !targeted[l.ID] {
			changed(l.ID, l.SKU, 0)
		}
	}
}

// addObstacles reports the lines that the quote says cannot be bought.
func (m *messenger) addObstacles(q *quote.Quote) {
	for _, about := range q.Messages {
		i := m.position(about.Line)
		if i < 0 {
			continue
		}
		switch sku := m.shown[i].SKU; {
		case about.Code == quote.NotForSale:
			m.add(about.Line, lineError(itemUnavailable, sku, "the product is not for sale"))
		case about.Code == quote.QuantityUnavailable && about.Limit != "":
			m.add(about.Line, quantityError(sku, &rules.QuantityError{Limit: about.Limit, Value: about.LimitValue}))
		case about.Available != nil:
			m.add(about.Line, quantityError(sku, &rules.QuantityError{Limit: rules.LimitMax, Value: *about.Available}))
		case about.Severity == quote.Error:
			m.add(about.Line, lineError(itemUnavailable, sku, "the shop does not accept this line; its page says why"))
		}
	}
}

package api

import (
	"errors"
	"math"
	"slices"
	"strings"

	"cartd/api/internal/strictjson"
	"cartd/cart/checkout"
	"cartd/cart/quote"
	"cartd/cart/rules"
)

var (
	openingFields   = []string{"quote_id", "expected_total", "adjustments", "private_metadata", "holds", "line_item_ids"}
	adjustmentTypes = []string{quote.Discount, quote.Shipping, quote.Tax, quote.Fee}
)

// maxQuoteID is the maximum length of the field quote_id, in bytes.
const maxQuoteID = 255

// opening parses the optional CheckoutCreate body into q. It returns the currency of each adjustment, which the caller
// must compare with the cart's.
func (p *parser) opening(q *checkout.OpenRequest, allowed pricingAllowed) (currencies []string) {
	if p.Empty() {
		return nil
	}
	p.Fields(openingFields, func(name string) {
		backEndOnly := name == "adjustments" || name == "private_metadata" || name == "holds"
		if backEndOnly && !bool(allowed) {
			p.Invalid("the field %s requires an API key with the storefront scope", name)
		}
		switch name {
		case "quote_id":
			q.QuoteID = p.Text()
			if q.QuoteID == "" || len(q.QuoteID) > maxQuoteID {
				p.Invalid("the field quote_id must be the id of a quote")
			}
		case "expected_total":
			q.ExpectedTotal = p.checkedMoney()
			if q.ExpectedTotal != nil && q.ExpectedTotal.Amount < 0 {
				p.InvalidMember("amount", "a total must not be negative")
			}
		case "adjustments":
			q.Adjustments = []quote.Adjustment{}
			p.Array(func(int) {
				a, currency := p.adjustment()
				q.Adjustments, currencies = append(q.Adjustments, a), append(currencies, currency)
			})
		case "line_item_ids":
			q.Selection = p.selection()
		case "holds":
			p.Array(func(int) { q.Holds = append(q.Holds, p.hold()) })
		default:
			q.PrivateMetadata = p.strings()
			p.checkMetadata(q.PrivateMetadata)
		}
	})
	return currencies
}

// selection parses the value of the field line_item_ids.
func (p *parser) selection() (lines []rules.LineID) {
	isArray := p.AtArray()
	p.Array(func(int) { lines = append(lines, p.lineID()) })
	if isArray && len(lines) == 0 {
		p.Invalid("the field line_item_ids must have at least one line; omit it for the whole cart")
	}
	return lines
}

// checkMetadata reports the object that was just parsed as pairs, if it breaks the limits of metadata.
func (p *parser) checkMetadata(pairs []rules.Pair) {
	if e, ok := errors.AsType[*rules.Error](rules.CheckMetadata(p.Pointer(), pairs)); ok {
		p.FieldErrors.Add(e.Pointer, e.Detail)
	}
}

// adjustmentMetadata parses an object of strings, and sorts it by name. It returns nil if there are no entries.
func (p *parser) adjustmentMetadata() *[]rules.Pair {
	var pairs []rules.Pair
	p.Object(func(name string) { pairs = append(pairs, rules.Pair{Name: name, Value: p.Text()}) })
	if len(pairs) == 0 {
		return nil
	}
	p.checkMetadata(pairs)
	slices.SortFunc(pairs, func(a, b rules.Pair) int { return strings.Compare(a.Name, b.Name) })
	return &pairs
}

// checkedMoney is like money, but also checks that the currency exists.
func (p *parser) checkedMoney() *rules.Money {
	m := p.money()
	if m != nil {
		if err := rules.CheckCurrency(strictjson.Truncate(m.Currency)); err != nil {
			p.InvalidMember("currency", problemOf(err).detail)
		}
	}
	return m
}

// adjustment parses an Adjustment object. Package checkout checks whatever depends on the cart.
func (p *parser) adjustment() (a quote.Adjustment, currency string) {
	var present []string
	ok := p.Object(func(name string) {
		present = append(present, name)
		switch name {
		case "type":
			a.Type = p.Text()
			if !slices.Contains(adjustmentTypes, a.Type) {
				p.Invalid("the field type must be one of %s", strings.Join(adjustmentTypes, ", "))
			}
		case "label":
			a.Label = p.Text()
			if violation := rules.LabelViolation(a.Label, quote.MaxLabel); violation != "" {
				p.Invalid("the label %s", violation)
			}
		case "amount":
			if m := p.checkedMoney(); m != nil {
				a.Amount, currency = m.Amount, m.Currency
			}
		case "included":
			a.Included = p.Boolean()
		case "discount_code":
			a.DiscountCode = p.Text()
		case "line_item_id":
			a.Line = p.lineID()
		case "metadata":
			a.Metadata = p.adjustmentMetadata()
		default:
			p.Unknown(name, "type", "label", "amount", "included", "discount_code", "line_item_id", "metadata")
		}
	})
	for _, name := range []string{"type", "label", "amount"} {
		if ok && !slices.Contains(present, name) {
			p.InvalidMember(name, "the field "+name+" is required")
		}
	}
	return a, currency
}

// lineID parses the ID of a line.
func (p *parser) lineID() rules.LineID {
	id, err := rules.ParseLineID(p.Text())
	if err != nil || id == (rules.LineID{}) {
		p.Invalid("the value is not a valid line item ID")
	}
	return id
}

// completion parses the optional CheckoutCompletion body. attempt is 0 if it is absent.
func (p *parser) completion() (order string, attempt int) {
	if p.Empty() {
		return "", 0
	}
	p.Fields([]string{"order_id", "attempt"}, func(name string) {
		if name == "attempt" {
			n := p.Integer()
			if n < 1 || n > math.MaxInt32 {
				p.Invalid("the field attempt must be the number of a payment attempt")
			}
			attempt = int(n)
			return
		}
		order = p.Text()
		if order == "" {
			p.Invalid("the field order_id must not be empty")
		}
	})
	return order, attempt
}

// paymentPatch parses a PaymentPatch body.
func (p *parser) paymentPatch() (reference string) {
	ok := p.Fields([]string{"reference"}, func(string) { reference = p.Text() })
	if ok && reference == "" {
		p.InvalidMember("reference", "the field reference is required")
	}
	return reference
}

package quote

import (
	"fmt"
	"math/big"
	"slices"
	"strconv"

	"cartd/cart/hold"
	"cartd/cart/rules"
)

// Response is the shop's part of a quote.
type Response struct {
	Adjustments     []Adjustment
	ShippingOptions []ShippingOption
	Messages        []Message
	PrivateMetadata []rules.Pair // kept with a checkout, and never shown to the shopper
	Holds           []hold.Hold  // ignored in a quote for display

	// Prices has unit prices that replace the catalog's. They do not apply to a line that a back end priced.
	Prices map[rules.LineID]int64
}

// Bounds on a [Response]. Lengths are in bytes of UTF-8.
const (
	MaxAdjustments     = 5000 // several for each line of the largest default cart
	MaxShippingOptions = 100
	MaxMessages        = 2000
	MaxLabel           = 255
	MaxMessageCode     = 64
	MaxDetail          = 2000
	MaxAmount          = 1<<53 - 1 // the largest integer that every JSON parser reads exactly
)

// Check returns a [rules.Invalid] error for the first value that is not valid in a response for the cart v. Discounts
// that exceed the total are valid: the shopper can remove a code, so the quote reports them in a message.
func (r *Response) Check(v *rules.View) error {
	c := checker{view: v}
	c.each("adjustments", len(r.Adjustments), MaxAdjustments, func(i int) { c.adjustment(r.Adjustments[i]) })
	c.each("shipping_options", len(r.ShippingOptions), MaxShippingOptions, func(i int) {
		c.shippingOption(r.ShippingOptions[i], r.ShippingOptions[:i])
	})
	c.each("messages", len(r.Messages), MaxMessages, func(i int) { c.message(r.Messages[i]) })
	c.each("holds", len(r.Holds), len(v.Lines)+hold.MaxExtra, func(i int) { c.hold(r.Holds[i]) })
	if c.err != nil {
		return c.err
	}
	if err := checkDiscounts(r.Adjustments); err != nil {
		return err
	}
	if err := c.prices(r.Prices); err != nil {
		return err
	}
	priced := applyPrices(v, r.Prices, nil)
	limit := max(MaxAmount, v.Subtotal)
	tooLarge := priced.overflow || priced.subtotal > limit
	if tooLarge && len(priced.repriced) > 0 {
		return invalid("/prices", "the prices make the subtotal too large")
	}
	// While a line has no price there is no total, so deductions may exceed the subtotal of the other lines.
	switch total, ok := Total(priced.subtotal, r.Adjustments); {
	case !ok || total > limit:
		return invalid("/adjustments", "the adjustments make the total too large")
	case total < 0 && priced.complete && !slices.ContainsFunc(r.Adjustments, isDeduction):
		return invalid("/adjustments", "the adjustments make the total negative: %d", total)
	}
	return rules.CheckMetadata("/private_metadata", r.PrivateMetadata)
}

// checkDiscounts returns an error if the discounts together raise the total. One may be positive, to cap the others.
func checkDiscounts(adjustments []Adjustment) error {
	counts := func(a Adjustment) bool { return a.Type == Discount && !a.Included }
	if sumOf(adjustments, counts).Sign() <= 0 {
		return nil
	}
	i := slices.IndexFunc(adjustments, func(a Adjustment) bool { return counts(a) && a.Amount > 0 })
	return invalid("/adjustments/"+strconv.Itoa(i)+"/amount",
		"the field adjustments[%d].amount is %d, which would raise the total; a discount must have a negative amount, unless it caps another",
		i, adjustments[i].Amount)
}

// sumOf adds the amounts of the adjustments that match. The sum can exceed 64 bits even if the total does not.
func sumOf(adjustments []Adjustment, match func(Adjustment) bool) *big.Int {
	var sum, amount big.Int
	for _, a := range adjustments {
		if match(a) {
			sum.Add(&sum, amount.SetInt64(a.Amount))
		}
	}
	return &sum
}

func invalid(pointer, format string, args ...any) error {
	return &rules.Error{Reason: rules.Invalid, Pointer: pointer, Detail: fmt.Sprintf(format, args...)}
}

// checker validates the lists of a response, and keeps the first error.
type checker struct {
	view  *rules.View
	lines map[rules.LineID]bool // built at the first use
	list  string                // the list being checked
	index int
	err   error
}

func (c *checker) each(list string, n, limit int, check func(i int)) {
	if c.err == nil && n > limit {
		c.err = invalid("/"+list, "the list %s has %d entries; at most %d are allowed", list, n, limit)
	}
	for c.list, c.index = list, 0; c.index < n && c.err == nil; c.index++ {
		check(c.index)
	}
}

// report records a problem with a field of the current entry. An empty problem means that the field is valid.
func (c *checker) report(field, problem string) {
	if c.err == nil && problem != "" {
		c.err = invalid("/"+c.list+"/"+strconv.Itoa(c.index)+"/"+field, "the field %s[%d].%s %s", c.list, c.index, field, problem)
	}
}

func (c *checker) adjustment(a Adjustment) {
	if !slices.Contains([]string{Discount, Shipping, Tax, Fee}, a.Type) {
		c.report("type", "must be discount, shipping, tax or fee")
	}
	c.report("label", rules.LabelViolation(a.Label, MaxLabel))
	c.number("amount", a.Amount, -MaxAmount)
	c.subject(a.DiscountCode, a.Line)
	if c.err == nil && a.Metadata != nil {
		c.err = rules.CheckMetadata("/adjustments/"+strconv.Itoa(c.index)+"/metadata", *a.Metadata)
	}
}

func (c *checker) shippingOption(o ShippingOption, earlier []ShippingOption) {
	c.report("id", rules.IdentifierViolation(o.ID, rules.MaxShippingOption))
	if o.ID != rules.Trim(o.ID) { // a cart would store another id
		c.report("id", "must not begin or end with white space")
	}
	if slices.ContainsFunc(earlier, func(e ShippingOption) bool { return e.ID == o.ID }) {
		c.report("id", "appears more than once")
	}
	c.report("label", rules.LabelViolation(o.Label, MaxLabel))
	c.number("amount", o.Amount, 0)
}

func (c *checker) message(m Message) {
	c.report("code", rules.IdentifierViolation(m.Code, MaxMessageCode))
	if m.Severity != Info && m.Severity != Warning && m.Severity != Error {
		c.report("severity", "must be info, warning or error")
	}
	c.report("detail", rules.ProseViolation(m.Detail, MaxDetail))
	c.subject(m.DiscountCode, m.Line)
}

func (c *checker) number(field string, n, low int64) {
	if n < low || n > MaxAmount {
		c.report(field, fmt.Sprintf("is %d; it must be between %d and %d", n, low, int64(MaxAmount)))
	}
}

// subject validates the optional discount code and line that an entry refers to.
func (c *checker) subject(code string, line rules.LineID) {
	if code != "" {
		c.report("discount_code", rules.IdentifierViolation(code, rules.MaxCode))
	}
	if line != (rules.LineID{}) && !c.hasLine(line) {
		c.report("line_item_id", "names the line "+line.String()+", which is not in the cart")
	}
}

func (c *checker) hasLine(line rules.LineID) bool {
	if c.lines == nil {
		c.lines = make(map[rules.LineID]bool, len(c.view.Lines))
		for i := range c.view.Lines {
			c.lines[c.view.Lines[i].ID] = true
		}
	}
	return c.lines[line]
}

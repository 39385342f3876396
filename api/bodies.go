package api

import (
	"slices"
	"strings"

	"cartd/cart"
	"cartd/cart/rules"
)

// The readers of bodies: JSON in, commands out. What only the cart can tell, and ranges, are left to
// package cart. The commands of a body with faults are good for nothing but to have their ranges checked.

// pricing is whether a caller's prices, titles and images are taken.
type pricingAllowed bool

// only returns the steps of a body that is one command.
func (p *parser) singleStep(c cart.Command) []cart.Step {
	p.step[0].Command = c
	return p.step[:]
}

func (p *parser) money() *cart.Money {
	m := &cart.Money{}
	var amount, currency bool
	ok := p.object(func(name string) {
		switch name {
		case "amount":
			m.Amount, amount = p.integer(), true
		case "currency":
			m.Currency, currency = p.string(), true
		default:
			p.unknown(name)
		}
	})
	if !ok || !amount || !currency {
		p.invalid("amount and currency are both required")
		return nil
	}
	return m
}

// strings reads an object whose values are strings, or null, which is as if absent.
func (p *parser) strings() (pairs []cart.Pair) {
	p.object(func(name string) {
		if !p.null() {
			pairs = append(pairs, cart.Pair{Name: name, Value: p.string()})
		}
	})
	return pairs
}

func (p *parser) stringOrNull() *string {
	if p.null() {
		return nil
	}
	return new(p.string())
}

// mergePatch reads an object whose values are strings, or null where an entry is to go; or null
// where all are.
func (p *parser) mergePatch() (patch cart.MetadataPatch) {
	if p.null() {
		patch.DropAll = true
		return patch
	}
	p.object(func(name string) {
		patch.Edits = append(patch.Edits, cart.MetadataEdit{Name: name, Value: p.stringOrNull()})
	})
	return patch
}

// metadata reads the metadata of an add: an object whose values are strings.
func (p *parser) metadata() (patch cart.MetadataPatch) {
	for _, pair := range p.strings() {
		patch.Edits = append(patch.Edits, cart.MetadataEdit{Name: pair.Name, Value: &pair.Value})
	}
	return patch
}

// detail reads a member that is about a line's registers.
func (p *parser) detail(name string, d *cart.Details, allowed pricingAllowed) {
	switch name {
	case "metadata":
		d.Metadata = p.metadata()
		return
	case "unit_price":
		d.UnitPrice = p.money()
	case "title":
		d.Title = new(p.string())
	case "image_url":
		d.ImageURL = new(p.string())
	}
	if !allowed {
		p.invalid("setting unit_price, title or image_url requires an API key with the storefront scope")
	}
}

// anySKU stands in for one that was refused: package cart looks at no options without a SKU.
const placeholderSKU = "?"

func (p *parser) sku() string {
	if sku := p.string(); sku != "" {
		return sku
	}
	p.invalid("the SKU must not be blank")
	return placeholderSKU
}

var lineItemFields = []string{"sku", "quantity", "options", "unit_price", "title", "image_url", "metadata"}

// lineItem reads the body of an add.
func (p *parser) lineItem(allowed pricingAllowed) cart.Add {
	c := cart.Add{Quantity: 1}
	ok := p.fields(lineItemFields, func(name string) {
		switch name {
		case "sku":
			c.Line.SKU = p.sku()
		case "quantity":
			c.Quantity = p.integer()
		case "options":
			c.Line.Options = p.strings()
		default:
			p.detail(name, &c.Details, allowed)
		}
	})
	if ok && c.Line.SKU == "" {
		p.invalidMember("sku", "sku is required")
		c.Line.SKU = placeholderSKU
	}
	return c
}

// newCart reads the body of a creation.
func (p *parser) newCart(allowed pricingAllowed) (currency string, steps []cart.Step) {
	p.layout.list = "/line_items"
	ok := p.fields([]string{"currency", "line_items"}, func(name string) {
		if name == "line_items" {
			p.array(func(int) { steps = append(steps, cart.Step{Command: p.lineItem(allowed)}) })
			return
		}
		currency = p.string()
		if err := rules.CheckCurrency(truncate(currency)); err != nil {
			p.invalid("%s", problemOf(err).detail)
		}
	})
	if ok && currency == "" {
		p.invalidMember("currency", "currency is required")
	}
	return currency, steps
}

// cartPatch reads the body of a change of the whole cart.
func (p *parser) cartPatch() (c cart.Update) {
	p.object(func(name string) {
		switch name {
		case "note":
			c.Note = new(p.stringOrNull())
		case "email":
			c.Email = new(p.stringOrNull())
		case "metadata":
			c.Metadata = p.mergePatch()
		default:
			p.unknown(name)
		}
	})
	return c
}

// linePatch reads the body of a change of a line that is in the cart.
func (p *parser) linePatch(line cart.LineRef, maxDelta int64) []cart.Step {
	var quantity, delta *int64
	described := false
	describe := cart.Describe{Line: line}
	p.object(func(name string) {
		switch name {
		case "quantity":
			n := p.integer()
			quantity = &n
		case "quantity_delta":
			n := p.integer()
			if n < -maxDelta || n > maxDelta {
				p.invalid("quantity_delta is %d, but must be between %d and %d", n, -maxDelta, maxDelta)
			}
			delta, p.layout.delta = &n, true
		case "metadata":
			describe.Metadata, described = p.mergePatch(), true
		default:
			p.unknown(name)
		}
	})
	// The description comes first: a line that its quantity removes has none.
	steps := []cart.Step{{Command: describe}}
	switch {
	case quantity != nil && delta != nil:
		p.invalid("quantity and quantity_delta cannot be combined")
	case quantity == nil && delta == nil && !described:
		p.invalid("one of quantity, quantity_delta or metadata is required")
	case quantity != nil:
		steps = append(steps, cart.Step{Command: cart.Set{Line: line, Quantity: *quantity}})
	case delta != nil && *delta > 0:
		steps = append(steps, cart.Step{Command: cart.Add{Line: line, Quantity: *delta}})
	case delta != nil && *delta < 0:
		steps = append(steps, cart.Step{Command: cart.Decrement{Line: line, Quantity: -*delta}})
	}
	if describe.Metadata.Empty() && len(steps) > 1 {
		steps = steps[1:]
	}
	return steps
}

var (
	operationTypes  = []string{"add", "set", "decrement", "remove", "clear"}
	operationFields = append([]string{"type", "operation_id", "line_item_id"}, lineItemFields...)
)

// operation is one of a list of operations: the step, and what its result repeats.
type operation struct {
	step cart.Step
	kind string
	id   string      // as in the request, or empty
	line cart.LineID // as in the request, or zero
}

// operations reads the body of a list of operations.
func (p *parser) operations(allowed pricingAllowed) (list []operation) {
	p.layout.list = "/operations"
	ok := p.fields([]string{"operations"}, func(string) {
		p.array(func(i int) {
			if i == cart.MaxOperations {
				p.invalid("a batch can contain at most %d operations", cart.MaxOperations)
				p.abort()
				return
			}
			list = append(list, p.operation(allowed))
		})
	})
	if ok && len(list) == 0 {
		p.invalidMember("operations", "at least one operation is required")
	}
	return list
}

func stepsOf(operations []operation) []cart.Step {
	steps := make([]cart.Step, len(operations))
	for i, o := range operations {
		steps[i] = o.step
	}
	return steps
}

func (p *parser) operation(allowed pricingAllowed) (o operation) {
	var line cart.LineRef
	var details cart.Details
	var byID, counted, detailed bool
	n := int64(1)
	ok := p.fields(operationFields, func(name string) {
		switch name {
		case "type":
			if o.kind = p.string(); !slices.Contains(operationTypes, o.kind) {
				p.invalid("type must be one of %s", strings.Join(operationTypes, ", "))
			}
		case "operation_id":
			o.id = p.string()
			if o.step.Key = strings.ToLower(o.id); !isUUID(o.step.Key) {
				p.invalid("operation_id must be a UUID")
			}
		case "line_item_id":
			var err error
			if line.ID, err = cart.ParseLineID(p.string()); err != nil {
				p.invalid("line_item_id is not a valid line item ID")
			}
			o.line, byID = line.ID, true
		case "sku":
			line.SKU = p.sku()
		case "options":
			line.Options = p.strings()
		case "quantity":
			n, counted = p.integer(), true
		default:
			p.detail(name, &details, allowed)
			detailed = true
		}
	})
	o.step.Command = commandOf(o.kind, line, n, details)
	if !ok {
		return o
	}
	switch bySKU := line.SKU != ""; {
	case !slices.Contains(operationTypes, o.kind):
		p.invalidMember("type", "type is required")
	case o.kind == "clear" && (byID || bySKU || line.Options != nil):
		p.invalid("clear applies to all lines and does not accept line_item_id, sku or options")
	case o.kind != "clear" && byID == bySKU:
		p.invalid("exactly one of line_item_id and sku is required")
	case byID && line.Options != nil:
		p.invalid("options can be combined with sku, but not with line_item_id")
	case detailed && o.kind != "add" && o.kind != "set":
		p.invalid("only add and set operations accept unit_price, title, image_url and metadata")
	}
	switch {
	case counted && (o.kind == "remove" || o.kind == "clear"):
		p.invalidMember("quantity", o.kind+" does not accept a quantity")
	case !counted && o.kind == "set":
		p.invalidMember("quantity", "set requires a quantity")
	}
	return o
}

// commandOf returns the command of an operation. One of an unknown type is checked as a set, which has the widest ranges.
func commandOf(kind string, line cart.LineRef, quantity int64, details cart.Details) cart.Command {
	switch kind {
	case "add":
		return cart.Add{Line: line, Quantity: quantity, Details: details}
	case "decrement":
		return cart.Decrement{Line: line, Quantity: quantity}
	case "remove":
		return cart.Remove{Line: line}
	case "clear":
		return cart.Clear{}
	}
	return cart.Set{Line: line, Quantity: quantity, Details: details}
}

// isUUID reports whether s is a UUID in lower case. [RFC 9562]
func isUUID(s string) bool {
	if len(s) != 36 {
		return false
	}
	for i := range len(s) {
		switch c := s[i]; {
		case i == 8 || i == 13 || i == 18 || i == 23:
			if c != '-' {
				return false
			}
		case (c < '0' || c > '9') && (c < 'a' || c > 'f'):
			return false
		}
	}
	return true
}

// merge reads the body of a merge.
func (p *parser) merge() (m CartMerge) {
	ok := p.fields([]string{"cart_id", "token", "cart_context"}, func(name string) {
		switch value := p.string(); name {
		case "cart_id":
			m.CartID = value
		case "token":
			m.Token = value
		default:
			m.CartContext = &value
		}
	})
	if ok && m.CartID == "" {
		p.invalidMember("cart_id", "the guest cart's cart_id is required")
	}
	if ok && m.Token == "" {
		p.invalidMember("token", "the guest cart's token is required")
	}
	return m
}

// completion reads the body of a completion, which may have none.
func (p *parser) completion() (order string) {
	if len(p.data) == 0 {
		return ""
	}
	p.fields([]string{"order_id"}, func(string) {
		if order = p.string(); order == "" {
			p.invalid("order_id must not be empty")
		}
	})
	return order
}

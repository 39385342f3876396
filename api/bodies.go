package api

import (
	"slices"
	"strings"
	"uuid"

	"cartd/api/client"
	"cartd/api/internal/strictjson"
	"cartd/cart/rules"
)

// The parser methods below decode request bodies into commands. Package cart checks value ranges and everything that
// depends on the cart's state. If a body has field errors, its commands must not be executed; they serve only to find
// range errors for the same response.

// pricingAllowed says whether the caller may set prices, titles and images.
type pricingAllowed bool

// singleStep returns c as a one-element list of steps, using the parser's storage to avoid an allocation.
func (p *parser) singleStep(c rules.Command) []rules.Step {
	p.step[0].Command = c
	return p.step[:]
}

func (p *parser) money() *rules.Money {
	m := &rules.Money{}
	var amount, currency bool
	ok := p.Object(func(name string) {
		switch name {
		case "amount":
			m.Amount, amount = p.Integer(), true
		case "currency":
			m.Currency, currency = p.Text(), true
		default:
			p.Unknown(name, "amount", "currency")
		}
	})
	if !ok || !amount || !currency {
		p.Invalid("the fields amount and currency are both required")
		return nil
	}
	return m
}

// strings parses an object of string values. It skips members whose value is null.
func (p *parser) strings() (pairs []rules.Pair) {
	p.Object(func(name string) {
		if !p.Null() {
			pairs = append(pairs, rules.Pair{Name: name, Value: p.Text()})
		}
	})
	return pairs
}

func (p *parser) stringOrNull() *string {
	if p.Null() {
		return nil
	}
	return new(p.Text())
}

// mergePatch parses a JSON merge patch of metadata. A null value deletes one key, and null in place of the object
// deletes all keys.
func (p *parser) mergePatch() (patch rules.MetadataPatch) {
	if p.Null() {
		patch.DropAll = true
		return patch
	}
	p.Object(func(name string) {
		patch.Edits = append(patch.Edits, rules.MetadataEdit{Name: name, Value: p.stringOrNull()})
	})
	return patch
}

// metadata parses the metadata of an add, which can set keys but not delete them.
func (p *parser) metadata() (patch rules.MetadataPatch) {
	for _, pair := range p.strings() {
		patch.Edits = append(patch.Edits, rules.MetadataEdit{Name: pair.Name, Value: &pair.Value})
	}
	return patch
}

// detail parses the named field (metadata, unit_price, adjustable, hold_price, title or image_url) into d. All but
// metadata are field errors unless the caller is allowed to set prices.
func (p *parser) detail(name string, d *rules.Details, allowed pricingAllowed) {
	switch name {
	case "metadata":
		d.Metadata = p.metadata()
		return
	case "unit_price":
		d.UnitPrice = p.money()
		if d.UnitPrice == nil {
			d.UnitPrice = &placeholderPrice
		}
	case "adjustable":
		d.Adjustable = p.priceFlag(name, allowed)
		return
	case "hold_price":
		d.HoldPrice = p.priceFlag(name, allowed)
		return
	case "title":
		d.Title = new(p.Text())
	case "image_url":
		d.ImageURL = new(p.Text())
	}
	if !allowed {
		// cartload looks for "not taken from this caller".
		p.Invalid("the fields unit_price, title and image_url are not taken from this caller; setting them requires an API key with the storefront scope")
	}
}

// priceFlag parses a boolean field that qualifies a price.
func (p *parser) priceFlag(name string, allowed pricingAllowed) bool {
	value := p.Boolean()
	if !allowed {
		p.Invalid("the field %s requires an API key with the storefront scope", name)
	}
	return value
}

// placeholderPrice replaces an invalid price, so that it is not also reported as missing.
var placeholderPrice = rules.Money{Currency: "EUR"}

// placeholderSKU replaces a missing or invalid SKU, because package cart validates a line's options only if the line
// has a SKU.
const placeholderSKU = "?"

func (p *parser) sku() string {
	if sku := p.Text(); sku != "" {
		return sku
	}
	p.Invalid("the SKU must not be blank")
	return placeholderSKU
}

var lineItemFields = []string{"sku", "quantity", "options", "unit_price", "title", "image_url", "metadata", "adjustable", "hold_price"}

// lineItem parses a LineItemAdd object.
func (p *parser) lineItem(allowed pricingAllowed) rules.Add {
	c := rules.Add{Quantity: 1}
	ok := p.Fields(lineItemFields, func(name string) {
		switch name {
		case "sku":
			c.Line.SKU = p.sku()
		case "quantity":
			c.Quantity = p.Integer()
		case "options":
			c.Line.Options = p.strings()
		default:
			p.detail(name, &c.Details, allowed)
		}
	})
	if ok && c.Line.SKU == "" {
		p.InvalidMember("sku", "the field sku is required")
		c.Line.SKU = placeholderSKU
	}
	return c
}

// newCart parses the body of a request to create a cart.
func (p *parser) newCart(allowed pricingAllowed) (currency string, steps []rules.Step) {
	p.layout.list = "/line_items"
	ok := p.Fields([]string{"currency", "line_items"}, func(name string) {
		if name == "line_items" {
			p.Array(func(int) { steps = append(steps, rules.Step{Command: p.lineItem(allowed)}) })
			return
		}
		currency = p.Text()
		if err := rules.CheckCurrency(strictjson.Truncate(currency)); err != nil {
			p.Invalid("%s", problemOf(err).detail)
		}
	})
	if ok && currency == "" {
		p.InvalidMember("currency", "the field currency is required")
	}
	return currency, steps
}

// address parses an Address object, or returns nil for null.
func (p *parser) address() *rules.Address {
	if p.Null() {
		return nil
	}
	a := new(rules.Address)
	if !p.Fields(addressFields, func(name string) { *fieldsOf(a)[slices.Index(addressFields, name)] = p.Text() }) {
		return nil
	}
	return a
}

// cartPatch parses a CartPatch body.
func (p *parser) cartPatch() (c rules.Update) {
	p.Object(func(name string) {
		switch name {
		case "note":
			c.Note = new(p.stringOrNull())
		case "email":
			c.Email = new(p.stringOrNull())
		case "shipping_address":
			c.ShippingAddress = new(p.address())
		case "billing_address":
			c.BillingAddress = new(p.address())
		case "shipping_option":
			c.ShippingOption = new(p.stringOrNull())
		case "metadata":
			c.Metadata = p.mergePatch()
		default:
			p.Unknown(name, "note", "email", "shipping_address", "billing_address", "shipping_option", "metadata")
		}
	})
	return c
}

// linePatch parses a LineItemPatch body into the steps that update an existing line. maxDelta bounds the absolute value
// of quantity_delta.
func (p *parser) linePatch(line rules.LineRef, maxDelta int64, allowed pricingAllowed) []rules.Step {
	var quantity, delta *int64
	var described bool
	var flag string    // the name of a field that requires unit_price
	var nulls []string // the quantity fields that are null
	describe := rules.Describe{Line: line}
	p.Object(func(name string) {
		isQuantity := name == "quantity" || name == "quantity_delta"
		if isQuantity && p.Null() {
			nulls = append(nulls, name)
			return
		}

		switch name {
		case "quantity":
			n := p.Integer()
			quantity = &n
		case "quantity_delta":
			n := p.Integer()
			if n < -maxDelta || n > maxDelta {
				p.Invalid("the field quantity_delta is %d, but must be between %d and %d", n, -maxDelta, maxDelta)
			}
			delta, p.layout.delta = &n, true
		case "metadata":
			describe.Metadata, described = p.mergePatch(), true
		case "unit_price":
			p.detail(name, &describe.Details, allowed)
		case "adjustable", "hold_price":
			if !p.Null() {
				flag = name
				p.detail(name, &describe.Details, allowed)
			}
		default:
			p.Unknown(name, "quantity", "quantity_delta", "metadata", "unit_price", "adjustable", "hold_price")
		}
	})
	priced := describe.UnitPrice != nil
	// Update the price and metadata first, because the quantity change may remove the line.
	steps := []rules.Step{{Command: describe}}
	counted := quantity != nil || delta != nil
	empty := !counted && !described && !priced
	switch {
	case empty && len(nulls) > 0:
		for _, name := range nulls {
			p.InvalidMember(name, "expected an integer")
		}
	case quantity != nil && delta != nil:
		p.Invalid("the fields quantity and quantity_delta cannot be combined")
	case flag != "" && !priced: // also if it is false, which would not withdraw the flag
		p.InvalidMember(flag, "the field "+flag+" belongs to a price; send it with unit_price")
	case empty:
		p.Invalid("one of quantity, quantity_delta, unit_price or metadata is required")
	case quantity != nil:
		steps = append(steps, rules.Step{Command: rules.Set{Line: line, Quantity: *quantity}})
	case delta != nil && *delta > 0:
		steps = append(steps, rules.Step{Command: rules.Add{Line: line, Quantity: *delta}})
	case delta != nil && *delta < 0:
		steps = append(steps, rules.Step{Command: rules.Decrement{Line: line, Quantity: -*delta}})
	}
	if describe.Metadata.Empty() && !priced && len(steps) > 1 {
		steps = steps[1:]
	}
	return steps
}

var (
	operationTypes  = []string{"add", "set", "decrement", "remove", "clear"}
	operationFields = append([]string{"type", "operation_id", "line_item_id"}, lineItemFields...)
)

// operation is one element of a batch: the step to execute, and the request fields that its result echoes.
type operation struct {
	step rules.Step
	kind string
	id   string       // operation_id as sent, or empty
	line rules.LineID // line_item_id as sent, or zero
}

// operations parses an OperationBatch body.
func (p *parser) operations(allowed pricingAllowed) (list []operation) {
	p.layout.list = "/operations"
	ok := p.Fields([]string{"operations"}, func(string) {
		p.Array(func(i int) {
			if i == rules.MaxOperations {
				p.Invalid("a batch can contain at most %d operations", rules.MaxOperations)
				p.Abort()
				return
			}
			list = append(list, p.operation(allowed))
		})
	})
	if ok && len(list) == 0 {
		p.InvalidMember("operations", "at least one operation is required")
	}
	return list
}

func stepsOf(operations []operation) []rules.Step {
	steps := make([]rules.Step, len(operations))
	for i, o := range operations {
		steps[i] = o.step
	}
	return steps
}

func (p *parser) operation(allowed pricingAllowed) (o operation) {
	var line rules.LineRef
	var details rules.Details
	var byID, counted, detailed bool
	n := int64(1)
	ok := p.Fields(operationFields, func(name string) {
		switch name {
		case "type":
			o.kind = p.Text()
			if !slices.Contains(operationTypes, o.kind) {
				p.Invalid("the field type must be one of %s", strings.Join(operationTypes, ", "))
			}
		case "operation_id":
			o.id = p.Text()
			o.step.Key = strings.ToLower(o.id)
			if !isUUID(o.step.Key) {
				p.Invalid("the field operation_id must be a UUID")
			}
		case "line_item_id":
			var err error
			line.ID, err = rules.ParseLineID(p.Text())
			if err != nil {
				p.Invalid("the field line_item_id is not a valid line item ID")
			}
			o.line, byID = line.ID, true
		case "sku":
			line.SKU = p.sku()
		case "options":
			line.Options = p.strings()
		case "quantity":
			n, counted = p.Integer(), true
		default:
			p.detail(name, &details, allowed)
			detailed = true
		}
	})
	o.step.Command = commandOf(o.kind, line, n, details)
	if !ok {
		return o
	}
	bySKU := line.SKU != ""
	namesLine := byID || bySKU || line.Options != nil
	takesQuantity := o.kind != "remove" && o.kind != "clear"
	switch {
	case !slices.Contains(operationTypes, o.kind):
		p.InvalidMember("type", "the field type is required")
	case o.kind == "clear" && namesLine:
		p.Invalid("a clear operation applies to all lines and does not accept line_item_id, sku or options")
	case o.kind != "clear" && byID == bySKU:
		p.Invalid("exactly one of line_item_id and sku is required")
	case byID && line.Options != nil:
		p.Invalid("the field options can be combined with sku, but not with line_item_id")
	case detailed && o.kind != "add" && o.kind != "set":
		p.Invalid("only add and set operations accept unit_price, adjustable, hold_price, title, image_url and metadata")
	}
	switch {
	case counted && !takesQuantity:
		p.InvalidMember("quantity", o.kind+" does not accept a quantity")
	case !counted && o.kind == "set":
		p.InvalidMember("quantity", "a set operation requires a quantity")
	}
	return o
}

// commandOf returns the command for an operation of the given type. An unknown type becomes a set, which has the widest
// ranges, so that the other fields can still be validated.
func commandOf(kind string, line rules.LineRef, quantity int64, details rules.Details) rules.Command {
	switch kind {
	case "add":
		return rules.Add{Line: line, Quantity: quantity, Details: details}
	case "decrement":
		return rules.Decrement{Line: line, Quantity: quantity}
	case "remove":
		return rules.Remove{Line: line}
	case "clear":
		return rules.Clear{}
	}
	return rules.Set{Line: line, Quantity: quantity, Details: details}
}

// isUUID reports whether s is a UUID in the usual form, with hyphens. [uuid.Parse] accepts other forms too, which would give
// one operation several keys.
func isUUID(s string) bool {
	const length = 36
	_, err := uuid.Parse(s)
	return err == nil && len(s) == length
}

// merge parses the body of a login merge request.
func (p *parser) merge() (m client.CartMerge) {
	ok := p.Fields([]string{"cart_id", "token", "cart_context"}, func(name string) {
		switch value := p.Text(); name {
		case "cart_id":
			m.CartID = value
		case "token":
			m.Token = value
		default:
			m.CartContext = &value
		}
	})
	if ok && m.CartID == "" {
		p.InvalidMember("cart_id", "the guest cart's cart_id is required")
	}
	if ok && m.Token == "" {
		p.InvalidMember("token", "the guest cart's token is required")
	}
	return m
}

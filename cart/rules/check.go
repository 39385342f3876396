package rules

import (
	"cmp"
	"fmt"
	"strings"
)

// CheckBatch is like [Limits.Check], but also limits a request to [MaxOperations] steps.
func (l Limits) CheckBatch(steps []Step) error {
	if len(steps) > MaxOperations {
		return invalid("", "the request has %d operations; at most %d are allowed", len(steps), MaxOperations)
	}
	return l.Check(steps)
}

// CheckNewCart is like [Limits.Check] for the initial steps of a new cart. It also checks the currency, and that there
// are no more steps than l.Lines.
func (l Limits) CheckNewCart(currency string, steps []Step) error {
	if err := CheckCurrency(currency); err != nil {
		return err
	}
	if len(steps) > l.Lines {
		return &Error{Reason: TooManyLines, Detail: fmt.Sprintf("the cart would have %d lines; at most %d are allowed", len(steps), l.Lines)}
	}
	return l.Check(steps)
}

// Check validates the values in steps that do not depend on the cart's state. Pass its error to [Faults] to list the
// invalid values.
func (l Limits) Check(steps []Step) error {
	var failures stepErrors
	for i, step := range steps {
		for _, fault := range step.Command.check(l) {
			failures.add(fault, i)
		}
	}
	return failures.err()
}

// faults collects one validation error for each invalid value of a command.
type faults []*Error

func (c Add) check(limits Limits) (f faults) {
	f.line(c.Line, CanonicalSKU)
	f.quantity(c.Quantity, 1, limits.Quantity)
	f.details(c.Details)
	return f
}

func (c Set) check(limits Limits) (f faults) {
	if c.Quantity > 0 {
		f.line(c.Line, CanonicalSKU)
	} else {
		f.line(c.Line, lineSKU)
	}
	f.quantity(c.Quantity, 0, limits.Quantity)
	f.details(c.Details)
	return f
}

func (c Decrement) check(limits Limits) (f faults) {
	f.line(c.Line, lineSKU)
	f.quantity(c.Quantity, 1, limits.Quantity)
	return f
}

func (c Remove) check(Limits) (f faults) {
	f.line(c.Line, lineSKU)
	return f
}

func (Touch) check(Limits) faults { return nil }
func (Clear) check(Limits) faults { return nil }
func (Reset) check(Limits) faults { return nil }

func (c Describe) check(Limits) (f faults) {
	f.line(c.Line, lineSKU)
	f.details(c.Details)
	return f
}

func (c PutCode) check(Limits) (f faults) {
	code := Trim(c.Code)
	valid := f.text("", "the code", code, identifier, MaxCode)
	dotSegment := code == "." || code == ".."
	if valid && dotSegment {
		f.add("", "the code %q is not allowed, because it cannot be used in a URL path to remove it", code)
	}
	return f
}

func (c RemoveCode) check(Limits) (f faults) {
	f.text("", "the code", cmp.Or(Trim(c.Code), c.Code), identifier, MaxCode)
	return f
}

func (c Update) check(Limits) (f faults) {
	if c.Note != nil && *c.Note != nil {
		f.text("/note", "the note", **c.Note, prose, MaxNote)
	}
	if email := trimmed(c.Email); email != "" && f.text("/email", "the email address", email, identifier, MaxEmail) && !isAddress(email) {
		f.add("/email", "the value is not a valid email address")
	}
	f.address("/shipping_address", c.ShippingAddress)
	f.address("/billing_address", c.BillingAddress)
	if option := trimmed(c.ShippingOption); option != "" {
		f.text("/shipping_option", "the shipping option", option, identifier, MaxShippingOption)
	}
	f.metadata(c.Metadata)
	return f
}

// first returns the first error, or nil.
func (f *faults) first() error {
	if len(*f) == 0 {
		return nil
	}
	return (*f)[0]
}

func (f *faults) add(pointer, format string, args ...any) {
	if len(*f) < MaxFaults {
		*f = append(*f, invalid(pointer, format, args...))
	}
}

func (f *faults) text(pointer, what, text string, kind textKind, limit int) (good bool) {
	problem := kind.violation(text, limit)
	if problem != "" {
		f.add(pointer, "%s %s", what, problem)
	}
	return problem == ""
}

var pointerEscaper = strings.NewReplacer("~", "~0", "/", "~1")

// pair validates the name and value of p, an option or metadata entry in the JSON object at pointer, and adds at most
// one error to f. maxName and maxValue are lengths in bytes.
func (f *faults) pair(pointer string, p Pair, maxName, maxValue int) {
	what, problem := "the name", identifier.violation(p.Name, maxName)
	if problem == "" {
		what, problem = "the value", prose.violation(p.Value, maxValue)
	}
	if problem != "" {
		f.add(pointer+"/"+pointerEscaper.Replace(p.Name), "%s %s", what, problem)
	}
}

func (f *faults) quantity(n, low, high int64) {
	if n < low || n > high {
		f.add("/quantity", "the quantity is %d; it must be between %d and %d", n, low, high)
	}
}

func (f *faults) line(r LineRef, spelling func(sku string) string) {
	if r.SKU == "" {
		return
	}
	before, sku := len(*f), spelling(r.SKU)
	f.text("/sku", "the SKU", sku, identifier, MaxSKU)
	if len(r.Options) > MaxOptions {
		f.add("/options", "the line has %d options; at most %d are allowed", len(r.Options), MaxOptions)
		return
	}
	size, options := len(sku), sorted(r.Options)
	for i, o := range options {
		f.pair("/options", o, MaxOptionName, MaxOptionValue)
		if i > 0 && o.Name == options[i-1].Name {
			f.add("/options/"+pointerEscaper.Replace(o.Name), "the option appears more than once")
		}
		size += 1 + len(o.Name) + 1 + len(o.Value) // the same layout as lineKey
	}
	if size > MaxLineKey && len(*f) == before {
		f.add("/options", "the SKU and options total %d bytes; at most %d are allowed", size, MaxLineKey)
	}
}

func (f *faults) details(d Details) {
	if d.UnitPrice != nil {
		f.price("/unit_price/amount", d.UnitPrice.Amount)
		if _, known := Decimals(d.UnitPrice.Currency); !known {
			f.add("/unit_price/currency", unknownCurrency, d.UnitPrice.Currency)
		}
	}
	if d.Adjustable && d.UnitPrice == nil {
		f.add("/adjustable", "the field adjustable belongs to a price, so it must be sent together with unit_price")
	}
	if d.HoldPrice && d.UnitPrice == nil {
		f.add("/hold_price", "the field hold_price belongs to a price, so it must be sent together with unit_price")
	}
	if d.Title != nil {
		f.text("/title", "the title", *d.Title, oneLine, MaxTitle)
	}
	if d.ImageURL != nil && f.text("/image_url", "the URL", *d.ImageURL, identifier, MaxImageURL) && !isImageURL(*d.ImageURL) {
		f.add("/image_url", "the image URL must be an absolute http or https URL")
	}
	f.metadata(d.Metadata)
}

func (f *faults) price(pointer string, amount int64) {
	if amount < 0 || amount > MaxPrice {
		f.add(pointer, "the price is %d; it must be between 0 and %d minor units", amount, int64(MaxPrice))
	}
}

func (f *faults) metadata(p MetadataPatch) {
	written := 0
	for _, m := range p.Edits {
		f.pair("/metadata", Pair{m.Name, valueOf(m.Value)}, MaxMetadataName, MaxMetadataValue)
		if m.Value != nil {
			written++
		}
	}
	if written > maxMetadataWrites {
		f.add("/metadata", "the metadata has %d entries; at most %d are allowed", written, MaxMetadata)
	}
}

// CheckMetadata returns an [Invalid] error if entries, the JSON object at pointer, exceed the bounds on metadata.
func CheckMetadata(pointer string, entries []Pair) error {
	if len(entries) > MaxMetadata {
		return invalid(pointer, "the metadata has %d entries; at most %d are allowed", len(entries), MaxMetadata)
	}
	var f faults
	for _, p := range entries {
		f.pair(pointer, p, MaxMetadataName, MaxMetadataValue)
	}
	return f.first()
}

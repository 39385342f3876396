package rules

import (
	"strconv"

	"cartd/crdt"
)

// Details holds new values for the registers of a line. A nil field leaves its register unchanged.
type Details struct {
	UnitPrice *Money
	Title     *string
	ImageURL  *string
	Metadata  MetadataPatch
	// Adjustable lets the shopper change the quantity at UnitPrice, which a back end sets. A later price does not
	// inherit it.
	Adjustable bool
	// HoldPrice makes UnitPrice a back-end price even if it equals the price in the products file, so that it does not
	// follow the file. A later price does not inherit it.
	HoldPrice bool
}

// MetadataPatch is a JSON merge patch (RFC 7396) for metadata.
type MetadataPatch struct {
	DropAll bool // delete all existing entries first
	Edits   []MetadataEdit
}

// Empty reports whether the patch has no edits and does not set DropAll.
func (p MetadataPatch) Empty() bool { return !p.DropAll && len(p.Edits) == 0 }

// MetadataEdit sets one metadata entry, or deletes it if Value is nil.
type MetadataEdit struct {
	Name  string
	Value *string
}

// write adds the details to d as register writes for the line with the given key. They override earlier writes of the
// same event. It returns a WrongCurrency error if the price is not in the cart's currency.
func (c Details) write(e *edit, d *crdt.Delta, key string) error {
	if c.UnitPrice != nil {
		if currency := CurrencyOf(e.state); c.UnitPrice.Currency != currency {
			return &Error{
				Reason: WrongCurrency, Pointer: "/unit_price/currency",
				Detail: "the price is in " + c.UnitPrice.Currency + ", but the cart's currency is " + currency,
			}
		}
		flag := ""
		if c.Adjustable {
			flag = adjustableMark
		}
		e.writePrice(d, key, c.UnitPrice.Amount)
		if e.ownPrice(key, c) {
			e.event.WriteLine(d, key, registerOwnPrice, flag, false)
		}
	}
	if c.Title != nil {
		e.event.WriteLine(d, key, registerTitle, *c.Title, false)
	}
	if c.ImageURL != nil {
		e.event.WriteLine(d, key, registerImage, *c.ImageURL, false)
	}
	var registers crdt.Registers
	if l := e.state.Line(key); l != nil {
		registers = l.Registers
	}
	c.Metadata.write(registers, func(name string, value *string) {
		e.event.WriteLine(d, key, name, valueOf(value), value == nil)
	})
	return nil
}

func (e *edit) writePrice(d *crdt.Delta, key string, amount int64) {
	e.event.WriteLine(d, key, registerPrice, strconv.FormatInt(amount, 10), false)
}

func (c Details) empty() bool {
	return c.UnitPrice == nil && c.Title == nil && c.ImageURL == nil && c.Metadata.Empty()
}

// write calls the callback for each register that the patch sets or deletes; a nil value means deletion. It passes on
// every assignment, even of the current value, but skips the deletion of an entry that is not in registers.
func (p MetadataPatch) write(registers crdt.Registers, write func(name string, value *string)) {
	if p.DropAll {
		for name := range metadataOf(registers) {
			write(prefixMetadata+name, nil)
		}
	}
	for _, m := range p.Edits {
		name := prefixMetadata + m.Name
		if _, ok := registers.Get(name); ok || m.Value != nil { // skip deletions of absent entries
			write(name, m.Value)
		}
	}
}

// valueOf returns the register value for an optional string: "" for nil, which stands for a deletion.
func valueOf(value *string) string {
	if value == nil {
		return ""
	}
	return *value
}

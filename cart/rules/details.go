package rules

import (
	"strconv"

	"cartd/crdt"
)

// Details are the registers of a line; nil leaves one as it is.
type Details struct {
	UnitPrice *Money
	Title     *string
	ImageURL  *string
	Metadata  MetadataPatch
}

// MetadataPatch is a merge patch of metadata. [RFC 7396]
type MetadataPatch struct {
	DropAll bool // delete every entry
	Edits   []MetadataEdit
}

// Empty reports whether the patch changes nothing.
func (p MetadataPatch) Empty() bool { return !p.DropAll && len(p.Edits) == 0 }

// MetadataEdit writes an entry of metadata, or deletes it where Value is nil.
type MetadataEdit struct {
	Name  string
	Value *string
}

// write writes the details into the registers of the line of key, in place of what the event has written there so far.
func (c Details) write(e *edit, d *crdt.Delta, key string) error {
	if c.UnitPrice != nil {
		if currency := CurrencyOf(e.state); c.UnitPrice.Currency != currency {
			return &Error{
				Reason: WrongCurrency, Pointer: "/unit_price/currency",
				Detail: "the price is in " + c.UnitPrice.Currency + ", but the cart's currency is " + currency,
			}
		}
		e.writePrice(d, key, c.UnitPrice.Amount)
		if e.ownPrice(key, *c.UnitPrice) {
			e.event.WriteLine(d, key, registerOwnPrice, "", false)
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

// write calls write for each register that the patch changes; registers are those there are.
func (p MetadataPatch) write(registers crdt.Registers, write func(name string, value *string)) {
	if p.DropAll {
		for name := range metadataOf(registers) {
			write(prefixMetadata+name, nil)
		}
	}
	for _, m := range p.Edits {
		name := prefixMetadata + m.Name
		if _, ok := registers.Get(name); ok || m.Value != nil { // what is not there needs no deletion
			write(name, m.Value)
		}
	}
}

// valueOf returns the value that a register gets; that of a deleted one is empty.
func valueOf(value *string) string {
	if value == nil {
		return ""
	}
	return *value
}

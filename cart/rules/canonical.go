package rules

import (
	"cmp"
	"encoding/binary"
	"slices"
)

// appendText appends s in the canonical form of commands, from which operation ids are derived. That form must never
// change: text is prefixed with its length, numbers are varints, and an absent value is a 0 byte.

func appendText(b []byte, s string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}

func appendOptional(b []byte, s *string) []byte {
	if s == nil {
		return append(b, 0)
	}
	return appendText(append(b, 1), *s)
}

func appendPairs(b []byte, pairs []Pair) []byte {
	b = binary.AppendUvarint(b, uint64(len(pairs)))
	for _, p := range pairs {
		b = appendText(appendText(b, p.Name), p.Value)
	}
	return b
}

func (c Add) append(b []byte) []byte {
	return c.Details.append(binary.AppendVarint(c.Line.append(append(b, 'a')), c.Quantity))
}

func (c Set) append(b []byte) []byte {
	return c.Details.append(binary.AppendVarint(c.Line.append(append(b, 's')), c.Quantity))
}

func (c Decrement) append(b []byte) []byte {
	return binary.AppendVarint(c.Line.append(append(b, 'd')), c.Quantity)
}

func (c Remove) append(b []byte) []byte { return c.Line.append(append(b, 'r')) }

func (Touch) append(b []byte) []byte { return append(b, 'n') }

func (c Clear) append(b []byte) []byte { return append(b, 'c') }

func (Reset) append(b []byte) []byte { return append(b, 'z') }

func (c PutCode) append(b []byte) []byte { return appendText(append(b, 'p'), c.Code) }

func (c RemoveCode) append(b []byte) []byte { return appendText(append(b, 'q'), c.Code) }

func (c Describe) append(b []byte) []byte {
	return c.Details.append(c.Line.append(append(b, 'm')))
}

func (c Update) append(b []byte) []byte {
	if c.setsDelivery() { // a prefix, so that the form of other updates is the same in every release
		b = appendField(append(b, 'U'), c.ShippingOption)
		for _, address := range []**Address{c.ShippingAddress, c.BillingAddress} {
			if address == nil {
				b = append(b, 0)
			} else {
				b = appendOptional(append(b, 1), (*address).encode())
			}
		}
	}
	return appendMetadata(appendField(appendField(append(b, 'u'), c.Note), c.Email), c.Metadata)
}

func appendField(b []byte, field **string) []byte {
	if field == nil {
		return append(b, 0)
	}
	return appendOptional(append(b, 1), *field)
}

func (r LineRef) append(b []byte) []byte {
	return appendPairs(appendText(append(b, r.ID[:]...), r.SKU), sorted(r.Options))
}

func (c Details) append(b []byte) []byte {
	if c.HoldPrice {
		b = append(b, 3) // differs from all values of the next byte
	}
	if c.Adjustable {
		b = append(b, 2) // differs from both values of the next byte
	}
	if c.UnitPrice == nil {
		b = append(b, 0)
	} else {
		b = appendText(binary.AppendVarint(append(b, 1), c.UnitPrice.Amount), c.UnitPrice.Currency)
	}
	return appendMetadata(appendOptional(appendOptional(b, c.Title), c.ImageURL), c.Metadata)
}

func appendMetadata(b []byte, p MetadataPatch) []byte {
	dropAll := byte(0)
	if p.DropAll {
		dropAll = 1
	}
	b = append(b, dropAll)
	edits := slices.SortedFunc(slices.Values(p.Edits), func(x, y MetadataEdit) int { return cmp.Compare(x.Name, y.Name) })
	b = binary.AppendUvarint(b, uint64(len(edits)))
	for _, m := range edits {
		b = appendOptional(appendText(b, m.Name), m.Value)
	}
	return b
}

// Package slots maps cart ids to slots. A slot is the unit of placement and repair, so all nodes of all releases must
// use the same mapping.
package slots

// Count is the number of slots.
const Count = 1 << 12

// Of returns the slot of a cart: the first twelve bits of its id.
func Of(id [16]byte) int { return int(id[0])<<4 | int(id[1])>>4 }

// First returns the smallest id in slot.
func First(slot int) [16]byte { return Into([16]byte{}, slot) }

// Into returns id with its first twelve bits replaced, so that it falls into slot.
func Into(id [16]byte, slot int) [16]byte {
	id[0], id[1] = byte(slot>>4), byte(slot<<4)|id[1]&0xf
	return id
}

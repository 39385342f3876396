// Package slots says which slot a cart is in. A slot is the unit in which carts are placed on nodes and compared, so all
// nodes of all releases have to agree on it.
package slots

// Count is the number of slots.
const Count = 1 << 12

// Of returns the slot of a cart: the first twelve bits of its id.
func Of(id [16]byte) int { return int(id[0])<<4 | int(id[1])>>4 }

// First returns the least id of a slot.
func First(slot int) [16]byte { return Into([16]byte{}, slot) }

// Into returns an id, moved into a slot.
func Into(id [16]byte, slot int) [16]byte {
	id[0], id[1] = byte(slot>>4), byte(slot<<4)|id[1]&0xf
	return id
}

package replication

import "cartd/internal/pack"

// crossing is what goes from a process to another region: to one process there, or to the owners of a cart.
type crossing struct {
	to      uint64 // the region, by regionHash
	process uint64 // its start id; 0 for the owners of the cart
	from    uint64 // the region that it comes from
	origin  uint64 // the start id of who sent it
	ticket  uint64 // under which who holds it is to say so; or 0
	durable bool   // where it comes from; see also wantsBase
	item    item   // what goes there
}

// crosses reports whether items of a kind go to other regions.
func (k kind) crosses() bool {
	switch k {
	case kindMark, kindPart, kindRegion, kindCross, kindJam:
		return false
	}
	return true
}

// encode returns the encoding as an item. The id of the cart is in it once.
func (x *crossing) encode() []byte {
	it := x.wrap()
	return it.encode()
}

// wrap returns the crossing as an item.
func (x *crossing) wrap() item {
	b := make([]byte, 0, 4*9+1+3*9+len(x.item.body))
	b = pack.AppendUint(b, x.from)
	b = pack.AppendUint(b, x.origin)
	b = pack.AppendUint(b, x.ticket)
	b = pack.AppendBool(b, x.durable)
	b = pack.AppendUint(b, uint64(x.item.kind))
	b = pack.AppendUint(b, x.item.n)
	b = pack.AppendUint(b, x.item.m)
	b = append(b, x.item.body...)
	return item{kind: kindCross, id: x.item.id, n: x.to, m: x.process, body: b}
}

// decodeCrossing reads a crossing, whose body is shared with the item.
func decodeCrossing(it *item) (crossing, error) {
	r := newReader(it.body)
	x := crossing{to: it.n, process: it.m, from: r.Uint(), origin: r.Uint(), ticket: r.Uint(), durable: r.Bool()}
	k := r.Uint()
	if k == 0 || k >= uint64(kinds) || !kind(k).crosses() {
		r.Failf("an item of kind %d that crosses", k)
	}
	x.item = item{kind: kind(k), id: it.id, n: r.Uint(), m: r.Uint(), body: r.Rest()}
	switch {
	case r.Err() != nil:
	case x.from == x.to:
		r.Failf("it crosses to where it comes from")
	case x.origin == 0:
		r.Failf("it comes from nobody")
	case x.process == 0 && !x.toAll():
		r.Failf("an item of kind %d for all owners", k)
	case !x.item.fits() || !x.item.valid():
		r.Failf("an item of kind %d, with %d, %d and %d bytes, that crosses", k, x.item.n, x.item.m, len(x.item.body))
	}
	return x, r.Err()
}

// toAll reports whether it may be for all owners of the cart.
func (x *crossing) toAll() bool { return x.item.kind == kindDelta || x.item.kind == kindState }

// wantsBase reports whether it asks for a cart that a change builds on, and is no part of a session.
func (x *crossing) wantsBase() bool { return x.item.kind == kindWant && !x.durable }

// fits reports whether an item has only those fields that its kind has.
func (it *item) fits() bool {
	has := fieldsOf[it.kind]
	return (has&hasID != 0 || it.id == [16]byte{}) && (has&hasN != 0 || it.n == 0) &&
		(has&hasM != 0 || it.m == 0) && (has&hasBody != 0 || len(it.body) == 0)
}

package replication

import "cartd/internal/base/pack"

// envelope addresses an item to a remote region: to one process there, or to the owners of a cart.
type envelope struct {
	to      uint64 // the region, by regionHash
	process uint64 // its start id; 0 for the owners of the cart
	from    uint64 // the region that it comes from
	origin  uint64 // the start id of who sent it
	receipt uint64 // the number under which a holder is to confirm it; or 0
	durable bool   // where it comes from; see also pullsBase
	item    item   // what goes there
}

// relayable reports whether items of a kind go to other regions.
func (k kind) relayable() bool {
	switch k {
	case kindWatermark, kindPart, kindAdvert, kindEnvelope, kindCongestion:
		return false
	}
	return true
}

// encode returns the encoding as an item. The id of the cart is in it once.
func (x *envelope) encode() []byte {
	it := x.wrap()
	return it.encode()
}

// wrap returns the envelope as an item.
func (x *envelope) wrap() item {
	b := make([]byte, 0, 4*9+1+3*9+len(x.item.body))
	b = pack.AppendUint(b, x.from)
	b = pack.AppendUint(b, x.origin)
	b = pack.AppendUint(b, x.receipt)
	b = pack.AppendBool(b, x.durable)
	b = pack.AppendUint(b, uint64(x.item.kind))
	b = pack.AppendUint(b, x.item.n)
	b = pack.AppendUint(b, x.item.m)
	b = append(b, x.item.body...)
	return item{kind: kindEnvelope, id: x.item.id, n: x.to, m: x.process, body: b}
}

// decodeEnvelope reads an envelope, whose body is shared with the item.
func decodeEnvelope(it *item) (envelope, error) {
	r := newReader(it.body)
	x := envelope{to: it.n, process: it.m, from: r.Uint(), origin: r.Uint(), receipt: r.Uint(), durable: r.Bool()}
	k := r.Uint()
	if k == 0 || k >= uint64(kinds) || !kind(k).relayable() {
		r.Failf("item kind %d cannot be relayed between regions", k)
	}
	x.item = item{kind: kind(k), id: it.id, n: r.Uint(), m: r.Uint(), body: r.Rest()}
	switch {
	case r.Err() != nil:
	case x.from == x.to:
		r.Failf("envelope has the same source and destination region")
	case x.origin == 0:
		r.Failf("envelope has no sender")
	case x.process == 0 && !x.forOwners():
		r.Failf("item kind %d cannot be addressed to all owners", k)
	case !x.item.hasOnlyOwnFields() || !x.item.valid():
		r.Failf("invalid item in envelope: kind %d, n=%d, m=%d, body of %d bytes", k, x.item.n, x.item.m, len(x.item.body))
	}
	return x, r.Err()
}

// forOwners reports whether it may be for all owners of the cart.
func (x *envelope) forOwners() bool { return x.item.kind == kindDelta || x.item.kind == kindState }

// pullsBase reports whether it asks for a cart that a change builds on, and is no part of a session.
func (x *envelope) pullsBase() bool { return x.item.kind == kindPull && !x.durable }

// fits reports whether an item has only those fields that its kind has.
func (it *item) hasOnlyOwnFields() bool {
	has := fieldsOf[it.kind]
	return (has&hasID != 0 || it.id == [16]byte{}) && (has&hasN != 0 || it.n == 0) &&
		(has&hasM != 0 || it.m == 0) && (has&hasBody != 0 || len(it.body) == 0)
}

package replication

import "cartd/internal/base/pack"

// envelope wraps an item for delivery to a remote region. It is addressed either to one process or to all owners of the
// item's cart.
type envelope struct {
	to      uint64 // regionHash of the destination region
	process uint64 // start id of the recipient, or 0 for all owners of the cart
	from    uint64 // regionHash of the source region
	origin  uint64 // start id of the sender
	receipt uint64 // receipt number that a holder must send back, or 0 for none
	durable bool   // the payload is durable in the source region; see also pullsBase
	item    item   // the wrapped item
}

// relayable reports whether items of kind k may be sent to a remote region in an envelope.
func (k kind) relayable() bool {
	switch k {
	case kindWatermark, kindPart, kindAdvert, kindEnvelope, kindCongestion:
		return false
	}
	return true
}

// encode returns the wire encoding of the envelope. The cart id appears only once, in the outer item.
func (x *envelope) encode() []byte {
	it := x.wrap()
	return it.encode()
}

// wrap converts the envelope to an item of kindEnvelope.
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

// decodeEnvelope decodes and validates an item of kindEnvelope. The body of the wrapped item aliases it.body.
func decodeEnvelope(it *item) (envelope, error) {
	r := newReader(it.body)
	x := envelope{to: it.n, process: it.m, from: r.Uint(), origin: r.Uint(), receipt: r.Uint(), durable: r.Bool()}
	k := r.Uint()
	if !knownKind(k) || !kind(k).relayable() {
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

// forOwners reports whether the envelope carries a delta or a state. Only these may be addressed to all owners of a
// cart.
func (x *envelope) forOwners() bool { return x.item.kind == kindDelta || x.item.kind == kindState }

// pullsBase reports whether the envelope requests a cart because the base of a delta is missing. Such a pull has
// durable unset, which distinguishes it from the pulls of a repair session.
func (x *envelope) pullsBase() bool { return x.item.kind == kindPull && !x.durable }

// hasOnlyOwnFields reports whether all fields that the item's kind does not use are zero.
func (it *item) hasOnlyOwnFields() bool {
	var set fields
	if it.id != [16]byte{} {
		set |= hasID
	}
	if it.n != 0 {
		set |= hasN
	}
	if it.m != 0 {
		set |= hasM
	}
	if len(it.body) > 0 {
		set |= hasBody
	}
	return set&^fieldsOf[it.kind] == 0
}

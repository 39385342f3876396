package replication

import (
	"cartd/internal/base/pack"
)

// kind says what an item is.
type kind uint8

// What travels. The numbers are those on the wire.
const (
	kindDelta     kind = iota + 1 // body: the payload of a change of the cart
	kindState                     // body: the payload of the whole cart
	kindWatermark                 // body: what the sender knows of the safety of the cart
	kindPart                      // body: the bytes from m on of an encoded item that has n bytes

	kindFetch   // n: a request for the cart
	kindFetched // n: the request; body: the payload of the whole cart, if m is 1

	// Repair: n is the number of the session of who opened it. See repair.go.
	kindRoot     // m: a hash over the digests of some slots; body: which, and which are unindexed at the sender, see encodeSlots
	kindEqual    // the answer to a root: nothing differs
	kindLater    // the answer to a root: not now
	kindDigests  // the answer to a root: body: slots of those, and digests, see encodeDigests
	kindListing  // body: id and version of the carts from id on, in its slot; m tells of it, see listing
	kindListed   // the answer to a listing: m tells of it, see listed; id: where the next one begins
	kindVector   // an answer to a listing: body: the version vector of a cart
	kindPull     // the sender wants the whole cart
	kindFinish   // nothing is left to list; m is 1 if not every difference was dealt with
	kindFinished // the answer to a finish; m likewise

	// Between regions. See region_adverts.go and bridge_relay.go.
	kindAdvert     // what the sender tells of a region: m and body as advert has it
	kindEnvelope   // id, n, m, body: something that goes to another region, as envelope has it
	kindReceipt    // n: its number; m: 1 if the sender holds what came with it, 0 if it was refused; in envelopes only
	kindCongestion // n: a region to or from which envelopes wait, see bridge_congestion.go; from version 2 on

	kinds // one more than the last
)

// outlivesLink reports whether an item has a meaning on the next link too.
func (k kind) outlivesLink() bool { return k <= kindPart || k == kindEnvelope }

// fields says which of its fields an item has on the wire.
type fields uint8

const (
	hasID fields = 1 << iota
	hasN
	hasM
	hasBody
)

// fieldsOf tells the fields of the items of each kind.
var fieldsOf = [kinds]fields{
	kindDelta:      hasID | hasBody,
	kindState:      hasID | hasBody,
	kindWatermark:  hasID | hasBody,
	kindPart:       hasID | hasN | hasM | hasBody,
	kindFetch:      hasID | hasN,
	kindFetched:    hasID | hasN | hasM | hasBody,
	kindRoot:       hasN | hasM | hasBody,
	kindEqual:      hasN,
	kindLater:      hasN,
	kindDigests:    hasN | hasBody,
	kindListing:    hasID | hasN | hasM | hasBody,
	kindListed:     hasID | hasN | hasM,
	kindVector:     hasID | hasBody,
	kindPull:       hasID,
	kindFinish:     hasN | hasM,
	kindFinished:   hasN | hasM,
	kindAdvert:     hasM | hasBody,
	kindEnvelope:   hasID | hasN | hasM | hasBody,
	kindReceipt:    hasN | hasM,
	kindCongestion: hasN,
}

// item is one thing that travels: its kind on the wire, then those of its fields that the kind has.
type item struct {
	kind kind
	id   [16]byte
	n, m uint64
	body []byte
}

// allowedOnLink reports whether an item may be what a peer sends, of another region or not.
func (it *item) allowedOnLink(betweenRegions bool) bool {
	switch it.kind {
	case kindReceipt: // in envelopes only
		return false
	case kindAdvert, kindEnvelope, kindCongestion:
		return true
	}
	return !betweenRegions
}

// itemOverhead bounds the bytes of an encoded item without its body.
const itemOverhead = 1 + 2 + 16 + 9 + 9 + 5

func appendItem(b []byte, it *item) []byte {
	has := fieldsOf[it.kind]
	b = pack.AppendUint(b, uint64(it.kind))
	if has&hasID != 0 {
		b = pack.AppendBytes(b, it.id[:])
	}
	if has&hasN != 0 {
		b = pack.AppendUint(b, it.n)
	}
	if has&hasM != 0 {
		b = pack.AppendUint(b, it.m)
	}
	if has&hasBody != 0 {
		b = pack.AppendBytes(b, it.body)
	}
	return b
}

// encode returns an item's encoding.
func (it *item) encode() []byte {
	return appendItem(make([]byte, 0, itemOverhead+len(it.body)), it)
}

// item reads an item into it. Its body is shared with the bytes that are read.
func (r *reader) item(it *item) {
	*it = item{}
	k := r.Uint()
	if k == 0 || k >= uint64(kinds) {
		r.Failf("an item of kind %d", k)
		return
	}
	it.kind = kind(k)
	has := fieldsOf[it.kind]
	if has&hasID != 0 {
		r.ID(it.id[:])
	}
	if has&hasN != 0 {
		it.n = r.Uint()
	}
	if has&hasM != 0 {
		it.m = r.Uint()
	}
	if has&hasBody != 0 {
		it.body = r.Bytes(MaxPayload)
	}
	if r.Err() == nil && !it.valid() {
		r.Failf("an item of kind %d, with %d, %d and %d bytes", k, it.n, it.m, len(it.body))
	}
}

// valid reports whether the fields of an item fit each other.
func (it *item) valid() bool {
	switch it.kind {
	case kindPart:
		return it.n > minPiece && it.n <= maxItem && len(it.body) > 0 && it.m <= it.n-min(it.n, uint64(len(it.body)))
	case kindFetched:
		return it.m == 1 || it.m == 0 && len(it.body) == 0
	case kindRoot:
		_, _, _, err := decodeSlots(it.body)
		return err == nil
	case kindDigests:
		_, _, _, err := decodeDigests(it.body)
		return err == nil
	case kindListing:
		return it.m <= listingMore|listingPushOnly|listingUnsaved && (it.m&listingMore == 0 || len(it.body) > 0) && validListing(it.id, it.body)
	case kindListed:
		return it.m <= listedMore|listedFailed
	case kindFinish, kindFinished, kindReceipt:
		return it.m <= 1
	case kindAdvert:
		_, err := decodeAdvert(it)
		return err == nil
	case kindEnvelope:
		_, err := decodeEnvelope(it)
		return err == nil
	}
	return true
}

// identity returns kind and cart of an encoded item, without decoding the rest.
func identity(encoded []byte) (kind, [16]byte) {
	k := kind(encoded[0])
	var id [16]byte
	if fieldsOf[k]&hasID != 0 {
		copy(id[:], encoded[3:])
	}
	return k, id
}

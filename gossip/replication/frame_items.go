package replication

import "cartd/internal/base/pack"

// kind is the type of an item.
type kind uint8

// The item kinds, and what the fields of item mean for each. The values are part of the wire format.
const (
	kindDelta     kind = iota + 1 // body: the payload of a change to the cart
	kindState                     // body: the payload of the whole cart
	kindWatermark                 // body: up to which version the cart is saved or durable
	kindPart                      // body: the bytes at offset m of an encoded item of n bytes

	kindFetch   // requests the cart; n: request number, which may have the flag wantsVerdict
	kindFetched // response to a fetch; n: request number and verdict; body: the whole cart, if m is 1

	// Repair messages; see repair.go. n is the session number that the opener chose.
	kindRoot     // opens a session; m: hash of the slots' digests; body: sets of slots, see encodeSlots
	kindEqual    // response to a root: nothing differs
	kindLater    // response to a root: try again later
	kindDigests  // response to a root; body: slots and their digests, see encodeDigests
	kindListing  // body: ids and versions of the carts in one slot, starting at id; m: listing flags
	kindListed   // ends the response to a listing; m: listed flags; id: start of the next listing
	kindVector   // part of the response to a listing; body: the cart's version vector
	kindPull     // requests the cart's whole state
	kindFinish   // the opener has no more listings; m is 1 if differences may remain
	kindFinished // response to a finish; m is 1 if differences may remain

	// Messages about or between regions; see region_adverts.go and bridge_relay.go.
	kindAdvert     // describes a region; m, body: see advert.item
	kindEnvelope   // wraps an item for a remote region; id, n, m, body: see envelope.wrap
	kindReceipt    // only in envelopes; n: receipt number; m: 1 if the sender holds the payload, else 0
	kindCongestion // n: hash of the region whose link is congested

	// Messages that need the change log.
	kindUnsavedRoot // like kindRoot, for a session that covers only unsaved changes; see repair_unsaved.go
	kindQuery       // only in envelopes; n: request number, with probeFlag in a probe; body: the request; see region_query.go
	kindAnswer      // response to a query; n: request number; body: the response, if m is 1

	// More messages about fetches.
	kindLoad  // like kindFetch, from a peer that cannot read the shared database
	kindClaim // body: the slots in which the sender may have carts; see claims.go

	kinds // one more than the highest kind
)

// knownKind reports whether the decoded number k is an item kind.
func knownKind(k uint64) bool { return k > 0 && k < uint64(kinds) }

// outlivesLink reports whether queued or unacknowledged items of kind k are sent on the next link after a link goes
// down.
func (k kind) outlivesLink() bool { return k <= kindPart || k == kindEnvelope }

// fields is a bit set of the item fields that are encoded on the wire.
type fields uint8

const (
	hasID fields = 1 << iota
	hasN
	hasM
	hasBody
)

// fieldsOf maps each kind to the fields that its items have.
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

	kindUnsavedRoot: hasN | hasM | hasBody,
	kindQuery:       hasN | hasBody,
	kindAnswer:      hasN | hasM | hasBody,

	kindLoad:  hasID | hasN,
	kindClaim: hasBody,
}

// item is one message in a frame. It is encoded as its kind, followed by the fields that fieldsOf lists for that kind.
type item struct {
	kind kind
	id   [16]byte
	n, m uint64
	body []byte
}

// allowedOnLink reports whether the item may appear directly in a frame, outside an envelope. Links between regions
// carry only adverts, envelopes and congestion notices.
func (it *item) allowedOnLink(betweenRegions bool) bool {
	switch it.kind {
	case kindReceipt, kindQuery, kindAnswer: // valid only inside an envelope
		return false
	case kindAdvert, kindEnvelope, kindCongestion:
		return true
	}
	return !betweenRegions
}

// itemOverhead is the maximum number of bytes in an encoded item, excluding its body.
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

// encode returns the item's wire encoding.
func (it *item) encode() []byte {
	return appendItem(make([]byte, 0, itemOverhead+len(it.body)), it)
}

// item decodes and validates the next item into *it. The item's body aliases the reader's input.
func (r *reader) item(it *item) {
	*it = item{}
	k := r.Uint()
	if !knownKind(k) {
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

// valid reports whether the item's fields are well formed and consistent for its kind.
func (it *item) valid() bool {
	switch it.kind {
	case kindPart:
		total, offset, size := it.n, it.m, uint64(len(it.body))
		splittable := total > minPiece && total <= maxItem
		return splittable && size > 0 && offset <= total-min(total, size)
	case kindFetched, kindAnswer:
		if it.m == 0 {
			return len(it.body) == 0
		}
		return it.m == 1
	case kindRoot, kindUnsavedRoot:
		_, _, _, err := decodeSlots(it.body)
		return err == nil
	case kindDigests:
		_, _, _, err := decodeDigests(it.body)
		return err == nil
	case kindListing:
		knownFlags := it.m <= listingMore|listingPushOnly|listingUnsaved
		moreAfterNothing := it.m&listingMore != 0 && len(it.body) == 0
		return knownFlags && !moreAfterNothing && validListing(it.id, it.body)
	case kindListed:
		return it.m <= listedMore|listedFailed
	case kindFinish, kindFinished, kindReceipt:
		return it.m <= 1
	case kindClaim:
		_, err := decodeClaim(it.body)
		return err == nil
	case kindAdvert:
		_, err := decodeAdvert(it)
		return err == nil
	case kindEnvelope:
		_, err := decodeEnvelope(it)
		return err == nil
	}
	return true
}

// identity returns the kind and cart id of an encoded item without decoding its other fields.
func identity(encoded []byte) (kind, [16]byte) {
	k := kind(encoded[0])
	var id [16]byte
	if fieldsOf[k]&hasID != 0 {
		copy(id[:], encoded[3:])
	}
	return k, id
}

// parts splits an encoded item into pieces of at most maxPiece bytes, and calls yield with each as an encoded kindPart
// item.
func parts(id [16]byte, encoded []byte, yield func(part []byte, last bool)) {
	total := uint64(len(encoded))
	for offset := 0; offset < len(encoded); offset += maxPiece {
		end := min(offset+maxPiece, len(encoded))
		part := item{kind: kindPart, id: id, n: total, m: uint64(offset), body: encoded[offset:end]}
		yield(part.encode(), end == len(encoded))
	}
}

// assembly reassembles an item from its parts. Its buffer grows with the bytes received, not with the length that the
// sender declares.
type assembly struct {
	id    [16]byte
	total uint64
	b     []byte
}

// add appends a part. last reports whether it is the item's final part. If so, whole reports whether all earlier parts
// arrived in order, and in that case encoded is the reassembled item.
func (a *assembly) add(part *item) (encoded []byte, last, whole bool) {
	continues := part.id == a.id && part.n == a.total && part.m == uint64(len(a.b))
	switch {
	case part.m == 0:
		*a = assembly{id: part.id, total: part.n}
	case !continues:
		*a = assembly{}
	}
	last = part.m+uint64(len(part.body)) == part.n
	if a.total == 0 {
		return nil, last, false
	}
	a.b = append(a.b, part.body...)
	if !last {
		return nil, false, false
	}
	encoded = a.b
	*a = assembly{}
	return encoded, true, true
}

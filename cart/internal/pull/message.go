package pull

import (
	"bytes"
	"encoding/binary"
	"errors"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/base/pack"
)

// A message is the format version, its kind, and the fields of that kind. A response has the kind of its request.
const messageVersion = 1

const (
	kindChanges = iota + 1
	kindVersions
	kindStates
)

const (
	maxRows        = 8192 // log entries or versions that a request may ask for
	maxStates      = 2048 // carts in a request for states
	maxVectorBytes = 64 << 10
	maxStatesBytes = 4 << 20 // a response may exceed this by one cart

	// These leave room for the replicator's framing within its limits of 1 MiB and 16 MiB.
	maxRequestBytes  = 512 << 10
	maxResponseBytes = 16<<20 - 4<<10

	idBytes      = len(rules.ID{})
	versionBytes = idBytes + 8
)

// ErrMalformed is wrapped by the error for a message that cannot be decoded.
var ErrMalformed = errors.New("pull: malformed message")

// request is a message to a remote region.
type request interface {
	encode() []byte
}

// changesRequest asks for a page of the change log. The response is a [store.LogPage] that lists each cart once, with
// its current version.
type changesRequest struct {
	after store.LogPosition
	limit int
}

// versionsRequest asks for the result of [store.Carts.Versions].
type versionsRequest struct {
	after, last rules.ID
	limit       int
}

// statesRequest asks for the states of carts. The response covers the first of them, and at least one. It has an
// encoded state for each, which is empty unless the cart has events that the requester lacks.
type statesRequest struct {
	maxBytes int
	carts    []cartVector
}

// cartVector says which events of a cart the requester has.
type cartVector struct {
	id     rules.ID
	vector []byte // an encoded state without content; empty if the requester has no events
}

func encodeVector(vv crdt.VV) []byte { return crdt.AppendState(nil, &crdt.State{VV: vv}) }

func (c cartVector) decode() (crdt.VV, error) {
	if len(c.vector) == 0 {
		return nil, nil
	}
	s, err := crdt.DecodeState(c.vector)
	if err != nil {
		return nil, errors.Join(ErrMalformed, err)
	}
	return s.VV, nil
}

func header(kind byte) []byte { return []byte{messageVersion, kind} }

func (q changesRequest) encode() []byte {
	return pack.AppendUint(pack.AppendBytes(header(kindChanges), q.after), uint64(q.limit))
}

func (q versionsRequest) encode() []byte {
	b := pack.AppendBytes(pack.AppendBytes(header(kindVersions), q.after[:]), q.last[:])
	return pack.AppendUint(b, uint64(q.limit))
}

func (q statesRequest) encode() []byte {
	b := pack.AppendArray(pack.AppendUint(header(kindStates), uint64(q.maxBytes)), len(q.carts))
	for _, c := range q.carts {
		b = pack.AppendBytes(append(b, c.id[:]...), c.vector)
	}
	return b
}

// open returns a reader of a message's fields, and its kind.
func open(b []byte, limit int) (r pack.Reader, kind uint64) {
	r = pack.NewReader(b, ErrMalformed)
	if len(b) > limit {
		r.Failf("%d bytes exceed the limit of %d", len(b), limit)
	}
	if version := r.BigEndian(1); version != messageVersion {
		r.Failf("unknown version %d", version)
	}
	return r, r.BigEndian(1)
}

func openResponse(b []byte, want uint64) pack.Reader {
	r, kind := open(b, maxResponseBytes)
	if kind != want {
		r.Failf("got a response of kind %d, want %d", kind, want)
	}
	return r
}

// within returns n if it is between 1 and limit. Otherwise it fails r and returns 0.
func within(r *pack.Reader, n uint64, limit int) int {
	if n < 1 || n > uint64(limit) {
		r.Failf("%d is not between 1 and %d", n, limit)
		return 0
	}
	return int(n)
}

func decodeRequest(b []byte) (q request, err error) {
	r, kind := open(b, maxRequestBytes)
	switch kind {
	case kindChanges:
		q = changesRequest{after: r.Bytes(store.MaxLogPosition), limit: within(&r, r.Uint(), maxRows)}
	case kindVersions:
		var v versionsRequest
		r.ID(v.after[:])
		r.ID(v.last[:])
		v.limit = within(&r, r.Uint(), maxRows)
		q = v
	case kindStates:
		s := statesRequest{maxBytes: within(&r, r.Uint(), maxStatesBytes)}
		s.carts = make([]cartVector, within(&r, uint64(r.Array(idBytes)), maxStates))
		for i := range s.carts {
			copy(s.carts[i].id[:], r.Take(idBytes))
			s.carts[i].vector = r.Bytes(maxVectorBytes)
		}
		q = s
	default:
		r.Failf("unknown kind %d", kind)
	}
	r.End()
	return q, r.Err()
}

func appendVersions(b []byte, versions []store.StoredVersion) []byte {
	b = pack.AppendArray(b, len(versions))
	for _, v := range versions {
		b = binary.BigEndian.AppendUint64(append(b, v.ID[:]...), v.Version)
	}
	return b
}

func readVersions(r *pack.Reader) []store.StoredVersion {
	versions := make([]store.StoredVersion, r.Array(versionBytes))
	for i := range versions {
		copy(versions[i].ID[:], r.Take(idBytes))
		versions[i].Version = r.BigEndian(8)
	}
	return versions
}

// encodeChanges leaves out page.Rewound, because a region that loses commits loses nothing that another must pull.
func encodeChanges(page store.LogPage) []byte {
	b := pack.AppendBytes(header(kindChanges), page.Next)
	return appendVersions(pack.AppendBool(pack.AppendBool(b, page.More), page.Gap), page.Changes)
}

func decodeChanges(b []byte) (store.LogPage, error) {
	r := openResponse(b, kindChanges)
	page := store.LogPage{Next: bytes.Clone(r.Bytes(store.MaxLogPosition)), More: r.Bool(), Gap: r.Bool(), Changes: readVersions(&r)}
	if len(page.Next) == 0 {
		r.Failf("no log position")
	}
	r.End()
	return page, r.Err()
}

func encodeVersions(versions []store.StoredVersion) []byte {
	return appendVersions(header(kindVersions), versions)
}

func decodeVersions(b []byte, q versionsRequest) ([]store.StoredVersion, error) {
	r := openResponse(b, kindVersions)
	versions := readVersions(&r)
	if len(versions) > q.limit {
		r.Failf("%d versions exceed the limit of %d", len(versions), q.limit)
	}
	previous := q.after
	for _, v := range versions {
		if compareIDs(v.ID, previous) <= 0 || compareIDs(v.ID, q.last) > 0 {
			r.Failf("cart %v is out of order or out of range", v.ID)
			break
		}
		previous = v.ID
	}
	r.End()
	return versions, r.Err()
}

func encodeStates(states [][]byte) []byte {
	b := pack.AppendArray(header(kindStates), len(states))
	for _, s := range states {
		b = pack.AppendBytes(b, s)
	}
	return b
}

// decodeStates leaves the states encoded, so that an invalid one does not fail the others.
func decodeStates(b []byte, asked int) ([][]byte, error) {
	r := openResponse(b, kindStates)
	states := make([][]byte, within(&r, uint64(r.Array(1)), asked))
	for i := range states {
		states[i] = r.Bytes(maxResponseBytes)
	}
	r.End()
	return states, r.Err()
}

func compareIDs(a, b rules.ID) int { return bytes.Compare(a[:], b[:]) }

func idsOf(versions []store.StoredVersion) []rules.ID {
	ids := make([]rules.ID, len(versions))
	for i, v := range versions {
		ids[i] = v.ID
	}
	return ids
}

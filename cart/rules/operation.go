package rules

import (
	"crypto/sha256"
	"encoding/binary"

	"github.com/cespare/xxhash/v2"
)

// operationPrefix is how much of an operation id is made of the key that the client gave; the rest
// tells which command it was for. Two commands under one key differ after the prefix only.
const operationPrefix = 12

// operationID returns the id of the command number index under a key of the client's, in the cart.
func operationID(cart ID, key string, index int, fingerprint uint32) (id OperationID) {
	b := make([]byte, 0, 64)
	b = append(b, cart[:]...)
	b = binary.AppendUvarint(b, uint64(index))
	b = append(b, key...)
	sum := sha256.Sum256(b)
	copy(id[:operationPrefix], sum[:])
	binary.BigEndian.PutUint32(id[operationPrefix:], fingerprint)
	return id
}

// fingerprint tells commands apart that came under one key.
func fingerprint(steps ...Step) uint32 {
	b := make([]byte, 0, 128)
	for _, s := range steps {
		b = s.Command.append(appendText(b, s.Key))
	}
	return uint32(xxhash.Sum64(b))
}

// operationIDs returns the id of each step: from its own key, else from the request's, else none. The
// request's key is recorded with the first step; where that has a key of its own, mark is the id of an
// event that does nothing else.
func (r *Request) operationIDs() (mark OperationID, ids []OperationID) {
	ids = make([]OperationID, len(r.Steps))
	var whole uint32
	if r.Key != "" {
		whole = fingerprint(r.Steps...)
	}
	ofRequest := func(i int) OperationID { return operationID(r.Cart, "request\x00"+r.Key, i, whole) }
	for i, s := range r.Steps {
		switch {
		case s.Key != "":
			ids[i] = operationID(r.Cart, "step\x00"+s.Key, 0, fingerprint(s))
			if i == 0 && r.Key != "" {
				mark = ofRequest(0)
			}
		case r.Key != "":
			ids[i] = ofRequest(i)
		}
	}
	return mark, ids
}

package rules

import (
	"crypto/sha256"
	"encoding/binary"

	"github.com/cespare/xxhash/v2"
)

// operationPrefix is the number of leading bytes of an operation id that are derived from the idempotency key. The
// remaining bytes are a fingerprint of the command, so ids of different commands under one key share only the prefix.
const operationPrefix = 12

// operationID returns the id of the command at position index under a client's idempotency key in a cart.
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

// fingerprint hashes the steps, to distinguish different commands sent under the same key.
func fingerprint(steps ...Step) uint32 {
	b := make([]byte, 0, 128)
	for _, s := range steps {
		b = s.Command.append(appendText(b, s.Key))
	}
	return uint32(xxhash.Sum64(b))
}

// operationIDs returns the operation id of each step. It is derived from the step's own key or else from the request's
// key, and is zero if there is neither. The request's key is normally recorded with the first step. If that step has
// its own key, mark is the id for an extra event that only records the request's key.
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

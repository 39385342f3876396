package sqlite

import (
	"encoding/binary"
	"errors"
	"fmt"

	"cartd/cart/rules"
	"cartd/crdt"
)

// A batch consists of a version byte, the number of changes as a varint, and the changes. A change consists of the cart
// id, the delta's length (4 bytes, little-endian) and the delta.
const (
	batchVersion  = 1
	batchOverhead = 16 + 4 // bytes per change in addition to the delta
)

// errMalformedBatch means that a batch cannot be decoded.
var errMalformedBatch = errors.New("sqlite: malformed batch")

// change is a journal record: one delta of one cart.
type change struct {
	id    rules.ID
	delta *crdt.Delta
}

// noChanges is the encoding of an empty batch.
var noChanges = appendBatch(nil, 0)

func appendBatch(b []byte, n int) []byte {
	return binary.AppendUvarint(append(b, batchVersion), uint64(n))
}

func appendChange(b []byte, id rules.ID, delta *crdt.Delta) []byte {
	b = append(b, id[:]...)
	start := len(b) + 4
	b = crdt.AppendDelta(append(b, 0, 0, 0, 0), delta)
	binary.LittleEndian.PutUint32(b[start-4:], uint32(len(b)-start))
	return b
}

// decodeBatch calls each for every change in a batch, in order. Its allocations are bounded by the size of b. Errors
// wrap errMalformedBatch.
func decodeBatch(b []byte, each func(change)) error {
	if len(b) == 0 || b[0] != batchVersion {
		return fmt.Errorf("%w: unknown version", errMalformedBatch)
	}
	count, n := binary.Uvarint(b[1:])
	if n <= 0 || count > uint64(len(b)/batchOverhead) {
		return fmt.Errorf("%w: %d changes cannot fit in %d bytes", errMalformedBatch, count, len(b))
	}
	for b = b[1+n:]; count > 0; count-- {
		if len(b) < batchOverhead {
			return fmt.Errorf("%w: truncated", errMalformedBatch)
		}
		c := change{id: rules.ID(b[:16])}
		length := binary.LittleEndian.Uint32(b[16:])
		b = b[batchOverhead:]
		if uint64(length) > uint64(len(b)) {
			return fmt.Errorf("%w: delta of %d bytes, but only %d remain", errMalformedBatch, length, len(b))
		}
		var err error
		c.delta, err = crdt.DecodeDelta(b[:length])
		if err != nil {
			return fmt.Errorf("%w: cart %v: %w", errMalformedBatch, c.id, err)
		}
		b = b[length:]
		each(c)
	}
	if len(b) > 0 {
		return fmt.Errorf("%w: %d trailing bytes", errMalformedBatch, len(b))
	}
	return nil
}

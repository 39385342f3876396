package cart

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"

	"cartd/cart/rules"
	"cartd/cart/store"
)

// ErrCursor is returned for a cursor that did not come from a page of the same search.
var ErrCursor = errors.New("cart: the cursor is malformed, or of another search")

// A cursor is a position, followed by a checksum of the position and the search. It is valid at every node.
const (
	positionSize = 8 + len(rules.ID{})
	cursorSize   = positionSize + 9
)

// cursors encodes and decodes the cursors of one search.
type cursors struct{ search string }

func (s *Service) cursorsOf(q Search) (cursors, error) {
	var customer rules.ID // keyed, because cursors end up in logs and must not confirm a guessed customer id
	if q.Customer != "" {
		key, err := s.customers.KeyFor(q.Customer)
		if err != nil {
			return cursors{}, err
		}
		customer = key.CartID(q.Customer, "", 0)
	}
	return cursors{fmt.Sprintln(customer, q.Stage, q.UpdatedAfter.UTC(), q.UpdatedBefore.UTC())}, nil
}

func (c cursors) at(p store.Position) string {
	b := append(binary.BigEndian.AppendUint64(nil, uint64(p.Updated)), p.ID[:]...)
	sum := sha256.Sum256(append([]byte(c.search), b...))
	return base64.RawURLEncoding.EncodeToString(append(b, sum[:cursorSize-positionSize]...))
}

// parse decodes a cursor. It returns nil for the empty string.
func (c cursors) parse(text string) (*store.Position, error) {
	if text == "" {
		return nil, nil
	}
	if len(text) != base64.RawURLEncoding.EncodedLen(cursorSize) {
		return nil, ErrCursor
	}
	var b [cursorSize]byte
	_, err := base64.RawURLEncoding.Decode(b[:], []byte(text))
	p := store.Position{Updated: int64(binary.BigEndian.Uint64(b[:])), ID: rules.ID(b[8:positionSize])}
	if err != nil || c.at(p) != text {
		return nil, ErrCursor
	}
	return &p, nil
}

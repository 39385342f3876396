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

// ErrCursor says that a cursor is none that a page of the same search had.
var ErrCursor = errors.New("cart: the cursor is malformed, or of another search")

// A cursor is a position, and a checksum of that and of its search. Any node takes it.
const (
	positionSize = 8 + len(rules.ID{})
	cursorSize   = positionSize + 9
)

// cursors makes and reads those of a search.
type cursors struct{ search string }

func (s *Service) cursorsOf(q Search) (cursors, error) {
	var customer rules.ID // cursors end up in logs, so not even a guess of her id can be checked against one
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

// parse returns nil for no cursor.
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

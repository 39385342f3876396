package api

import (
	"encoding/base64"
	"encoding/binary"
	"hash/crc32"
	"net/http"
	"slices"

	"cartd/cart/checkout"
	"cartd/cart/rules"
)

// ListCheckouts returns a page of checkouts.
func (s *Server) ListCheckouts(w http.ResponseWriter, r *http.Request) {
	q, err := checkoutQueryOf(r)
	if err == nil && s.checkouts == nil {
		err = errNoLedger
	}
	var page []*checkout.Checkout
	if err == nil {
		ctx, cancel := s.officeDeadline(r)
		defer cancel()
		page, q.After, err = s.checkouts.List(ctx, q)
	}
	if err != nil {
		s.fail(w, r, err)
		return
	}
	b := appendList([]byte(`{"checkouts":`), page, appendCheckout)
	b = appendNonEmpty(append(b, `,"next_cursor":`...), cursorOf(q))
	writeJSON(w, r, http.StatusOK, append(b, '}'))
}

func checkoutQueryOf(r *http.Request) (checkout.Query, error) {
	parameters := parseQuery(r, "cart_id", "state", "cursor", "limit")
	q := checkout.Query{
		State: checkout.State(parameters.oneOf("state", "open", "completed", "cancelled", "expired")),
		After: parseCursor(parameters.Get("cursor")),
		Limit: parameters.limit(),
	}
	if text := parameters.Get("cart_id"); text != "" {
		if q.Cart, _ = rules.ParseID(text); q.Cart == (rules.ID{}) { // the zero ID would match all carts
			parameters.invalid("cart_id", "a valid cart ID")
		}
	}
	err := parameters.finish()
	if err == nil && cursorOf(q) != parameters.Get("cursor") {
		err = errCursor
	}
	return q, err
}

// cursorOf encodes q.After as a pagination cursor, with a checksum that binds it to q's filters. It returns "" if
// q.After is nil.
func cursorOf(q checkout.Query) string {
	if q.After == nil {
		return ""
	}
	b := append(binary.BigEndian.AppendUint64(nil, uint64(q.After.Created)), q.After.ID[:]...)
	sum := crc32.ChecksumIEEE(slices.Concat(b, q.Cart[:], []byte(q.State)))
	return base64.RawURLEncoding.EncodeToString(binary.BigEndian.AppendUint32(b, sum))
}

// parseCursor returns the position in a cursor from cursorOf, or nil if the cursor is malformed. It does not verify the
// checksum.
func parseCursor(cursor string) *checkout.Position {
	b, err := base64.RawURLEncoding.DecodeString(truncate(cursor))
	if err != nil || len(b) < 8+len(checkout.ID{}) {
		return nil
	}
	return &checkout.Position{Created: int64(binary.BigEndian.Uint64(b)), ID: checkout.ID(b[8:])}
}

package api

import (
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"cartd/api/internal/strictjson"
	"cartd/cart/checkout"
	"cartd/cart/rules"
	"cartd/internal/base/stabletext"
)

// listCheckouts returns a page of checkouts.
func (s *Server) listCheckouts(w http.ResponseWriter, r *http.Request) {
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
	for i, c := range page {
		page[i] = callerOf(w).visibleCheckout(c)
	}
	b := appendList([]byte(`{"checkouts":`), page, appendCheckout)
	b = appendNonEmpty(append(b, `,"next_cursor":`...), cursorOf(q))
	writeJSON(w, r, http.StatusOK, append(b, '}'))
}

var checkoutParameters = []string{
	"cart_id", "state", "payment_state", "payment_reference", "order_id", "customer_id", "email", "completed_from",
	"completed_before", "order", "cursor", "limit",
}

func checkoutQueryOf(r *http.Request) (checkout.Query, error) {
	parameters := parseQuery(r, checkoutParameters...)
	q := checkout.Query{
		State:            checkout.State(parameters.oneOf("state", "open", "completed", "cancelled", "expired")),
		OrderID:          parameters.text("order_id", checkout.MaxOrderID),
		Customer:         parameters.customer(),
		PaymentState:     checkout.PaymentState(parameters.oneOf("payment_state", "pending", "completed", "failed", "cancelled", "expired")),
		PaymentReference: parameters.text("payment_reference", checkout.MaxReference),
		CompletedFrom:    parameters.time("completed_from"),
		CompletedBefore:  parameters.time("completed_before"),
		NewestFirst:      parameters.oneOf("order", "oldest", "newest") == "newest",
		After:            parseCursor(parameters.Get("cursor")),
		Limit:            parameters.limit(),
	}
	if parameters.Get("email") != "" { // an empty filter counts as absent here, as openapi.yaml allows
		q.Email = parameters.email()
	}
	if text := parameters.Get("cart_id"); text != "" {
		q.Cart, _ = rules.ParseID(text)
		if q.Cart == (rules.ID{}) { // the zero ID would match all carts
			parameters.invalid("cart_id", "a valid cart ID")
		}
	}
	err := parameters.finish()
	if err == nil && cursorOf(q) != parameters.Get("cursor") {
		err = errCursor
	}
	return q, err
}

// text parses a filter that the ledger compares with a column of text.
func (q *query) text(name string, maxBytes int) string {
	value := q.Get(name)
	storable := utf8.ValidString(value) && !strings.ContainsRune(value, 0)
	if len(value) > maxBytes || !storable {
		q.invalid(name, "text of at most "+strconv.Itoa(maxBytes)+" bytes")
	}
	return value
}

// cursorOf encodes q.After as a pagination cursor, with a checksum that binds it to q's filters. It returns "" if
// q.After is nil.
func cursorOf(q checkout.Query) string {
	if q.After == nil {
		return ""
	}
	b := append(binary.BigEndian.AppendUint64(nil, uint64(q.After.Created)), q.After.ID[:]...)
	covered := slices.Concat(b, q.Cart[:], []byte(q.State))
	quote := stabletext.Unicode17.Quote // the next page may come from a node of another release
	hasSaleFilters := q.OrderID != "" || q.Customer != "" || q.ByCompletion() || q.NewestFirst
	if hasSaleFilters { // the checksum must stay that of 0.11.0, whose nodes may serve the next page
		covered = fmt.Appendf(covered, "%s%s %v %v %t",
			quote(q.OrderID), quote(q.Customer), q.CompletedFrom.UTC(), q.CompletedBefore.UTC(), q.NewestFirst)
	}
	if q.PaymentState != "" {
		covered = append(covered, quote(string(q.PaymentState))...)
	}
	if q.PaymentReference != "" {
		covered = fmt.Appendf(covered, " reference %s", quote(q.PaymentReference))
	}
	sum := crc32.ChecksumIEEE(append(covered, q.Email...))
	return base64.RawURLEncoding.EncodeToString(binary.BigEndian.AppendUint32(b, sum))
}

// parseCursor returns the position in a cursor from cursorOf, or nil if the cursor is malformed. It does not verify the
// checksum.
func parseCursor(cursor string) *checkout.Position {
	b, err := base64.RawURLEncoding.DecodeString(strictjson.Truncate(cursor))
	if err != nil || len(b) < 8+len(checkout.ID{}) {
		return nil
	}
	return &checkout.Position{Created: int64(binary.BigEndian.Uint64(b)), ID: checkout.ID(b[8:])}
}

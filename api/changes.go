package api

import (
	"errors"
	"net/http"
	"strconv"

	"cartd/cart"
	"cartd/cart/rules"
)

var errFeedCursor = &problem{
	kind:   malformedRequest,
	detail: "the cursor is damaged; send next_cursor whole and unchanged, or omit the cursor to copy all carts again",
}

// listChanges returns a page of the feed of changed carts.
func (s *Server) listChanges(w http.ResponseWriter, r *http.Request) {
	q := parseQuery(r, "cursor", "limit")
	limit := q.limit()
	if err := q.finish(); err != nil {
		s.fail(w, r, err)
		return
	}

	ctx, cancel := s.officeDeadline(r)
	defer cancel()
	unsearched := s.service.RegionsBehind()
	page, err := s.service.Changes(ctx, q.Get("cursor"), limit)
	if errors.Is(err, cart.ErrCursor) {
		err = errFeedCursor
	}
	if err != nil {
		s.fail(w, r, err)
		return
	}

	reportUnsearched(w, unsearched)
	b := appendList([]byte(`{"carts":`), page.Carts, s.appendFound)
	b = appendCartIDs(append(b, `,"erased":`...), page.Erased)
	b = appendCartIDs(append(b, `,"unreadable":`...), page.Unreadable)
	b = appendString(append(b, `,"next_cursor":`...), page.Next)
	b = strconv.AppendBool(append(b, `,"more":`...), page.More)
	b = strconv.AppendBool(append(b, `,"restarted":`...), page.Restarted)
	b = strconv.AppendBool(append(b, `,"pass_ended":`...), page.PassEnded)

	// Compressing each cart separately would only halve the page, and take a third of its CPU time.
	writeUncompressed(w, r, append(b, '}'))
}

func appendCartIDs(b []byte, ids []rules.ID) []byte {
	return appendList(b, ids, func(b []byte, id rules.ID) []byte { return appendID(b, id) })
}

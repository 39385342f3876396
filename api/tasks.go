package api

import (
	"encoding/base64"
	"encoding/binary"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"time"

	"cartd/cart/checkout"
)

// unusedOrderCounts has two fields of a task list that are always zero. Clients of release 0.11.0 require them.
const unusedOrderCounts = `,"dropped_orders":{"count":0,"oldest":null},"unconfirmed_orders":{"count":0,"oldest":null}`

// listTasks returns a page of the orders and refunds that need the attention of staff.
func (s *Server) listTasks(w http.ResponseWriter, r *http.Request) {
	q, err := taskQueryOf(r)
	if err == nil && s.checkouts == nil {
		err = errNoLedger
	}
	var page checkout.TaskPage
	if err == nil {
		ctx, cancel := s.officeDeadline(r)
		defer cancel()
		page, err = s.checkouts.Tasks(ctx, q)
	}
	if err != nil {
		s.fail(w, r, err)
		return
	}
	var next string
	if page.More {
		next = taskCursor(q.Kind, page.Tasks[len(page.Tasks)-1].TaskKey)
	}
	b := appendList([]byte(`{"tasks":`), page.Tasks, appendTask)
	b = appendNonEmpty(append(b, `,"next_cursor":`...), next)
	b = appendTaskCounts(append(b, `,"counts":`...), page.Counts)
	b = append(b, unusedOrderCounts...)
	writeJSON(w, r, http.StatusOK, append(b, '}'))
}

func taskQueryOf(r *http.Request) (q checkout.TaskQuery, err error) {
	parameters := parseQuery(r, "kind", "checkout_id", "cursor", "limit")
	q.Kind = checkout.TaskKind(parameters.oneOf("kind",
		string(checkout.TaskOrderUndelivered), string(checkout.TaskRefundOwed), string(checkout.TaskRefundProcessing), string(checkout.TaskRefundWithheld)))
	q.Limit = parameters.limit()
	if text := parameters.Get("checkout_id"); text != "" {
		q.Checkout, _ = checkout.ParseID(text)
		if q.Checkout == (checkout.ID{}) { // the zero ID would match all checkouts
			parameters.invalid("checkout_id", "a valid checkout ID")
		}
	}
	if err := parameters.finish(); err != nil {
		return q, err
	}
	if cursor := parameters.Get("cursor"); cursor != "" {
		q.After, err = parseTaskCursor(q.Kind, cursor)
	}
	return q, err
}

// taskCursor encodes the position after a task. It ends in the query's kind, which binds it to that filter.
func taskCursor(kind checkout.TaskKind, after checkout.TaskKey) string {
	b := binary.BigEndian.AppendUint64(nil, uint64(after.Since.UnixMilli()))
	b = binary.BigEndian.AppendUint32(b, uint32(after.Attempt))
	return base64.RawURLEncoding.EncodeToString(slices.Concat(b, after.Checkout[:], []byte(kind)))
}

func parseTaskCursor(kind checkout.TaskKind, cursor string) (checkout.TaskKey, error) {
	const attemptAt, checkoutAt, kindAt = 8, 12, 28
	b, err := base64.RawURLEncoding.DecodeString(cursor)
	if err != nil || len(b) < kindAt || checkout.TaskKind(b[kindAt:]) != kind {
		return checkout.TaskKey{}, errCursor
	}
	return checkout.TaskKey{
		Since:    time.UnixMilli(int64(binary.BigEndian.Uint64(b))),
		Attempt:  int(binary.BigEndian.Uint32(b[attemptAt:])),
		Checkout: checkout.ID(b[checkoutAt:]),
	}, nil
}

func appendTask(b []byte, t checkout.Task) []byte {
	b = appendString(append(b, `{"kind":`...), string(t.Kind))
	b = appendID(append(b, `,"checkout_id":`...), t.Checkout)
	b = appendNonEmpty(append(b, `,"order_id":`...), t.OrderID)
	b = appendTime(append(b, `,"since":`...), t.Since.UTC())
	if t.Attempt > 0 {
		b = strconv.AppendInt(append(b, `,"attempt":`...), int64(t.Attempt), 10)
		b = appendString(append(b, `,"reference":`...), t.Reference)
	}
	if t.Failure != "" {
		b = appendString(append(b, `,"error":`...), t.Failure)
	}
	return append(b, '}')
}

func appendTaskCounts(b []byte, counts map[checkout.TaskKind]int64) []byte {
	b = append(b, '{')
	for i, kind := range slices.Sorted(maps.Keys(counts)) {
		if i > 0 {
			b = append(b, ',')
		}
		b = appendString(b, string(kind))
		b = strconv.AppendInt(append(b, ':'), counts[kind], 10)
	}
	return append(b, '}')
}

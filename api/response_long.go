package api

import (
	"fmt"
	"net/http"
	"time"
)

// A longResponse is sent in parts of about partBytes. The client has partTimeout to read each.
const (
	partBytes   = 4 << 20
	partTimeout = 30 * time.Second
)

// longResponse is a JSON response that need not fit in memory. If it has only one part, it is sent like any other. Otherwise
// it has no Content-Length and is not compressed.
type longResponse struct {
	w       http.ResponseWriter
	body    []byte // not sent yet
	started bool   // the status was sent
	inList  bool   // the current list has an item
}

// beginList appends JSON that ends with the opening bracket of a list.
func (out *longResponse) beginList(json string) {
	out.body = append(out.body, json...)
	out.inList = false
}

// appendItem appends an item to the current list. It sends a part if one is full.
func appendItem[E any](out *longResponse, item E, encode func([]byte, E) []byte) error {
	if out.inList {
		out.body = append(out.body, ',')
	}
	out.body = encode(out.body, item)
	out.inList = true

	if len(out.body) < partBytes {
		return nil
	}
	return out.sendPart()
}

func (out *longResponse) sendPart() error {
	if !out.started {
		out.w.Header()["Cache-Control"] = noStore
		out.w.Header()["Content-Type"] = contentType
		out.started = true
	}

	_ = http.NewResponseController(out.w).SetWriteDeadline(time.Now().Add(partTimeout)) // if this fails, the server's timeout stays
	if _, err := out.w.Write(out.body); err != nil {
		return fmt.Errorf("the client did not read the whole response: %w", err)
	}
	out.body = out.body[:0]
	return nil
}

// finish sends the rest of the response.
func (out *longResponse) finish(r *http.Request) {
	if !out.started {
		writeJSON(out.w, r, http.StatusOK, out.body)
		return
	}
	out.body = append(out.body, '\n')
	_ = out.sendPart() // an error means that the client disconnected
}

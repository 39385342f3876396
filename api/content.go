package api

import (
	"bytes"
	"io"
	"mime"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// maxBody bounds the body of a request, in bytes.
const maxBody = 64 << 10

// parse prepares to read the body of a request.
func newParser(r *http.Request) (*parser, error) {
	data, err := readBody(r)
	return &parser{data: data}, err
}

// contentOf returns the body of a request, which has come: await is in front. An empty one is of no type.
func readBody(r *http.Request) ([]byte, error) {
	kind, _, err := singleHeader(r, "Content-Type")
	if err != nil {
		return nil, err
	}
	encoding, _, err := singleHeader(r, "Content-Encoding")
	if err != nil {
		return nil, err
	}
	a, _ := r.Body.(*bufferedBody)
	switch {
	case r.ContentLength == 0, a != nil && a.Len() == 0:
		return nil, nil
	case kind != contentType[0] && !isJSON(kind, r.Method):
		return nil, &problem{kind: unsupportedMediaType, detail: "Content-Type must be application/json, in UTF-8"}
	case encoding != "" && encoding != "identity":
		return nil, &problem{kind: unsupportedMediaType, detail: "Content-Encoding is not supported; send the body uncompressed"}
	case a == nil || a.Len() > maxBody:
		return nil, &problem{
			kind:   bodyTooLarge,
			detail: "the request body exceeds the limit of " + strconv.Itoa(maxBody) + " bytes",
			header: http.Header{"Connection": {"close"}}, // rather than that all of it is read
		}
	}
	return bytes.TrimPrefix(a.Bytes(), []byte("\ufeff")), nil
}

// isJSON reports whether a media type says that a body is in JSON, and in UTF-8.
func isJSON(mediaType, method string) bool {
	kind, parameters, err := mime.ParseMediaType(mediaType)
	patch := method == http.MethodPatch && kind == "application/merge-patch+json"
	inUTF8 := slices.Contains([]string{"", "utf-8", "utf8", "us-ascii"}, strings.ToLower(parameters["charset"]))
	return err == nil && (kind == contentType[0] || patch) && inUTF8
}

// arrival is the body of a request, read from its connection.
type bufferedBody struct {
	bytes.Buffer
	from io.LimitedReader
}

var bodyPool = sync.Pool{New: func() any { return new(bufferedBody) }}

// await reads the body before it calls next, so that a slow client occupies no slot of --max-in-flight. An incomplete body is
// rejected here for the same reason: thousands of slow requests can time out at the same moment.
//
// next gets the body as an arrival, unless it is absent or declared too large.
func (s *Server) bufferBody(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ContentLength == 0 || r.ContentLength > maxBody { // the latter is refused unread
			next.ServeHTTP(w, r)
			return
		}
		body, a := r.Body, bodyPool.Get().(*bufferedBody)
		defer func() {
			r.Body = body
			a.Reset()
			a.from.R = nil
			bodyPool.Put(a)
		}()
		a.from = io.LimitedReader{R: body, N: maxBody + 1} // one too many is refused, too
		if _, err := a.ReadFrom(&a.from); err != nil {
			// Do not reword this detail: released versions of the JavaScript client match it to retry the request.
			s.fail(w, r, &problem{kind: malformedRequest, detail: "the body ended early"})
			return
		}
		r.Body = a
		next.ServeHTTP(w, r)
	})
}

// Close does nothing: the connection's own body is the server's to close.
func (a *bufferedBody) Close() error { return nil }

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

// maxBody is the maximum size of a request body, in bytes.
const maxBody = 64 << 10

// newParser returns a parser for r's body.
func newParser(r *http.Request) (*parser, error) {
	data, err := readBody(r)
	p := new(parser)
	p.reset(data)
	return p, err
}

// parseOptionalBody parses r's body, if it has one, as an object with the given fields. It calls read for each one that is not
// null.
func (s *Server) parseOptionalBody(r *http.Request, fields []string, read func(*parser)) error {
	p, err := newParser(r)
	if err != nil || p.Empty() {
		return err
	}

	p.Fields(fields, func(string) { read(p) })
	return p.finish(nil, s.service.Limits())
}

// readBody returns the body that the bufferBody middleware has read, after checking its type, encoding and size. An
// empty body needs no Content-Type. A placeholder for an optional body counts as empty, whatever its headers say.
func readBody(r *http.Request) ([]byte, error) {
	a, _ := r.Body.(*bufferedBody)
	if a != nil && endpointOf(r).body == optionalBody && a.isPlaceholder() {
		return nil, nil
	}

	kind, _, err := singleHeader(r, "Content-Type")
	if err != nil {
		return nil, err
	}
	encoding, _, err := singleHeader(r, "Content-Encoding")
	if err != nil {
		return nil, err
	}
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
			header: http.Header{"Connection": {"close"}}, // avoids reading the rest of the body
		}
	}
	return a.content(), nil
}

// isJSON reports whether mediaType declares UTF-8 JSON. The merge patch type is accepted only for PATCH.
func isJSON(mediaType, method string) bool {
	kind, parameters, err := mime.ParseMediaType(mediaType)
	patch := method == http.MethodPatch && kind == "application/merge-patch+json"
	inUTF8 := slices.Contains([]string{"", "utf-8", "utf8", "us-ascii"}, strings.ToLower(parameters["charset"]))
	accepted := kind == contentType[0] || patch
	return err == nil && accepted && inUTF8
}

// bufferedBody is a request body that has been read into memory.
type bufferedBody struct {
	bytes.Buffer
	from io.LimitedReader
}

// content returns the body without a byte order mark.
func (a *bufferedBody) content() []byte { return bytes.TrimPrefix(a.Bytes(), []byte("\ufeff")) }

// isPlaceholder reports whether the body is one that HTTP libraries and generated clients send if they are given none.
func (a *bufferedBody) isPlaceholder() bool {
	if a.Len() > maxBody { // the rest was not read
		return false
	}

	switch string(bytes.TrimSpace(a.content())) {
	case "", "{}", "[]", "null", `""`: // PHP encodes an empty map as []
		return true
	}
	return false
}

var bodyPool = sync.Pool{New: func() any { return new(bufferedBody) }}

// bufferBody is middleware that reads the body before it calls next, so that a slow client occupies no slot of
// --max-in-flight. An incomplete body is rejected here for the same reason: thousands of slow requests can time out at
// the same moment.
//
// next receives the body as a bufferedBody, unless the body is absent or its declared length is too large.
func (s *Server) bufferBody(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ContentLength == 0 || r.ContentLength > maxBody { // readBody rejects an oversized body without reading it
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
		a.from = io.LimitedReader{R: body, N: maxBody + 1} // the extra byte detects an oversized body
		if _, err := a.ReadFrom(&a.from); err != nil {
			s.fail(w, r, &problem{kind: malformedRequest, detail: "the body ended early", members: []byte(`,"body_incomplete":true`)})
			return
		}
		r.Body = a
		next.ServeHTTP(w, r)
	})
}

// Close does nothing. The HTTP server closes the original body.
func (a *bufferedBody) Close() error { return nil }

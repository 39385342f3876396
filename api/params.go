package api

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/go-chi/chi/v5"
)

// handler serves a request that has passed the guards of its route.
type handler func(*Server, http.ResponseWriter, *http.Request)

// withParam returns a handler that passes the named path parameter to handle.
func withParam(name string, handle func(*Server, http.ResponseWriter, *http.Request, string)) handler {
	return func(s *Server, w http.ResponseWriter, r *http.Request) {
		if value, ok := s.requireParam(w, r, name); ok {
			handle(s, w, r, value)
		}
	}
}

// withCartAnd is like withParam, for the cart's id and a second parameter.
func withCartAnd(second string, handle func(*Server, http.ResponseWriter, *http.Request, string, string)) handler {
	return withParam("cart_id", func(s *Server, w http.ResponseWriter, r *http.Request, cartID string) {
		if secondValue, ok := s.requireParam(w, r, second); ok {
			handle(s, w, r, cartID, secondValue)
		}
	})
}

// requireParam returns the named path parameter. If it is empty, requireParam responds with 400 and returns false.
func (s *Server) requireParam(w http.ResponseWriter, r *http.Request, name string) (value string, ok bool) {
	value = pathParam(r, name)
	if value == "" {
		s.fail(w, r, &problem{
			kind:   malformedRequest,
			detail: fmt.Sprintf("invalid format for parameter %s: parameter '%s' is empty, can't bind its value", name, name),
		})
	}
	return value, value != ""
}

// pathParam returns the unescaped value of a path parameter that the router has matched.
func pathParam(r *http.Request, name string) string { return unescapeSegment(r, chi.URLParam(r, name)) }

// cartIDOf returns the cart ID in r's path, or "" if there is none. It also works for a request that bypassed the router.
func cartIDOf(r *http.Request) string {
	path := strings.TrimPrefix(cmp.Or(r.URL.RawPath, r.URL.Path), cartsPath)
	id, _, _ := strings.Cut(path, "/")
	return unescapeSegment(r, id)
}

// unescapeSegment unescapes a segment of the path that the router sees. That is RawPath if it is set, and otherwise Path, which
// must not be unescaped a second time.
func unescapeSegment(r *http.Request, segment string) string {
	if r.URL.RawPath == "" {
		return segment
	}

	unescaped, err := url.PathUnescape(segment)
	if err != nil { // the HTTP server has already rejected such a path
		return segment
	}
	return unescaped
}

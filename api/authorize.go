package api

import (
	"net/http"
	"strings"
)

// caller returns the scopes of the API key that a request comes with: none where it has no credentials, and a problem where
// they are no key that is good.
func (s *Server) caller(r *http.Request) (Scopes, error) {
	values := credentials(r.Header)
	if len(values) == 0 {
		return 0, nil
	}
	if len(values) == 1 {
		if scopes := s.keys().scopesOf(values[0]); scopes != 0 {
			return scopes, nil
		}
	}
	return 0, errUnauthorized
}

var errUnauthorized = &problem{
	kind:   unauthorized,
	detail: "the Authorization header has to be Bearer and an API key that is good here",
	header: http.Header{"Www-Authenticate": {`Bearer error="invalid_token"`}},
}

// authorize refuses a request with an API key that is not good, or not for this. To take it for an anonymous one would
// hide that something is set up wrongly.
func (s *Server) authorize(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		scopes, err := s.caller(r)
		switch {
		case err != nil:
			s.fail(w, r, err)
		case scopes != 0 && !scopes.allow(r):
			s.fail(w, r, &problem{kind: forbidden, detail: "the API key has the scope " + scopes.String() + ", which is not for this"})
		default:
			next.ServeHTTP(w, r)
		}
	})
}

// credentials returns the Authorization headers that are meant for cartd: a browser also sends the password of a staging
// proxy along. An API key under another scheme is meant for it, and is refused.
func credentials(h http.Header) (values []string) {
	for _, value := range h["Authorization"] {
		scheme, rest, _ := strings.Cut(value, " ")
		if strings.EqualFold(scheme, "Bearer") || strings.HasPrefix(scheme, keyPrefix) || strings.HasPrefix(rest, keyPrefix) {
			values = append(values, value)
		}
	}
	return values
}

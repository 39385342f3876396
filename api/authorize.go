package api

import "net/http"

var errUnauthorized = &problem{
	kind:   unauthorized,
	detail: "the Authorization header has to be Bearer and an API key that is good here",
	header: http.Header{"Www-Authenticate": {`Bearer error="invalid_token"`}},
}

// authorize refuses a request with an API key that is not good, or not for this. To take it for an anonymous one would
// hide that something is set up wrongly.
func (s *Server) authorize(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch c := callerOf(w); {
		case c.refusal != nil:
			s.fail(w, r, c.refusal)
		case c.kind == backEnd && !c.scopes.allow(r):
			s.fail(w, r, &problem{kind: forbidden, detail: "the API key has the scope " + c.scopes.String() + ", which is not for this"})
		default:
			next.ServeHTTP(w, r)
		}
	})
}

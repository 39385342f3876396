package api

import "net/http"

// Each list, export or erasure of a person holds a few pages in memory, so only this many run at once. They are counted
// separately, because a long export must not keep staff from searching.
const maxLists, maxPrivacyRequests = 4, 2

// turns limits how many requests run at once. It has an element for each.
type turns chan struct{}

var errNoTurn = &problem{
	kind:   overloaded,
	detail: "the node is at its limit of concurrent lists, exports or erasures, so nothing was read or changed; retry later",
}

// asList makes a handler wait until fewer than maxLists lists run.
func asList(handle func(*Server, http.ResponseWriter, *http.Request)) func(*Server, http.ResponseWriter, *http.Request) {
	return func(s *Server, w http.ResponseWriter, r *http.Request) { s.inTurn(s.lists, handle, w, r) }
}

// asPrivacyRequest is like asList, for exports and erasures.
func asPrivacyRequest(handle func(*Server, http.ResponseWriter, *http.Request)) func(*Server, http.ResponseWriter, *http.Request) {
	return func(s *Server, w http.ResponseWriter, r *http.Request) { s.inTurn(s.privacyRequests, handle, w, r) }
}

func (s *Server) inTurn(t turns, handle func(*Server, http.ResponseWriter, *http.Request), w http.ResponseWriter, r *http.Request) {
	waiting, cancel := s.officeDeadline(r)
	defer cancel()

	select {
	case t <- struct{}{}:
		defer func() { <-t }()
		handle(s, w, r)
	case <-waiting.Done():
		s.fail(w, r, errNoTurn)
	}
}

package client

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
)

// maxRedirects is as in net/http.
const maxRedirects = 10

// CheckRedirect is a policy for an [http.Client] that keeps Cart-Token from other hosts and ports, and from HTTP after HTTPS:
// net/http does not know it for a secret. A [Session] sees to that by itself, unless its HTTP hides the client in another type.
func CheckRedirect(next *http.Request, via []*http.Request) error {
	if len(via) >= maxRedirects {
		return fmt.Errorf("more than %d redirects", maxRedirects)
	}
	return withholdToken(next, via)
}

func withholdToken(next *http.Request, via []*http.Request) error {
	if slices.ContainsFunc(via, func(r *http.Request) bool {
		return !strings.EqualFold(r.URL.Host, next.URL.Host) || r.URL.Scheme == "https" && next.URL.Scheme != "https"
	}) {
		next.Header.Del("Cart-Token")
		if merges(via[0]) { // which has the token in its body
			return http.ErrUseLastResponse
		}
	}
	return nil
}

// doer returns what sends the requests of the session. A client's own policy for redirects has the last word.
func (s *Session) doer() HttpRequestDoer {
	given, ok := s.HTTP.(*http.Client)
	switch {
	case s.HTTP == nil:
		given = http.DefaultClient
	case !ok:
		return s.HTTP
	}
	guarded := *given
	guarded.CheckRedirect = CheckRedirect
	if given.CheckRedirect != nil {
		guarded.CheckRedirect = func(next *http.Request, via []*http.Request) error {
			if err := withholdToken(next, via); err != nil {
				return err
			}
			return given.CheckRedirect(next, via)
		}
	}
	return &guarded
}

// misdirected returns an error where a redirect has changed a request so that the response is no answer to it.
func redirectError(r *http.Request, response *http.Response) error {
	switch sent := response.Request; {
	case sent == nil:
	case sent.Method != r.Method: // it was made a GET
		return fmt.Errorf("%s %s was redirected to %s as a GET and was not executed", r.Method, r.URL.Redacted(), sent.URL.Redacted())
	case response.StatusCode == http.StatusNotFound && sent.Header.Get("Cart-Token") == "" && r.Header.Get("Cart-Token") != "":
		return fmt.Errorf("%s %s was redirected to %s, so the cart token was withheld", r.Method, r.URL.Redacted(), sent.URL.Redacted())
	}
	return nil
}

package client

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
)

// maxRedirects matches the default limit of net/http.
const maxRedirects = 10

// CheckRedirect is a redirect policy for an [http.Client]. It removes the Cart-Token header from redirects to another
// host or port, or from HTTPS to HTTP, because net/http does not know that the header is a secret.
//
// A [Session] or [BackEnd] applies this policy automatically if its HTTP field is nil or an *http.Client. Set it explicitly
// if you wrap the client in another type.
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
		if merges(via[0]) { // a merge has the token in its body, so do not follow the redirect
			return http.ErrUseLastResponse
		}
	}
	return nil
}

// doer returns the HTTP client for the request, with the token-protecting redirect policy added. If the
// client has its own policy, that policy runs afterward and makes the final decision.
func (s sender) doer() HttpRequestDoer {
	given, ok := s.http.(*http.Client)
	switch {
	case s.http == nil:
		given = defaultClient()
	case !ok:
		return s.http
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

// redirectError returns an error if a redirect changed r's method or removed its token, so that the response does not
// reflect the original request.
func redirectError(r *http.Request, response *http.Response) error {
	switch sent := response.Request; {
	case sent == nil:
	case sent.Method != r.Method: // net/http changed the method to GET
		return fmt.Errorf("%s %s was redirected to %s as a GET and was not executed", r.Method, r.URL.Redacted(), sent.URL.Redacted())
	case response.StatusCode == http.StatusNotFound && sent.Header.Get("Cart-Token") == "" && r.Header.Get("Cart-Token") != "":
		return fmt.Errorf("%s %s was redirected to %s, so the cart token was withheld", r.Method, r.URL.Redacted(), sent.URL.Redacted())
	}
	return nil
}

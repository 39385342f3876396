package client

import (
	"net/http"
	"strings"
	"testing"
)

// transport adapts an HttpRequestDoer to http.RoundTripper.
type transport struct{ HttpRequestDoer }

func (t transport) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := t.Do(r)
	if err == nil {
		response.Request = r
	}
	return response, err
}

func TestTokenStaysWithItsHost(t *testing.T) {
	anywhere := func(*http.Request, []*http.Request) error { return nil }
	for chain, kept := range map[string]bool{
		"https://a.example https://A.example/other":               true,
		"http://a.example https://a.example":                      true,
		"https://a.example http://a.example":                      false,
		"https://a.example https://b.example":                     false,
		"https://a.example https://sub.a.example":                 false,
		"https://a.example https://a.example:8443":                false,
		"https://a.example https://b.example https://b.example/x": false,
		"https://a.example https://b.example https://a.example":   false,
	} {
		for _, policy := range []func(*http.Request, []*http.Request) error{nil, anywhere} {
			urls, server := strings.Fields(chain), new(scriptedServer)
			for _, url := range urls[1:] {
				server.list = append(server.list, reply{307, "", header("Location", url)})
			}
			server.list = append(server.list, reply{404, `{"type":"/problems/cart-not-found"}`, nil})
			session := &Session{HTTP: &http.Client{Transport: transport{server}, CheckRedirect: policy}, Token: "secret"}
			carts, err := NewClientWithResponses(urls[0], WithHTTPClient(session))
			if err != nil {
				t.Fatal(err)
			}
			_, err = carts.EraseCartWithResponse(t.Context(), "x")
			if len(server.got) != len(urls) || (server.got[len(urls)-1].token != "") != kept {
				t.Errorf("%s: unexpected requests: %+v", chain, server.got)
			}
			// A 404 for a request whose token was withheld must not be reported as a missing cart.
			if err == nil || (ProblemTypeOf(err) == ProblemCartNotFound) != kept {
				t.Errorf("%s: %v", chain, err)
			}
		}
	}
}

func TestMergeStaysWithItsHost(t *testing.T) {
	server := &scriptedServer{list: []reply{{307, "", header("Location", "https://b.example")}}}
	session := &Session{HTTP: &http.Client{Transport: transport{server}}, Token: "secret"}
	carts, err := NewClientWithResponses("https://a.example", WithHTTPClient(session))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := session.Merge(t.Context(), carts, "x"); err == nil || len(server.got) != 1 || session.Token == "" {
		t.Errorf("got error %v after requests %+v, want an error after one request and the token kept", err, server.got)
	}
}

package api

import (
	"net/http"
	"strings"
	"testing"
)

// directAndRelayed runs test against a cart's owner, and then through a forwarding node.
func directAndRelayed(t *testing.T, test func(do func(method, path, body string, headers ...string) response)) {
	s := open(t)
	owner := &handlerOwner{Handler: s.handler}
	for _, entry := range []*shop{s, forwardThrough(s, owner)} {
		c := s.create(`{"currency":"EUR"}`)
		test(func(method, path, body string, headers ...string) response {
			return entry.do(method, c.path+path, body, append(headers, "Cart-Token", c.token)...)
		})
	}
}

func TestOtherAuthorizationSchemesAreIgnored(t *testing.T) {
	directAndRelayed(t, func(do func(method, path, body string, headers ...string) response) {
		for _, value := range []string{"", "Basic YTpi", "Negotiate YII=", `Digest username="a"`} {
			do("POST", "/line-items", `{"sku":"A"}`, "Authorization", value).want(http.StatusOK)
			priced := `{"sku":"A","unit_price":{"amount":1,"currency":"EUR"}}`
			do("POST", "/line-items", priced, "Authorization", value).want(do("POST", "/line-items", priced).status)
		}
		do("GET", "", "", "Authorization", "bearer x").want(http.StatusUnauthorized)
	})
}

func TestEntityTagsBehindProxiesThatCompress(t *testing.T) {
	directAndRelayed(t, func(do func(method, path, body string, headers ...string) response) {
		for _, form := range []string{`W/"…"`, `"…-gzip"`, `"…--gzip"`, `W/"…-br"`, `"…;gzip"`, `"…"-gzip`} {
			tag := strings.Replace(form, "…", strings.Trim(do("GET", "", "").header.Get("ETag"), `"`), 1)
			do("GET", "", "", "If-None-Match", tag).want(http.StatusNotModified)
			do("POST", "/line-items", `{"sku":"A"}`, "If-None-Match", tag).want(http.StatusPreconditionFailed)
			do("POST", "/line-items", `{"sku":"A"}`, "If-Match", tag).want(http.StatusOK)
			do("POST", "/line-items", `{"sku":"A"}`, "If-Match", tag).want(http.StatusPreconditionFailed)
		}
	})
}

func TestSpellingsOfUTF8(t *testing.T) {
	directAndRelayed(t, func(do func(method, path, body string, headers ...string) response) {
		for _, kind := range []string{"application/json;charset=utf8", `Application/JSON; Charset="US-ASCII"`} {
			do("POST", "/line-items", "\ufeff"+`{"sku":"A"}`, "Content-Type", kind).want(http.StatusOK)
			do("PATCH", "", `{"note":"é"}`, "Content-Type", kind).want(http.StatusOK)
		}
	})
}

// Proxies must not compress secrets or events.
func TestNoTransform(t *testing.T) {
	s := open(t, dev)
	c := s.create(`{"currency":"EUR"}`)
	for _, entry := range []*shop{s, forwardThrough(s, &handlerOwner{Handler: s.handler})} {
		for name, a := range map[string]response{
			"a new cart":     entry.do("POST", "/v1/carts", `{"currency":"EUR"}`),
			"a ticket":       entry.do("POST", c.path+ticketsPath, "", "Cart-Token", c.token),
			"a stream":       entry.do("HEAD", c.path+"/events", "", "Cart-Token", c.token),
			"an extra token": s.do("POST", c.path+"/tokens", ""),
		} {
			if got := a.header.Get("Cache-Control"); got != "no-store, no-transform" {
				t.Errorf("%s: got status %d and Cache-Control %q", name, a.status, got)
			}
		}
	}
}

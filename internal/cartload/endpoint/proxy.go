package endpoint

import (
	"net/http"
	"net/url"
)

type proxyFunc = func(*http.Request) (*url.URL, error)

// keepTarget is like proxy, but connects directly for a plain HTTP request with a Host of its own. A forward proxy would
// send that request to the named host instead of the target.
func keepTarget(proxy proxyFunc) proxyFunc {
	return func(r *http.Request) (*url.URL, error) {
		hasOwnHost := r.Host != "" && r.Host != r.URL.Host
		if hasOwnHost && r.URL.Scheme == "http" {
			return nil, nil
		}
		return proxy(r)
	}
}

package endpoint

import (
	"net/http"
	"net/url"
	"testing"
)

func TestProxyDoesNotDivertToTheHostHeader(t *testing.T) {
	proxy := &url.URL{Host: "proxy.invalid"}
	choose := keepTarget(http.ProxyURL(proxy))

	for _, tt := range []struct {
		scheme, host string
		want         *url.URL
	}{
		{"http", "shop.invalid", nil},
		{"https", "shop.invalid", proxy},
		{"http", "target.invalid", proxy},
		{"http", "", proxy},
	} {
		got, err := choose(&http.Request{URL: &url.URL{Scheme: tt.scheme, Host: "target.invalid"}, Host: tt.host})
		if err != nil || got != tt.want {
			t.Errorf("%s with host %q: got %v, %v; want %v", tt.scheme, tt.host, got, err, tt.want)
		}
	}
}

package node

import (
	"net/http"
	"net/netip"
	"strings"
	"testing"

	"cartd/internal/ops/status"
)

func TestStatusNotesAnUntrustedProxyAtItsFirstRequest(t *testing.T) {
	loopback := []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}
	forwarded := http.Header{"X-Forwarded-For": {"198.51.100.7"}}
	for name, test := range map[string]struct {
		rate     int
		trusted  []netip.Prefix
		header   http.Header
		wantNote bool
	}{
		"an untrusted proxy": {20, nil, forwarded, true},
		"a trusted proxy":    {20, loopback, forwarded, false},
		"no proxy":           {20, nil, http.Header{}, false},
		"no rate limit":      {0, nil, forwarded, false},
	} {
		t.Run(name, func(t *testing.T) {
			c := standaloneConfig(t)
			c.Public.Guard.Rate, c.Public.Guard.Burst = test.rate, 40
			c.Public.Guard.Proxies = test.trusted
			n := mustStart(t, c)
			r, err := http.NewRequest(http.MethodGet, "http://"+n.Addr().String()+"/v1/carts/x", nil)
			if err != nil {
				t.Fatal(err)
			}
			r.Header, r.Close = test.header, true
			response, err := http.DefaultClient.Do(r)
			if err != nil {
				t.Fatal(err)
			}
			response.Body.Close()

			all := status.Judge(n.Status())
			noted := len(all) == 1 && all[0].Level == status.OK && strings.HasPrefix(all[0].Says, "127.0.0.1 forwarded a request")
			if noted != test.wantNote {
				t.Errorf("got findings %+v, want a note about the proxy: %t", all, test.wantNote)
			}
		})
	}
}

package accept

import (
	"net/http"
	"testing"
)

func TestGzip(t *testing.T) {
	for value, want := range map[string]bool{
		"": false, "gzip": true, "GZIP": true, "br, gzip": true, "gzip; q=1.0, br": true, "gzip;q=0.001": true,
		"gzip;q=0": false, "gzip;Q=0": false, "gzip; q=0.000": false, "gzip;q=x": false, "identity": false, "xgzip": false,
	} {
		if Gzip(http.Header{"Accept-Encoding": {value}}) != want {
			t.Errorf("%q: %t", value, !want)
		}
	}
}

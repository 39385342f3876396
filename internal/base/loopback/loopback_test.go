package loopback

import (
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestOnly(t *testing.T) {
	hosts := Hosts{"Shop.test", "tunnel.example:8443", "192.0.2.7", "2001:db8::1"}
	if err := hosts.Check(); err != nil {
		t.Fatal(err)
	}
	handler := hosts.Only(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	for want, asked := range map[int][]string{
		http.StatusOK: {
			"", ":8081", "localhost", "LOCALHOST.:80", "shop.localhost", "127.0.0.1:8080", "127.8.9.1", "[::1]", "[::1]:80", "[::ffff:127.0.0.1]",
			"shop.test:3000", "tunnel.example", "192.0.2.7:1", "[2001:db8::1]:1",
		},
		http.StatusMisdirectedRequest: {
			"rebound.example", "localhost.example", "notlocalhost", "127.0.0.1.example:80", "www.shop.test", "0.0.0.0:8081", "[2001:db8::2]", "[",
		},
	} {
		for _, host := range asked {
			w, r := httptest.NewRecorder(), httptest.NewRequest("GET", "/", nil)
			r.Host = host
			handler.ServeHTTP(w, r)
			if w.Code != want {
				t.Errorf("%q: got %d, want %d", host, w.Code, want)
			}
		}
	}
}

func TestCheck(t *testing.T) {
	for _, host := range []string{"", "*", "*.shop.test", "http://shop.test", "http://shop.test:80", "shop.test/cart", "shop test"} {
		if (Hosts{host}).Check() == nil {
			t.Errorf("%q: accepted, want an error", host)
		}
	}
}

func TestCrossOrigin(t *testing.T) {
	for header, want := range map[[2]string]bool{
		{"User-Agent", "curl"}:                    false,
		{"Sec-Fetch-Site", "none"}:                false,
		{"Sec-Fetch-Site", "same-origin"}:         false,
		{"Sec-Fetch-Site", "same-site"}:           true,
		{"Sec-Fetch-Site", "cross-site"}:          true,
		{"Origin", "http://localhost:8081"}:       false,
		{"Origin", "http://localhost:3000"}:       true,
		{"Origin", "null"}:                        true,
		{"Referer", "http://localhost:8081/page"}: false,
		{"Referer", "https://other.example/"}:     true,
	} {
		r := httptest.NewRequest("GET", "http://localhost:8081/", nil)
		r.Header.Set(header[0], header[1])
		if CrossOrigin(r) != want {
			t.Errorf("%v: want %t", header, want)
		}
	}
}

package cli

import (
	"net/http/httptest"
	"testing"

	"cartd/api"
)

// TestOrigins checks that the Origin header of a browser is allowed however --cors-origin spells that origin, and that
// invalid origins are rejected.
func TestOrigins(t *testing.T) {
	for _, test := range []struct {
		setting string
		sent    string // the browser's Origin header; empty if the setting is invalid
	}{
		{"https://shop.example", "https://shop.example"},
		{"https://shop.example:443", "https://shop.example"},
		{"http://shop.example:80", "http://shop.example"},
		{"http://shop.example:443", "http://shop.example:443"},
		{"https://shop.example:08443", "https://shop.example:8443"},
		{"https://shop.example:", "https://shop.example"},
		{"https://shop.example/", "https://shop.example"},
		{"https://shop.example:443/", "https://shop.example"},
		{" https://shop.example", "https://shop.example"}, // a space after a comma in a list
		{"HTTPS://Shop.Example", "https://shop.example"},
		{"https://my_shop.example", "https://my_shop.example"},
		{"https://r3---shop.example", "https://r3---shop.example"},
		{"https://shop.example.", "https://shop.example."},
		{"https://bücher.example", "https://xn--bcher-kva.example"},
		{"https://BÜCHER.example:443/", "https://xn--bcher-kva.example"},
		{"https://b%C3%BCcher.example", "https://xn--bcher-kva.example"},
		{"https://XN--BCHER-KVA.example", "https://xn--bcher-kva.example"},
		{"https://straße.example", "https://xn--strae-oqa.example"},
		{"https://日本語。example", "https://xn--wgv71a119e.example"},
		{"https://*.bücher.example", "https://www.xn--bcher-kva.example"},
		{"https://*.Shop.example:443/", "https://a.b.shop.example"},
		{"https://*.shop.example:8443", "https://www.shop.example:8443"},
		{"http://localhost:3000", "http://localhost:3000"},
		{"http://10.0.0.7:80", "http://10.0.0.7"},
		{"http://[::1]:80", "http://[::1]"},
		{"http://[2001:DB8:0:0:0:0:0:1]:8080", "http://[2001:db8::1]:8080"},
		{"http://[::ffff:10.0.0.7]", "http://[::ffff:a00:7]"},
		{"*", "https://any.example"},

		{"capacitor://localhost", "capacitor://localhost"},
		{"ionic://localhost", "ionic://localhost"},
		{"tauri://localhost", "tauri://localhost"},
		{"app://.", "app://."},
		{"app://-", "app://-"},
		{"app://localhost:443", "app://localhost:443"},
		{"app://localhost:0", "app://localhost:0"},
		{"com.example.shop-2://app", "com.example.shop-2://app"},
		{"hats://localhost", "hats://localhost"},
		{"Capacitor://LocalHost/", "capacitor://localhost"},

		{"https://shop.example/cart", ""},
		{"https://shop.example//", ""},
		{"https://shop.example?", ""},
		{"https://shop.example/#", ""},
		{"https://user@shop.example", ""},
		{"https://shop.example:65536", ""},
		{"https://shop.example:x", ""},
		{"https://shop*.example", ""},
		{"https://*", ""},
		{"https://*.", ""},
		{"https://*.*.example", ""},
		{"https://", ""},
		{"https://:443", ""},
		{"https://shop.example https://other.example", ""},
		{"https://shop／cart", ""}, // browsers map the full-width slash to /
		{"https://xn--a.example", ""},
		{"http://10.0.0.256", ""},
		{"http://127.1", ""},
		{"http://0x7f000001", ""},
		{"http://*.10.0.0.7", ""},
		{"http://*.[::1]", ""},
		{"http://[fe80::1%25eth0]", ""},
		{"ftp://shop.example", ""},
		{"FTP://shop.example", ""},
		{"wss://shop.example", ""},
		{"file://shop.example", ""},
		{"htp://shop.example", ""},
		{"htps://shop.example", ""},
		{"htpss://shop.example", ""},
		{"httsp://shop.example", ""},
		{"httpss://shop.example", ""},
		{"httpd://shop.example", ""},
		{"hxxps://shop.example", ""},
		{"*://shop.example", ""},
		{"https://https://shop.example", ""},
		{"://shop.example", ""},
		{"localhost:3000", ""},
		{"capacitor://", ""},
		{"capacitor:localhost", ""},
		{"capacitor://*", ""},
		{"capacitor://localhost/cart", ""},
		{"capacitor://user@localhost", ""},
		{"shop.example", ""},
		{"null", ""},
		{"", ""},
	} {
		if test.sent == "" {
			if origin, err := normalizeOrigin(test.setting); err == nil {
				t.Errorf("%q: got the origin %s, want an error", test.setting, origin)
			}
			continue
		}
		c := mustParse(t, "--cors-origin", test.setting)
		node := api.New(api.Options{Guard: c.guard()})
		r := httptest.NewRequest("OPTIONS", "/v1/carts", nil)
		r.Header.Set("Origin", test.sent)
		r.Header.Set("Access-Control-Request-Method", "POST")
		w := httptest.NewRecorder()
		node.ServeHTTP(w, r)
		if got := w.Header().Get("Access-Control-Allow-Origin"); got != test.sent && got != "*" {
			t.Errorf("%q: the origin %s is rejected, want it allowed", test.setting, test.sent)
		}
	}
}

func TestAppOriginAllowsNoOther(t *testing.T) {
	c := mustParse(t, "--cors-origin", "capacitor://localhost")
	node := api.New(api.Options{Guard: c.guard()})
	for _, origin := range []string{"capacitor://other", "capacitor://localhost:80", "ionic://localhost", "https://localhost", "null"} {
		r := httptest.NewRequest("GET", "/readyz", nil)
		r.Header.Set("Origin", origin)
		w := httptest.NewRecorder()
		node.ServeHTTP(w, r)
		if w.Header().Get("Access-Control-Allow-Origin") != "" {
			t.Errorf("the origin %s is allowed", origin)
		}
	}
}

// cartd init derives the URLs of the shop's endpoints from its site.
func TestAppOriginIsNotASite(t *testing.T) {
	if u, ok := parseSite("capacitor://localhost"); ok {
		t.Errorf("got the site %s, want none", u)
	}
}

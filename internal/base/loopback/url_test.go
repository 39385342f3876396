package loopback

import "testing"

func TestCheckURL(t *testing.T) {
	for url, good := range map[string]bool{
		"https://shop.example/keys": true, "HTTPS://shop.example": true,
		"http://LOCALHOST:9/": true, "http://127.0.0.2:9": true, "http://[::1]:9/a": true,
		"http://shop.example": false, "http://localhost.example": false, "http://127.0.0.1@shop.example": false,
		"ftp://localhost": false, "https://": false, "shop.example/keys": false, "": false,
	} {
		if err := CheckURL(url); (err == nil) != good {
			t.Errorf("%q: %v", url, err)
		}
	}
}

func TestNamedHostsMayUsePlainHTTP(t *testing.T) {
	hosts := Hosts{"Shop.default.svc", "10.0.0.7", "fd00::7"}
	for url, good := range map[string]bool{
		"http://shop.default.svc:3000/hook": true, "http://SHOP.default.svc./": true, "http://10.0.0.7": true, "http://[fd00::7]:80": true,
		"http://a.shop.default.svc": false, "http://shop.default.svc.example": false, "http://shop.default.svc@other.example": false,
		"http://10.0.0.8": false, "ftp://shop.default.svc": false,
	} {
		if err := hosts.CheckURL(url); (err == nil) != good {
			t.Errorf("%q: %v", url, err)
		}
	}
}

func TestCheckReferral(t *testing.T) {
	for _, tc := range []struct {
		from, to string
		good     bool
	}{
		{"http://keycloak", "https://login.example", true},
		{"http://keycloak", "http://keycloak:8080/keys", true},
		{"https://login.example", "http://keycloak", true},
		{"http://localhost:1", "http://127.0.0.1:2", true},
		{"http://keycloak", "http://other", false},
		{"http://keycloak", "http://127.0.0.1:8081", false},
		{"https://localhost", "http://localhost", false},
	} {
		if err := (Hosts{"keycloak"}).CheckReferral(tc.from, tc.to); (err == nil) != tc.good {
			t.Errorf("%+v: %v", tc, err)
		}
	}
}

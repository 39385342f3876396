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

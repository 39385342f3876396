package cli

import (
	"fmt"
	"strings"
	"testing"

	"cartd/internal/testutil/filetest"
)

func TestAllowHTTP(t *testing.T) {
	secret := "--webhook-secret-file=" + filetest.New(t, "whsec_"+strings.Repeat("A", 43)+"=")
	for _, setting := range []string{
		"--webhook-url http://shop.test:3000/hook?s3cret",
		"--catalog-url http://shop.test/catalog",
		"--quote-url http://shop.test/quote",
		"--jwt-issuer http://shop.test:8080/realms/shop",
		"--jwt-issuer shop --jwks http://shop.test/keys",
		"--jwt-provider issuer=http://shop.test",
	} {
		for environ, wantError := range map[string]string{
			"CARTD_ALLOW_HTTP=other.test, shop.test": "<nil>",
			"CARTD_ALLOW_HTTP=other.test":            "add --allow-http shop.test",
			"CARTD_ALLOW_HTTP=":                      "add --allow-http shop.test",
			"CARTD_ALLOW_HTTP=http://shop.test":      "neither a host name",
			"CARTD_ALLOW_HTTP=*":                     "neither a host name",
		} {
			_, err := ParseServeFlags(append(strings.Fields(setting), secret), []string{environ})
			if got := fmt.Sprint(err); !strings.Contains(got, wantError) || strings.Contains(got, "s3cret") {
				t.Errorf("%s with %s: got %s, want %s", setting, environ, got, wantError)
			}
		}
	}
}

func TestAllowHTTPAppliesToDiscovery(t *testing.T) {
	c := mustParse(t, "--jwt-issuer=https://login.test", "--allow-http=keys.test")
	if got := c.customers.Providers[0].AllowHTTP; len(got) != 1 || got[0] != "keys.test" {
		t.Errorf("the provider may use plain HTTP for %v, want keys.test", got)
	}
}

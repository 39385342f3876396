package quote

import (
	"strings"
	"testing"
)

func TestIsMailDomain(t *testing.T) {
	longest := strings.Repeat("a", maxDomainLabel)
	for _, domain := range []string{
		"shop.example", "Mail.SHOP.example", "163.com", "a-b.co", "bücher.example", "xn--bcher-kva.xn--p1ai", "例え.テスト",
		longest + ".example", "[192.0.2.1]", "[IPv6:2001:db8::1]",
	} {
		if !isMailDomain(domain) {
			t.Errorf("%q is doubtful", domain)
		}
	}
	for _, domain := range []string{
		"", "shopexample", "shop..example", "shop.example.", ".shop.example", "shop.e", "192.0.2.1", "-shop.example",
		"shop-.example", "my_shop.example", "shop.example/", longest + "a.example", strings.Repeat(longest+".", 4) + "example", "[shop]",
	} {
		if isMailDomain(domain) {
			t.Errorf("%q is not doubtful", domain)
		}
	}
}

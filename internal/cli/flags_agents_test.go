package cli

import (
	"fmt"
	"strings"
	"testing"
)

func TestAgentSettings(t *testing.T) {
	const url, page = "--ucp-url https://cart.shop.example", " --ucp-cart-url https://shop.example/cart#cartd={code}"
	const valid = url + page + " --ucp-currency eur"
	for args, want := range map[string]string{
		"--ucp-currency EUR":                      "need --ucp-url",
		"--ucp-url http://cart.shop.example":      "--ucp-url must be an https or loopback URL",
		"--ucp-url https://a:b@cart.shop.example": "without a password",
		url: "needs --ucp-cart-url",
		url + " --ucp-cart-url https://shop.example/cart": "with {code}",
		url + page:                          "needs --ucp-currency",
		valid + " --ucp-currency euro":      `--ucp-currency is "euro"`,
		valid + " --ucp-catalog":            "needs --products",
		valid + " --ucp-platform 0.0.0.0/0": `--ucp-platform is "0.0.0.0/0"`,
	} {
		if _, err := ParseServeFlags(strings.Fields(args), nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", args, err, want)
		}
	}
	c, err := ParseServeFlags(strings.Fields(valid+" --ucp-platform 203.0.113.0/24"), nil)
	if got := fmt.Sprint(c.Agents.Currencies, c.Public.Guard.Platforms); err != nil || got != "[EUR] [203.0.113.0/24]" {
		t.Errorf("got %s, %v", got, err)
	}
}

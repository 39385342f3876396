package api

import (
	"testing"
	"time"
)

// In these tests, setting the clock back stands for a request to another node, whose clock is behind.
const clockLag = 5 * time.Second

func TestOrderJustBeforeAMergeIsErased(t *testing.T) {
	m := openFullShop(t)
	sale := m.buy(m.cartOf("anonymous"), "ann@shop.example", as("anonymous")...)
	m.advance(-clockLag)
	m.link("anonymous", "ann").want(200)
	m.advance(time.Minute)

	m.export("ann").wantContains("For Zed", `"state":"completed"`).wantOmits("uncertain")
	m.do("DELETE", "/v1/customers/ann", "", m.admin...).want(204)
	m.do("GET", sale, "", m.admin...).wantOmits("ann@")
}

func TestChainOfMergesOnALaggingNodeIsErased(t *testing.T) {
	m := openFullShop(t)
	m.link("second", "third").want(200)
	m.advance(time.Hour)
	sale := m.buy(m.cartOf("first"), "ann@shop.example", as("first")...)
	m.advance(-clockLag)
	m.link("first", "second").want(200)
	m.advance(time.Minute)

	m.export("third").wantContains(`"state":"completed"`).wantOmits("uncertain")
	m.do("DELETE", "/v1/customers/third", "", m.admin...).want(204)
	m.do("GET", sale, "", m.admin...).wantOmits("ann@")
	m.do("GET", cartsRoute, "", m.admin...).wantOmits("ann@")
}

func TestExportOmitsALineThatIsDatedAfterItsOrder(t *testing.T) {
	m := openFullShop(t)
	c := m.guestAt("alice@shop.example", "Alice Road")
	m.advance(time.Minute)
	m.do("POST", c.path+lineItemsPath, `{"sku":"RING","options":{"engraving":"Secret words"}}`, c.credentials...).want(200)
	m.advance(-clockLag)
	m.buy(c.path, "alice@shop.example", c.credentials...)
	m.advance(time.Hour)
	m.do("PATCH", c.path, `{"email":"zoe@shop.example"}`, c.credentials...).want(200)

	m.do("GET", zoe, "", m.admin...).wantContains("zoe@").wantOmits("Secret words")
}

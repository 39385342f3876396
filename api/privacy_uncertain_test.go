package api

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func TestSharedCartWithoutAnEmailIsUncertain(t *testing.T) {
	m, log := openRecordedShop(t)
	c := m.guestAt("alice@shop.example", "Alice Road")
	for _, email := range []string{"alice@shop.example", "zoe@shop.example"} {
		m.buy(c.path, email, c.credentials...)
		m.advance(time.Second)
	}
	m.do("PATCH", c.path, `{"email":null,"shipping_address":{"line1":"New Road","country":"DE"}}`, c.credentials...).want(200)

	m.do("GET", zoe, "", m.admin...).wantOmits("New Road").wantContains(`"uncertain_cart_ids":["` + c.ID + `"]`)
	log.take()
	if named := m.do("DELETE", zoe, "", m.admin...).want(204).header.Get(uncertainHeader); !strings.Contains(named, c.ID) {
		t.Errorf("the erasure names %q as uncertain, want %s", named, c.ID)
	}
	if lines := log.take(); len(lines) != 1 || !slices.Contains(lines[0].Uncertain, c.ID) {
		t.Errorf("got the record %+v, want %s as uncertain", lines, c.ID)
	}
	m.do("GET", c.path, "", m.admin...).wantContains("New Road")
}

package api

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"cartd/api/client"
	"cartd/internal/base/wire"
)

const twoOfA = `{"currency":"EUR","line_items":[{"sku":"A","quantity":2}]}`

// reminder returns the code of a link to c.
func (m *fullShop) reminder(c created) string {
	var issued client.IssuedToken
	m.do("POST", c.path+"/tokens", "", m.storefront...).want(http.StatusCreated).decode(&issued)
	return c.ID + "." + issued.Token
}

func (s *shop) restore(own created, code string, headers ...string) response {
	s.t.Helper()
	if headers == nil {
		headers = []string{"Cart-Token", own.token}
	}
	return s.do("POST", own.path+"/restore", fmt.Sprintf(`{"code":%q}`, code), headers...)
}

func TestLinkNeitherChangesNorInformsItsSender(t *testing.T) {
	m := openFullShop(t)
	sender, own := m.create(twoOfA), m.create(`{"currency":"EUR"}`)
	m.do("PATCH", sender.path, `{"email":"sender@shop.example","note":"secret"}`, "Cart-Token", sender.token).want(200)
	code := m.reminder(sender)
	seen := func() string {
		a := m.do("GET", sender.path, "", "Cart-Token", sender.token).want(200)
		return string(a.body) + a.header.Get("Cart-Context") + a.header.Get("ETag")
	}
	before := seen()

	m.restore(own, code).want(201).wantContains(`"total_quantity":2`).wantOmits("sender@").wantOmits("secret").wantOmits(sender.ID)
	m.restore(own, code).want(200).wantContains(`"restore_report":{"status":"restored","copied":[],"left_out":[]}`)
	m.merge(own, as("ada")...).want(200)
	m.do("GET", "/v1/customers/ada", "", m.admin...).want(200).wantOmits(sender.ID)
	m.do("DELETE", "/v1/customers/ada", "", m.admin...).want(204)
	if after := seen(); after != before {
		t.Errorf("the sender saw\n%s\nand now sees\n%s", before, after)
	}
}

func TestUnusableLinksLeaveTheOwnCartAlone(t *testing.T) {
	m := openFullShop(t)
	linked := m.create(twoOfA)
	old := m.reminder(linked)
	m.advance(20 * 24 * time.Hour)
	m.do("POST", linked.path+"/line-items", `{"sku":"B"}`, "Cart-Token", linked.token).want(200)
	m.advance(11 * 24 * time.Hour)

	own, merged, erased := m.create(oneA), m.create(twoOfA), m.create(twoOfA)
	statuses := map[string]string{
		"": "invalid", linked.ID: "invalid", linked.ID + "." + own.token: "invalid", old: "invalid", m.reminder(erased): "invalid",
		m.reminder(merged): "merged",
		m.reminder(own):    "restored",
		m.reminder(m.create(`{"currency":"EUR"}`)):                     "empty",
		m.reminder(m.create(strings.Replace(twoOfA, "EUR", "USD", 1))): "other_currency",
	}
	m.merge(merged, as("zoe")...).want(200)
	m.do("DELETE", erased.path, "", m.admin...).want(204)

	for code, status := range statuses {
		for _, headers := range [][]string{nil, m.storefront} { // a back end needs the link's token too
			m.restore(own, code, headers...).want(200).wantContains(`"status":"` + status + `"`).wantContains(`"total_quantity":1`)
		}
	}
	for _, body := range []string{`{}`, `{"code":1}`} {
		m.do("POST", own.path+"/restore", body, "Cart-Token", own.token).want(422)
	}
}

func TestLinkReportsLinesThatItLeavesOut(t *testing.T) {
	m := openFullShop(t)
	linked := m.create(`{"currency":"EUR","line_items":[{"sku":"A","quantity":2,"options":{"size":"M"}}]}`)
	own := m.create(`{"currency":"EUR"}`)
	gift := `{"sku":"A","options":{"size":"M"},"unit_price":{"amount":0,"currency":"EUR"}}`
	m.do("POST", own.path+"/line-items", gift, m.storefront...).want(200)

	m.restore(own, m.reminder(linked)).want(200).
		wantContains(`"left_out":[{"sku":"A","options":{"size":"M"},"title":null,"reason":"fixed_price"}]`)
}

func TestLinkIsOpenedBesideAnOlderOwner(t *testing.T) {
	for version, forwarded := range map[uint64]int{wire.Restore - 1: 0, wire.Restore: 1} {
		m := openFullShop(t)
		owner := versioned{&handlerOwner{Handler: m.handler}, version}
		forwardThrough(m.shop, owner).restore(m.create(oneA), m.reminder(m.create(twoOfA))).want(201)
		if len(owner.seen) != forwarded {
			t.Errorf("an owner of version %d got %d requests, want %d", version, len(owner.seen), forwarded)
		}
	}
}

func TestCopiesCountTowardTheDailyBytes(t *testing.T) {
	s := open(t, longTimeout, guarded(Guard{DailyBytes: 20_000}))
	line := fmt.Sprintf(`{"sku":"A","metadata":{"a":%[1]q,"b":%[1]q,"c":%[1]q,"d":%[1]q}}`, strings.Repeat("x", 500))
	linked := s.from("192.0.2.2").create(`{"currency":"EUR","line_items":[` + line + `]}`)

	for i := range 10 {
		own := s.from(fmt.Sprint("192.0.2.", 10+i)).create(`{"currency":"EUR"}`)
		if s.restore(own, linked.ID+"."+linked.token).status == http.StatusTooManyRequests {
			return
		}
	}
	t.Error("ten copies of 2 KB have not reached a limit of 20 KB")
}

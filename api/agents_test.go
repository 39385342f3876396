package api

import (
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"cartd/api/overload"
	"cartd/api/ucp"
	"cartd/cart"
	"cartd/cart/quote"
	"cartd/cart/rules"
	"cartd/internal/base/wire"
)

func TestAgentsAreOffByDefault(t *testing.T) {
	m := openTeaShop(t)
	a := m.agent().create("mug=1")
	p := m.claim(a)
	off := m.with(func(o *Options) { o.Agents = nil })
	for _, path := range []string{discoveryRoute, a.path(), ucpBase + "/mcp"} {
		off.do("GET", path, "").want(http.StatusNotFound)
	}
	off.handOff(a.ref(), false).want(http.StatusNotFound)
	off.do("GET", p.path, "", "Cart-Token", p.token).want(http.StatusOK)

	unpublished := m.with(withAgents(nil))
	unpublished.raw("POST", ucpBase+"/catalog/search", "{}").want(http.StatusNotFound)
	unpublished.raw("GET", discoveryRoute, "").want(http.StatusOK).wantOmits("catalog")
	unpublished.tool("search_catalog", `"catalog":{}`, "").wantContains(`"code":-32602`)
}

func TestAgentProfiles(t *testing.T) {
	m := openTeaShop(t)
	newest := m.raw("GET", discoveryRoute, "", "UCP-Agent", "").want(http.StatusOK).wantContains(
		`"supported_versions":{"2026-04-08":"https://cart.shop.example/ucp/2026-04-08/profile"}`, `"payment_handlers":{}`,
		`"endpoint":"https://cart.shop.example/ucp/2026-08-25/mcp"`, "dev.ucp.shopping.catalog.search")
	if got := newest.header.Get("Cache-Control"); got != "public, max-age=300" {
		t.Errorf("Cache-Control is %q", got)
	}
	m.raw("GET", "/ucp/2026-04-08/profile", "").want(http.StatusOK).wantOmits("2026-08-25", "supported_versions")
	m.raw("GET", "/ucp/2026-01-11/profile", "").want(http.StatusNotFound)
}

func TestAgentCartResponse(t *testing.T) {
	m := openTeaShop(t)
	m.quoteWith(func(*rules.View) (quote.Response, error) {
		return quote.Response{Adjustments: []quote.Adjustment{
			{Type: quote.Discount, Label: "a", Amount: -100},
			{Type: quote.Shipping, Label: "b", Amount: 490},
			{Type: quote.Tax, Label: "c", Amount: 7},
			{Type: quote.Tax, Label: "d", Amount: 160, Included: true},
		}}, nil
	})
	a := m.with(withAgents(nil)).agent().create("mug=2")
	a.get().wantContains(
		`"item":{"id":"mug","title":"Grüne mug","price":500,"image_url":"https://shop.example/?%C3%A4%7Cmug"},"quantity":2`,
		`"totals":[{"type":"subtotal","amount":1000},{"type":"discount","amount":-100},{"type":"fulfillment","amount":490},`+
			`{"type":"tax","amount":7},{"type":"total","amount":1397}]`,
		`"continue_url":"https://shop.example/cart#cartd=`+strings.TrimPrefix(a.id, "cart_")+`"`, `"expires_at":"`)
	for asked, want := range map[string]string{"usd": "USD", "JPY": "EUR"} {
		body := `{"line_items":[],"buyer":{"email":"a@b.example"},"context":{"currency":"` + asked + `"}}`
		m.raw("POST", "/ucp/2026-04-08/carts", body, bearer("the platform's own")...).want(http.StatusCreated).
			wantContains(`"currency":"`+want+`"`, `"version":"2026-04-08"`).wantOmits("a@b")
	}
}

func TestAgentLinesAreRejectedOneByOne(t *testing.T) {
	m := openTeaShop(t)
	a := m.agent().create("rare=1")
	for range 2 { // a retry reports the same
		a.update("rare=3 gone=1 unknown=1 mug=1 tea=10000", "Idempotency-Key", "k")
		const want = "mug=1 rare=1 [{quantity_unavailable $.line_items[0]} {out_of_stock } {item_unavailable } {quantity_unavailable }]"
		if got := fmt.Sprint(a.last.counts(), a.last.Messages); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	m.raw("POST", ucpBase+"/carts", linesBody("gone=1 unknown=1")).want(http.StatusOK).
		wantContains(`"status":"error"`, "out_of_stock", "item_unavailable").wantOmits(`"id"`)
}

func TestAgentLeavesHiddenLinesAlone(t *testing.T) {
	m := openFullShop(t, limitedTo(1000, 9999))
	a := m.agent().create("unpriced=1")
	a.get().wantContains(`"line_items":[]`, "price_unavailable", "total_unconfirmed")
	p := m.claim(a)
	for batch := range 3 {
		var operations []string
		for i := range rules.MaxOperations {
			operations = append(operations, fmt.Sprintf(`{"type":"add","sku":"%d-%d","unit_price":%s}`, batch, i, eur(1)))
		}
		m.do("POST", p.path+"/operations", `{"operations":[`+strings.Join(operations, ",")+`]}`, m.storefront...).want(http.StatusOK)
	}
	a.get().wantContains("lines_omitted")
	shown := len(a.last.Lines)
	a.update("")
	if left := len(p.counts()); shown != ucp.MaxLines-1 || left != 301-shown {
		t.Errorf("%d lines were shown, and %d are left", shown, left)
	}
}

func TestAgentReadWritesOnlyAfterAChange(t *testing.T) {
	m := openTeaShop(t)
	a := m.agent().create("mug=1")
	p := m.claim(a)
	version := func() string { return p.do("GET", "", "").header.Get("ETag") }
	p.operate("add", "tea", 1)
	a.get()
	p.do("PATCH", "", `{"note":"x"}`).want(http.StatusOK)
	before := version()
	a.get()
	a.update("mug=1 tea=1")
	if version() != before {
		t.Error("the cart was written")
	}
}

func TestAgentErrors(t *testing.T) {
	m := openTeaShop(t)
	a := m.agent().create("mug=1")
	a.update("mug=2", "Idempotency-Key", "used")
	for _, body := range []string{
		`[]`, `{}`, `{"line_items":{}}`, `{"line_items":[{"quantity":1}]}`, linesBody("mug=0"), linesBody("mug=1.5"), linesBody("mug=1e16"),
		linesBody(strings.Repeat("x", rules.MaxSKU+1) + "=1"), linesBody(strings.Repeat("mug=1 ", ucp.MaxLines+1)),
	} {
		m.raw("PUT", a.path(), body).want(http.StatusBadRequest).wantContains(`"code":"invalid_request"`)
		m.tool("create_cart", `"cart":`+body, "").want(http.StatusOK).wantContains(`"code":-32602`, `"id":7`)
	}
	m.raw("GET", a.path(), "", "UCP-Agent", "").want(http.StatusBadRequest).wantContains("invalid_profile_url")
	m.raw("POST", a.path()+"/cancel", "").want(http.StatusBadRequest)
	m.raw("PUT", a.path(), linesBody("mug=3"), "Idempotency-Key", "used").want(http.StatusConflict)
	m.tool("update_cart", `"id":"`+a.id+`","cart":`+linesBody("mug=3"), "used").want(http.StatusConflict).wantContains(`"code":-32000`)
	m.tool("update_cart", `"id":"`+a.id+`","cart":`+linesBody("mug=3"), "a b").wantContains(`"code":-32602`)
	m.raw("PUT", a.path(), strings.Repeat(" ", maxBody+1)).want(http.StatusRequestEntityTooLarge).wantContains(`"code":"body_too_large"`)
	m.raw("POST", ucpBase+"/mcp", strings.Repeat(" ", maxBody+1)).want(http.StatusRequestEntityTooLarge).wantContains(`"code":-32000`)
	for _, id := range []string{"x", "../../v1/carts", ucp.Ref{Cart: a.ref().Cart}.String(), ucp.Ref{Key: a.ref().Key}.String()} {
		m.tool("get_cart", `"id":"`+id+`"`, "").want(http.StatusOK).wantContains(`"structuredContent":{"messages":[{"type":"error","code":"not_found"`)
	}
	a.get().wantContains(`"quantity":2`)
}

func TestMCPMessages(t *testing.T) {
	m := openTeaShop(t)
	for _, c := range []struct {
		message string
		status  int
		want    string
	}{
		{`"id":1,"method":"initialize","params":{"protocolVersion":"2025-06-18"}`, 200, `"protocolVersion":"2025-06-18"`},
		{`"id":1,"method":"initialize","params":{"protocolVersion":"2030-01-01"}`, 200, `"protocolVersion":"2025-11-25"`},
		{`"id":1,"method":"initialize","params":{"protocolVersion":"2025-03-26"}`, 200, `"protocolVersion":"2025-11-25"`}, // it has batches
		{`"id":"a","method":"ping"`, 200, `{"id":"a","jsonrpc":"2.0","result":{}}`},
		{`"method":"notifications/initialized"`, 202, ""},
		{`"id":1,"method":"tools/list"`, 200, `"name":"get_product"`},
		{`"id":1,"method":"prompts/list"`, 200, `"code":-32601`},
		{`"id":1,"method":"server/discover"`, 400, `"code":-32602`},
		{`"id":1,"method":"tools/call","params":{"name":"get_cart","arguments":{"id":"x"}}`, 400, `"code":-32001`},
		{`"id":`, 400, `"code":-32700`},
		{`"id":null,"method":"prompts/list"`, 200, `"code":-32601`},
	} {
		m.raw("POST", ucpBase+"/mcp", `{"jsonrpc":"2.0",`+c.message+`}`).want(c.status).wantContains(c.want).wantOmits("$ref", `"id":null`)
	}
	m.raw("GET", ucpBase+"/mcp", "").want(http.StatusMethodNotAllowed)
	m.tool("create_cart", `"cart":`+linesBody("mug=2"), "").want(http.StatusOK).wantContains(`"quantity":2`, `\"quantity\":2`)
}

func TestAgentCatalog(t *testing.T) {
	m := openTeaShop(t)
	call := func(path, body string) response { return m.raw("POST", ucpBase+"/catalog/"+path, body) }
	call("search", `{"query":"GRÜNE tea","pagination":{"limit":1}}`).want(http.StatusOK).
		wantContains(`"id":"tea"`, `"pagination":{"cursor":"2","has_next_page":true}`).wantOmits("teapot")
	call("search", `{"query":"GRÜNE tea","pagination":{"cursor":"2"}}`).wantContains(`"id":"teapot"`, `"has_next_page":false`).wantOmits(`"tea"`)
	call("search", `{"filters":{"price":{"max":1}}}`).wantContains(`"id":"rare"`, "filters_ignored").wantOmits("secret")
	call("search", `{"context":{"currency":"USD"}}`).wantContains(`"products":[]`)
	found := call("lookup", `{"ids":["gone","secret","unknown","gone"]}`).wantContains(`"available":false`, `"inputs":[{"id":"gone"`)
	if n := strings.Count(string(found.body), `"variants"`); n != 1 {
		t.Errorf("got %d products", n)
	}
	call("product", `{"id":"mug"}`).wantContains(`"available":true`, `"price":{"amount":500,"currency":"EUR"}`)
	call("product", `{"id":"secret"}`).want(http.StatusOK).wantContains("not_found")
	for _, c := range [][2]string{
		{"search", `{"query":"` + strings.Repeat("x", 257) + `"}`},
		{"search", `{"query":"` + strings.Repeat("x ", 11) + `"}`},
		{"search", `{"pagination":{"cursor":"-1"}}`},
		{"search", `{"pagination":{"limit":0}}`},
		{"lookup", `{"ids":[]}`},
		{"product", `{}`},
	} {
		call(c[0], c[1]).want(http.StatusBadRequest)
	}
}

func TestAgentLookup(t *testing.T) {
	m := openTeaShop(t)
	lookup := func(body string) response { return m.raw("POST", ucpBase+"/catalog/lookup", body) }
	mugs := func(n int) string { return `{"ids":[` + strings.Repeat(`"mug",`, n-1) + `"mug"]}` }

	lookup(`{"ids":["mug","tea"," mug","mug"]}`).
		wantContains(`"inputs":[{"id":"mug","match":"exact"},{"id":" mug","match":"exact"}]`, `"inputs":[{"id":"tea","match":"exact"}]`)
	lookup(mugs(100)).want(http.StatusOK)
	lookup(mugs(101)).want(http.StatusBadRequest).wantContains(`"code":"request_too_large"`)
	m.tool("lookup_catalog", `"catalog":`+mugs(101), "").want(http.StatusOK).wantContains(`"code":-32602`, `"code":"request_too_large"`)
}

func TestAgentCallsAreForwarded(t *testing.T) {
	owner, other := openTeaShop(t), openTeaShop(t)
	relayed := func(o *Options) { o.Relayed = func(*http.Request) bool { return false } }
	hop := &handlerOwner{Handler: owner.with(relayed).handler}
	withoutFlag := &handlerOwner{Handler: owner.with(relayed).with(func(o *Options) { o.Agents = nil }).handler}
	a := owner.agent().create("mug=1")
	p := owner.claim(a)
	a.at = other.forwardingTo(withoutFlag, dropResponse(hop), hop)

	p.operate("add", "mug", 1)
	a.update("mug=3").wantContains(`"quantity":4`, "changed_by_shopper") // it reaches the owner twice, and counts once
	a.at.tool("get_cart", `"id":"`+a.id+`"`, "").wantContains(`"structuredContent":{"ucp"`, `"quantity":4`)
	a.at.raw("PUT", a.path(), linesBody("mug=0")).want(http.StatusBadRequest).wantContains(`"code":"invalid_request"`)
	a.at.handOff(a.ref(), false).want(http.StatusOK)
}

type refusingShedder struct{ asked []overload.Priority }

func (s *refusingShedder) Decide(r overload.Request) overload.Decision {
	s.asked = append(s.asked, r.Priority)
	return overload.Decision{}
}

func TestAgentCallsPassTheGuards(t *testing.T) {
	var known atomic.Uint64
	known.Store(wire.Base)
	m := openTeaShop(t, func(_ *Options, o *cart.Options) { o.Wire = known.Load })
	a := m.agent().create("mug=1")
	wantUnavailable := func(s *shop, code string) {
		t.Helper()
		rest := s.raw("PUT", a.path(), linesBody("mug=2"))
		mcp := s.tool("update_cart", `"id":"`+a.id+`","cart":`+linesBody("mug=2"), "").wantContains(`"code":-32000`, `"id":7`)
		for _, r := range []response{rest, mcp} {
			if r.want(http.StatusServiceUnavailable).wantContains(code).header.Get("Retry-After") == "" {
				t.Errorf("%s has no Retry-After", code)
			}
		}
	}
	shedder := new(refusingShedder)
	overloadedNode := m.with(func(o *Options) { o.Shedder = shedder })
	wantUnavailable(overloadedNode, "overloaded")
	overloadedNode.tool("search_catalog", `"catalog":{}`, "")
	if want := []overload.Priority{overload.Write, overload.Write, overload.Read}; !slices.Equal(shedder.asked, want) {
		t.Errorf("got the priorities %v, want %v", shedder.asked, want)
	}
	wantUnavailable(m.with(func(o *Options) { o.Durability = o.Durability.WithRegions(2) }), "not_durable")
	known.Store(unknownWire)
	wantUnavailable(m.shop, "upgrade_pending")
	m.handOff(a.ref(), true).wantProblem(http.StatusServiceUnavailable, "upgrade-pending", "")
}

func TestAgentLimits(t *testing.T) {
	const burst = 2
	m := openTeaShop(t)
	first, second := m.agent().create("mug=1"), m.agent().create("mug=1")
	// isLimited reports whether send is rejected within n requests. A bucket refills meanwhile, but more slowly than they come.
	isLimited := func(n int, send func() response) bool {
		for range n {
			if send().status == http.StatusTooManyRequests {
				return true
			}
		}
		return false
	}
	for _, platforms := range [][]netip.Prefix{nil, {netip.MustParsePrefix("192.0.2.0/24")}} {
		s := m.with(func(o *Options) { o.Guard = Guard{Rate: 1, Burst: burst, Platforms: platforms} })
		if !isLimited(1000, func() response { return s.tool("get_cart", `"id":"`+first.id+`"`, "") }) {
			t.Error("a cart has no limit")
		}
		s.raw("GET", second.path(), "").want(http.StatusOK)
		create := func() response { return s.raw("POST", ucpBase+"/carts", linesBody("")) }
		guess := func() response { return s.raw("GET", ucpBase+"/carts/"+ucp.Ref{Cart: rules.NewID()}.String(), "") }
		if creations, guesses := isLimited(20, create), isLimited(200, guess); creations != (platforms == nil) || guesses != creations {
			t.Errorf("with the platforms %v, creations are limited: %t, and made-up ids: %t", platforms, creations, guesses)
		}
		daily := m.with(func(o *Options) { o.Guard = Guard{DailyCarts: 1, Platforms: platforms} })
		if isLimited(2, func() response { return daily.tool("create_cart", `"cart":`+linesBody(""), "") }) != (platforms == nil) {
			t.Errorf("with the platforms %v, --daily-carts is wrong", platforms)
		}
	}
}

func TestAgentCallsAreNoPages(t *testing.T) {
	m := openTeaShop(t)
	s := m.with(func(o *Options) { o.Guard.PageBytes = minPageCharge })
	s.handler = LimitPages(s.options, s.handler)
	for range 3 {
		s.agent().create("")
	}
}

package api

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"cartd/cart"
	"cartd/internal/base/wire"
)

const (
	statelessMCP  = "2026-07-28"
	statelessMeta = `"_meta":{"io.modelcontextprotocol/protocolVersion":"2026-07-28","io.modelcontextprotocol/clientCapabilities":{}}`
	createMug     = `"name":"create_cart","arguments":{"meta":{"ucp-agent":{"profile":"https://agent.example/profile"}},` +
		`"cart":{"line_items":[{"item":{"id":"mug"},"quantity":2}]}}`
)

func rpcBody(method, params string) string {
	return `{"jsonrpc":"2.0","id":7,"method":"` + method + `","params":{` + params + `}}`
}

// stateless sends a request with the headers of MCP 2026-07-28, which headers may replace.
func (s *shop) stateless(method, params string, headers ...string) response {
	standard := []string{"MCP-Protocol-Version", statelessMCP, "Mcp-Method", method, "Mcp-Name", "create_cart"}
	return s.raw("POST", ucpBase+"/mcp", rpcBody(method, params), slices.Concat(standard, headers)...)
}

func TestStatelessMCP(t *testing.T) {
	m := openTeaShop(t)
	complete := []string{`"resultType":"complete"`, `"io.modelcontextprotocol/serverInfo":{"name":"cartd"`}
	cacheable := []string{`"ttlMs":300000`, `"cacheScope":"public"`}

	m.stateless("server/discover", statelessMeta).want(http.StatusOK).wantContains(complete...).wantContains(cacheable...).
		wantContains(`"supportedVersions":["2026-07-28","2025-11-25","2025-06-18"]`, `"capabilities":{"tools":{}}`)
	m.stateless("tools/list", statelessMeta).want(http.StatusOK).wantContains(complete...).wantContains(cacheable...).
		wantContains(`"name":"get_product"`)
	for _, name := range []string{"create_cart", "=?base64?Y3JlYXRlX2NhcnQ=?="} {
		m.stateless("tools/call", statelessMeta+","+createMug, "Mcp-Name", name).want(http.StatusOK).wantContains(complete...).
			wantContains(`"quantity":2`).wantOmits("cacheScope")
	}

	m.stateless("tools/call", statelessMeta+`,"name":"pay"`, "Mcp-Name", "pay").want(http.StatusOK).wantContains(`"code":-32602`)
	for _, method := range []string{"initialize", "ping", "subscriptions/listen"} {
		m.stateless(method, statelessMeta).want(http.StatusNotFound).wantContains(`"code":-32601`, `"id":7`)
	}
}

func TestStatelessMCPWaitsForAllNodes(t *testing.T) {
	m := openTeaShop(t, func(_ *Options, o *cart.Options) { o.Wire = func() uint64 { return wire.StatelessMCP - 1 } })
	m.stateless("server/discover", statelessMeta).want(http.StatusOK).wantContains(`"code":-32601`)
	m.stateless("tools/list", statelessMeta).want(http.StatusOK).wantContains(`"resultType":"complete"`)
}

func TestStatelessMCPChecksMetadata(t *testing.T) {
	m := openTeaShop(t)
	metaOf := func(version string) string { return strings.Replace(statelessMeta, statelessMCP, version, 1) }
	for _, c := range []struct {
		meta    string
		headers []string
		want    string
	}{
		{`"_meta":{}`, nil, `"code":-32602`},
		{`"_meta":5`, nil, `"code":-32602`},
		{strings.Replace(statelessMeta, "{}", "null", 1), nil, `"code":-32602`},
		{statelessMeta, []string{"MCP-Protocol-Version", ""}, `"code":-32020`},
		{statelessMeta, []string{"MCP-Protocol-Version", "2025-11-25"}, `"code":-32020`},
		{metaOf("2025-11-25"), nil, `"code":-32020`},
		{statelessMeta, []string{"Mcp-Method", ""}, `"code":-32020`},
		{statelessMeta, []string{"Mcp-Method", "tools/list"}, `"code":-32020`},
		{statelessMeta, []string{"Mcp-Name", ""}, `"code":-32020`},
		{statelessMeta, []string{"Mcp-Name", "get_cart"}, `"code":-32020`},
		{statelessMeta, []string{"Mcp-Name", "=?base64?create_cart?="}, `"code":-32020`},
		{
			metaOf("2030-01-01"),
			[]string{"MCP-Protocol-Version", "2030-01-01"},
			`"data":{"requested":"2030-01-01","supported":["2026-07-28","2025-11-25","2025-06-18"]}`,
		},
	} {
		m.stateless("tools/call", c.meta+","+createMug, c.headers...).want(http.StatusBadRequest).wantContains(c.want, `"id":7`)
	}

	repeated := httptest.NewRequest("POST", ucpBase+"/mcp", strings.NewReader(rpcBody("tools/call", statelessMeta+","+createMug)))
	repeated.Header = http.Header{
		"Content-Type": {"application/json"}, "Mcp-Protocol-Version": {statelessMCP}, "Mcp-Method": {"tools/call"},
		"Mcp-Name": {"create_cart", "get_cart"},
	}
	w := httptest.NewRecorder()
	m.handler.ServeHTTP(w, repeated)
	if w.Code != http.StatusBadRequest {
		t.Errorf("a repeated header got %d, want 400", w.Code)
	}
}

// Requests of the earlier versions may have some of the stateless version's metadata.
func TestEarlierMCPNeedsNoMetadata(t *testing.T) {
	m := openTeaShop(t)
	for _, meta := range []string{`"_meta":{"progressToken":1}`, `"_meta":{"io.modelcontextprotocol/protocolVersion":"2025-11-25"}`} {
		for _, version := range []string{"", "2025-03-26", "2025-11-25"} {
			m.raw("POST", ucpBase+"/mcp", rpcBody("tools/call", meta+","+createMug), "MCP-Protocol-Version", version).
				want(http.StatusOK).wantContains(`"quantity":2`).wantOmits("resultType")
		}
	}
	m.stateless("initialize", `"protocolVersion":"2026-07-28"`).want(http.StatusOK).wantContains(`"protocolVersion":"2025-11-25"`)
}

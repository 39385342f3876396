package api

import (
	"net/http"
	"strings"
	"testing"

	"cartd/internal/testutil"
)

// A node cannot tell a client's overlapping writes from those of two devices. The guides must say so, and both of their
// remedies must work.
func TestOverlappingWrites(t *testing.T) {
	for _, page := range []string{"docs/api.md", "api/openapi.yaml", "clients/js/docs/server.md"} {
		text := strings.Join(strings.Fields(testutil.ReadFile(t, page)), " ")
		if !strings.Contains(text, "one write at a time") {
			t.Errorf("%s does not say to send one write at a time", page)
		}
	}

	s := open(t, dev)
	for context, want := range map[string]int64{"same": 3, "next": 0, "no": 0} {
		c := s.create(`{"currency":"EUR","line_items":[{"sku":"A","quantity":2}]}`)
		line := c.path + "/line-items/" + c.LineItems[0].ID
		seen := s.do("GET", c.path, "").header.Get("Cart-Context")
		set := s.do("PATCH", line, `{"quantity":3}`, "Cart-Context", seen).want(http.StatusOK)

		headers := map[string][]string{
			"same": {"Cart-Context", seen},
			"next": {"Cart-Context", set.header.Get("Cart-Context")},
		}
		removed := s.do("DELETE", line, "", headers[context]...).want(http.StatusOK)
		if got := removed.cart().TotalQuantity; got != want {
			t.Errorf("%s context: the removal left %d units, want %d", context, got, want)
		}
	}
}

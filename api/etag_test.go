package api

import (
	"net/http"
	"strings"
	"testing"
)

// Nodes with different limits return different warnings for the same cart version. A conditional read must return the
// new warnings, but a conditional write ignores the difference.
func TestETagCoversWarnings(t *testing.T) {
	wide := open(t, dev)
	c := wide.create(`{"currency":"EUR","line_items":[{"sku":"A"},{"sku":"B"}]}`)
	narrow := wide.restarted(c, dev, limitedTo(1, 10))
	plain := wide.do("GET", c.path, "").header.Get("ETag")
	warned := narrow.do("GET", c.path, "", "If-None-Match", plain).want(http.StatusOK).header.Get("ETag")
	narrow.do("GET", c.path, "", "If-None-Match", "W/"+strings.TrimSuffix(warned, `"`)+`-gzip"`).want(http.StatusNotModified)
	wide.do("GET", c.path, "", "If-None-Match", warned).want(http.StatusOK)
	for _, s := range []*shop{wide, narrow} {
		s.do("PATCH", c.path, `{"note":"x"}`, "If-Match", warned).want(http.StatusOK)
		s.do("PATCH", c.path, `{"note":"y"}`, "If-Match", warned).want(http.StatusPreconditionFailed)
	}
}

//go:build release

package upgrade

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"cartd/internal/testutil/pgtest"
	"cartd/internal/testutil/released"
	"cartd/test/internal/harness"
)

// TestUpgradeKeepsNewText checks that version 0.1.0 preserves text that only this build accepts. One node is
// upgraded, so a third of the carts are owned only by the two old nodes.
func TestUpgradeKeepsNewText(t *testing.T) {
	t.Parallel()
	old := released.First.Program(t)
	r := newMixedRegion(t, pgtest.New(t), old)
	r.install(0, currentProgram(t))
	text := "\u200fשלום\r\n\tIda\u0085"
	long := strings.Repeat("ü", 500)
	add, err := json.Marshal(map[string]any{
		"sku": "MUG ", "title": nil, "options": map[string]string{"long": long, "text": text}, "metadata": map[string]string{"text": text},
	})
	if err != nil {
		t.Fatal(err)
	}
	shows := func(a harness.Response) {
		t.Helper()
		c := a.Cart
		if len(c.LineItems) != 2 {
			t.Fatalf("%s", a.Body)
		}
		if l := c.LineItems[0]; l.SKU != "MUG" || l.Options["long"] != long || l.Options["text"] != text || l.Metadata["text"] != text {
			t.Errorf("%+v", l)
		}
	}
	var carts []string
	for range 20 {
		made := r.Node(1).Must("POST", "/v1/carts", `{"currency":"EUR"}`)
		path := made.Header.Get("Location")
		added := r.Node(0).Insist("POST", path+"/line-items", string(add), "Cart-Context", made.Header.Get("Cart-Context"))
		if a := r.Node(1).Must("POST", path+"/line-items", string(add)); a.Status != http.StatusBadRequest && a.Status != http.StatusUnprocessableEntity {
			t.Errorf("0.1.0 responded to its own client with %d %s, want 400 or 422", a.Status, a.Body)
		}
		shows(r.Node(1).Insist("POST", path+"/line-items", `{"sku":"TEE"}`, "Cart-Context", added.Header.Get("Cart-Context")))
		carts = append(carts, path)
	}
	r.install(0, old) // this node loads the carts from the database, as version 0.1.0 saved them
	for _, path := range carts {
		shows(r.Node(0).Insist("GET", path, ""))
	}
}

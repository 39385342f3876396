//go:build release && linux

package bench

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"cartd/api/client"
	"cartd/internal/cartload/driver"
	"cartd/internal/testutil"
	"cartd/test/internal/harness"
)

func needBaselines(t *testing.T) {
	testutil.Tool(t, "redis-server")
}

// summarize returns a response's status and the cart fields that all services have in common, except the id.
func summarize(t *testing.T, a harness.Response) string {
	t.Helper()
	if a.Status >= http.StatusBadRequest {
		return fmt.Sprint(a.Status)
	}
	c := a.Cart
	shown := []any{a.Status, a.Header.Get("Content-Type"), c.Currency, c.TotalQuantity, c.Subtotal}
	slices.SortFunc(c.LineItems, func(a, b client.LineItem) int { return strings.Compare(a.SKU, b.SKU) })
	for _, l := range c.LineItems {
		shown = append(shown, l.SKU, l.Quantity, l.Title, l.UnitPrice)
	}
	text, err := json.Marshal(shown)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// runShoppingScript sends the benchmarks' requests, and others that a service could mishandle to gain speed. It returns
// a summary of each response.
func runShoppingScript(t *testing.T, p *harness.Process, unknown string) (summaries []string) {
	send := func(method, path, body string) string {
		a := p.Must(method, path, body)
		summaries = append(summaries, fmt.Sprintf("%s %s: %s", method, body, summarize(t, a)))
		return a.Cart.ID
	}
	id, empty := send("POST", "/v1/carts", newCart), send("POST", "/v1/carts", `{"currency":"USD"}`)
	for _, add := range slices.Concat(adds, []string{
		`{"sku":"NEW"}`,
		`{"sku":"NEW","quantity":3,"title":"\"New\"","unit_price":{"amount":7,"currency":"EUR"}}`,
		`{"sku":"NEW","quantity":-1}`,
		`{"sku":`,
	}) {
		send("POST", cartPath+id+addPath, add)
	}
	l := &load{tb: t, targets: targetsOf(p)}
	l.each(16, 200, func(c *driver.Client, i int) error {
		_, err := addToCart(c, id, i%len(adds))
		return err
	})
	send("GET", cartPath+id, "")
	send("GET", cartPath+empty, "")
	send("POST", unknown+addPath, adds[0])
	send("GET", unknown, "")
	return summaries
}

func TestPeersRespondLikeCartd(t *testing.T) {
	needBaselines(t)
	unknown := harness.Start(t, t.TempDir()).Create(1) // a cart that the services under test do not have
	want := runShoppingScript(t, harness.Start(t, t.TempDir()), unknown)
	for _, s := range []setup{onRedis, onPostgres} {
		for i, got := range runShoppingScript(t, s.start(t).nodes[0], unknown) {
			if got != want[i] {
				t.Errorf("%s:\n%s\ncartd:\n%s", s.name, got, want[i])
			}
		}
	}
}

func TestPeersHandlerShowsTheSameCart(t *testing.T) {
	needBaselines(t)
	node := harness.Start(t, t.TempDir())
	path := cartPath + node.Must("POST", "/v1/carts", newCart).Cart.ID
	want := summarize(t, node.Must("GET", path, ""))
	p := startHandler(t)
	for _, a := range []harness.Response{p.Must("GET", path, ""), p.Must("POST", path+addPath, adds[0])} {
		if got := summarize(t, a); got != want {
			t.Errorf("handler:\n%s\ncartd:\n%s", got, want)
		}
	}
	if a := p.Must("POST", path+addPath, `{"sku":`); a.Status != http.StatusBadRequest {
		t.Errorf("malformed add: got status %d, want 400", a.Status)
	}
}

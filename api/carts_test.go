package api

import (
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/go-chi/chi/v5"

	"cartd/api/client"
	"cartd/cart"
	"cartd/cart/rules"
)

func TestCartLifecycle(t *testing.T) {
	s := open(t, dev)
	c := s.create(`{"currency":"EUR","line_items":[{"sku":"TEE-RED","quantity":2,"options":{"size":"M"},"unit_price":{"amount":2500,"currency":"EUR"},"title":"Red tee"}]}`)
	if c.Currency != "EUR" || c.State != client.CartStateActive || c.TotalQuantity != 2 || c.Subtotal.Amount != 5000 {
		t.Errorf("created: %+v", c.CreatedCart)
	}
	line := c.LineItems[0]
	if line.SKU != "TEE-RED" || line.Options["size"] != "M" || *line.Title != "Red tee" || line.UnitPrice.Amount != 2500 || line.Subtotal.Amount != 5000 || line.ImageURL != nil {
		t.Errorf("line: %+v", line)
	}

	steps := []struct {
		method, path, body string
		quantity, subtotal int64
		lines              int
	}{
		{"POST", "/line-items", `{"sku":"TEE-RED","options":{"size":"M"}}`, 3, 7500, 1},
		{"POST", "/line-items", `{"sku":"MUG","quantity":4,"unit_price":{"amount":0,"currency":"EUR"},"image_url":"https://shop.example/mug.png","metadata":{"gift":"yes"}}`, 7, 7500, 2},
		{"PATCH", "/line-items/" + line.ID, `{"quantity":10}`, 14, 25000, 2},
		{"PATCH", "/line-items/" + line.ID, `{"quantity_delta":-3,"metadata":{"engraving":"A & B"}}`, 11, 17500, 2},
		{"PATCH", "/line-items/" + line.ID, `{"quantity_delta":1}`, 12, 20000, 2},
		{"PATCH", "/line-items/" + line.ID, `{"metadata":{"engraving":null}}`, 12, 20000, 2},
		{"PATCH", "", `{"note":"two\nlines","email":"ada@shop.example","metadata":{"channel":"app"}}`, 12, 20000, 2},
		{"PUT", "/discount-codes/SPRING", "", 12, 20000, 2},
		{"PUT", "/discount-codes/10%25%20OFF", "", 12, 20000, 2},
		{"DELETE", "/discount-codes/SPRING", "", 12, 20000, 2},
		{"DELETE", "/line-items/" + line.ID, "", 4, 0, 1},
		{"DELETE", "/line-items", "", 0, 0, 0},
		{"POST", "/line-items", `{"sku":"TEE-RED","options":{"size":"M"}}`, 1, 0, 1}, // a removed line comes back without its old price
	}
	for _, step := range steps {
		a := s.do(step.method, c.path+step.path, step.body).want(http.StatusOK)
		got := a.cart()
		if got.TotalQuantity != step.quantity || got.Subtotal.Amount != step.subtotal || len(got.LineItems) != step.lines {
			t.Errorf("%s %s %s: %s", step.method, step.path, step.body, a.body)
		}
		for _, name := range []string{"ETag", "Cart-Context", "Cart-Durability"} {
			if a.header.Get(name) == "" {
				t.Errorf("%s %s: no %s", step.method, step.path, name)
			}
		}
	}

	got := s.do("GET", c.path, "").want(http.StatusOK).cart()
	if *got.Note != "two\nlines" || *got.Email != "ada@shop.example" || got.Metadata["channel"] != "app" || fmt.Sprint(got.DiscountCodes) != "[10% OFF]" {
		t.Errorf("%+v", got)
	}
	got = s.do("PATCH", c.path, `{"note":null,"email":null,"metadata":null}`, "Content-Type", "application/merge-patch+json").want(http.StatusOK).cart()
	if got.Note != nil || got.Email != nil || len(got.Metadata) != 0 {
		t.Errorf("%+v", got)
	}

	s.do("DELETE", c.path, "").want(http.StatusNoContent)
	s.do("GET", c.path, "").wantProblem(http.StatusNotFound, "cart-not-found", "")
	s.do("DELETE", c.path, "").wantProblem(http.StatusNotFound, "cart-not-found", "")
}

func TestOperations(t *testing.T) {
	s := open(t, dev)
	c := s.create(`{"currency":"GBP"}`)
	const id = "0b6f8a52-6f5c-4f0e-9d7a-9f0f3a1c2b3d"
	a := s.do("POST", c.path+"/operations", `{"operations":[
		{"type":"add","sku":"A","quantity":3,"operation_id":"`+strings.ToUpper(id)+`"},
		{"type":"set","sku":"B","quantity":5,"unit_price":{"amount":100,"currency":"GBP"}},
		{"type":"decrement","sku":"A"},
		{"type":"decrement","sku":"NONE","quantity":7},
		{"type":"remove","sku":"NONE"}]}`).want(http.StatusOK)
	var got client.OperationResults
	a.decode(&got)
	var quantities []int
	for _, r := range got.Results {
		quantities = append(quantities, r.Quantity)
	}
	if fmt.Sprint(quantities) != "[3 5 2 0 0]" || got.Cart.TotalQuantity != 7 || got.Cart.Subtotal.Amount != 500 {
		t.Errorf("%s", a.body)
	}
	if *got.Results[0].OperationID != strings.ToUpper(id) || got.Results[1].OperationID != nil || *got.Results[0].LineItemID != got.Cart.LineItems[0].ID {
		t.Errorf("%s", a.body)
	}

	// Resend an operation along with new ones. Only the new ones are applied.
	a = s.do("POST", c.path+"/operations", `{"operations":[{"type":"add","sku":"A","quantity":3,"operation_id":"`+id+`"},
		{"type":"clear"},{"type":"set","line_item_id":"`+*got.Results[0].LineItemID+`","quantity":1}]}`).want(http.StatusOK)
	a.decode(&got)
	if !got.Results[0].Replayed || got.Results[1].Replayed || got.Cart.TotalQuantity != 1 || a.header.Get("Idempotent-Replayed") != "" {
		t.Errorf("%s", a.body)
	}

	// A batch is atomic, and the error points to the failing operation.
	s.do("POST", c.path+"/operations", `{"operations":[{"type":"clear"},{"type":"add","sku":"A","quantity":9999}, {"type":"add","sku":"A","quantity":9999}]}`).
		wantProblem(http.StatusUnprocessableEntity, "quantity-limit", "/operations/2/quantity")
	if q := s.do("GET", c.path, "").cart().TotalQuantity; q != 1 {
		t.Errorf("got %d units after a rejected batch, want 1", q)
	}
}

func TestAccess(t *testing.T) {
	s := open(t)
	c, other := s.create(`{"currency":"EUR"}`), s.create(`{"currency":"EUR"}`)
	if a := s.do("GET", c.path, "", "Cart-Token", c.token).want(http.StatusOK); strings.Contains(string(a.body), c.token) {
		t.Error("a read exposes the token")
	}
	rejected := map[string]response{
		"no token":       s.do("GET", c.path, ""),
		"another's":      s.do("GET", c.path, "", "Cart-Token", other.token),
		"garbage":        s.do("GET", c.path, "", "Cart-Token", "garbage"),
		"unknown cart":   s.do("GET", "/v1/carts/"+rules.NewID().String(), "", "Cart-Token", c.token),
		"malformed cart": s.do("GET", "/v1/carts/nope", "", "Cart-Token", c.token),
		"traversal":      s.do("GET", "/v1/carts/..%2f..%2fetc", "", "Cart-Token", c.token),
	}
	erased := s.create(`{"currency":"EUR"}`)
	s.do("DELETE", erased.path, "", "Cart-Token", erased.token).want(http.StatusNoContent)
	rejected["erased"] = s.do("GET", erased.path, "", "Cart-Token", erased.token)
	var same string
	for name, a := range rejected {
		a.wantProblem(http.StatusNotFound, "cart-not-found", "")
		path := a.problem().Instance
		if length := a.header.Get("Content-Length"); length != strconv.Itoa(len(a.body)) {
			t.Errorf("%s: Content-Length is %s, want %d", name, length, len(a.body))
		}
		a.header.Del("X-Request-Id")
		a.header.Del("Content-Length") // depends on the length of the path
		text := fmt.Sprint(a.header, strings.Replace(string(a.body), path, "", 1))
		if same == "" {
			same = text
		}
		if same != text {
			t.Errorf("%s is distinguishable: got %s, want %s", name, text, same)
		}
	}
	s.do("POST", c.path+"/line-items", `{"sku":"A","unit_price":{"amount":1,"currency":"EUR"}}`, "Cart-Token", c.token).
		wantProblem(http.StatusUnprocessableEntity, "validation-failed", "/unit_price")

	s.passed.Add(int64(rules.TimeToLive + time.Hour))
	s.do("GET", c.path, "", "Cart-Token", c.token).wantProblem(http.StatusGone, "cart-expired", "")
	s.do("GET", c.path, "").wantProblem(http.StatusNotFound, "cart-not-found", "")
	s.passed.Add(int64(rules.TimeToPurge))
	s.do("GET", c.path, "", "Cart-Token", c.token).wantProblem(http.StatusNotFound, "cart-not-found", "")
}

func TestConditions(t *testing.T) {
	s := open(t, dev)
	c := s.create(`{"currency":"EUR"}`)
	a := s.do("GET", c.path, "").want(http.StatusOK)
	tag := a.header.Get("ETag")
	for _, match := range []string{tag, "W/" + tag, `"x", ` + tag, "*"} {
		a := s.do("GET", c.path, "", "If-None-Match", match).want(http.StatusNotModified)
		if len(a.body) > 0 || a.header.Get("ETag") != tag || a.header.Get("Cart-Context") == "" {
			t.Errorf("If-None-Match %s: %q %v", match, a.body, a.header)
		}
	}
	after := s.do("POST", c.path+"/line-items", `{"sku":"A"}`, "If-Match", tag, "Idempotency-Key", "k").want(http.StatusOK)
	s.do("GET", c.path, "", "If-None-Match", tag).want(http.StatusOK)
	s.do("POST", c.path+"/line-items", `{"sku":"A"}`, "If-Match", tag).wantProblem(http.StatusPreconditionFailed, "precondition-failed", "")
	s.do("POST", c.path+"/line-items", `{"sku":"A"}`, "If-Match", `"garbage"`).wantProblem(http.StatusPreconditionFailed, "precondition-failed", "")
	s.do("DELETE", c.path, "", "If-Match", tag).wantProblem(http.StatusPreconditionFailed, "precondition-failed", "")
	// Retrying a write whose condition was met is a replay, not a conflict.
	again := s.do("POST", c.path+"/line-items", `{"sku":"A"}`, "If-Match", tag, "Idempotency-Key", "k").want(http.StatusOK)
	if again.header.Get("ETag") != after.header.Get("ETag") || again.header.Get("Idempotent-Replayed") != "true" {
		t.Errorf("%v", again.header)
	}
	s.do("POST", c.path+"/line-items", `{"sku":"A"}`, "If-Match", "*").want(http.StatusOK)
	s.do("DELETE", c.path, "", "If-Match", s.do("GET", c.path, "").header.Get("ETag")).want(http.StatusNoContent)
}

// A write with If-None-Match changes nothing if its target exists (for "*") or the cart has one of the listed versions.
func TestIfNoneMatch(t *testing.T) {
	s := open(t, dev)
	c := s.create(`{"currency":"EUR","line_items":[{"sku":"A"}]}`)
	lines, codes := c.path+"/line-items", c.path+"/discount-codes/"
	line := lines + "/" + s.do("GET", c.path, "").cart().LineItems[0].ID
	s.do("PUT", codes+"THERE", "").want(http.StatusOK)
	before := s.do("GET", c.path, "")
	tag := before.header.Get("ETag")
	writes := []struct{ method, path, body string }{
		{"PATCH", c.path, `{"note":"x"}`},
		{"POST", lines, `{"sku":"B"}`},
		{"PATCH", line, `{"quantity":3}`},
		{"DELETE", line, ""},
		{"DELETE", lines, ""},
		{"PUT", codes + "THERE", ""},
		{"DELETE", codes + "THERE", ""},
		{"POST", c.path + "/operations", `{"operations":[{"type":"clear"}]}`},
		{"DELETE", c.path, ""},
	}
	for _, w := range writes {
		for _, match := range []string{"*", tag, "W/" + tag, `"x", ` + tag} {
			s.do(w.method, w.path, w.body, "If-None-Match", match).wantProblem(http.StatusPreconditionFailed, "precondition-failed", "")
		}
	}
	if after := s.do("GET", c.path, ""); after.header.Get("ETag") != tag {
		t.Errorf("rejected writes changed the cart from %s to %s", before.body, after.body)
	}

	// If the target does not exist, the request behaves as if it had no condition.
	absent := lines + "/" + strings.Repeat("A", 22)
	s.do("PATCH", absent, `{"quantity":3}`, "If-None-Match", "*").wantProblem(http.StatusNotFound, "line-item-not-found", "")
	s.do("DELETE", lines+"/x", "", "If-None-Match", "*").wantProblem(http.StatusNotFound, "line-item-not-found", "")
	s.do("PATCH", "/v1/carts/"+rules.NewID().String(), `{"note":"x"}`, "If-None-Match", "*").wantProblem(http.StatusNotFound, "cart-not-found", "")
	s.do("DELETE", codes+"NEW", "", "If-None-Match", "*").want(http.StatusOK)
	for _, replayed := range []string{"", "true"} { // retrying a write whose condition was met is a replay
		a := s.do("PUT", codes+"NEW", "", "If-None-Match", "*", "Idempotency-Key", "k").want(http.StatusOK)
		if a.header.Get("Idempotent-Replayed") != replayed || len(a.cart().DiscountCodes) != 2 {
			t.Errorf("%v %s", a.header, a.body)
		}
	}
	s.do("PUT", codes+"NEW", "", "If-None-Match", "*", "Idempotency-Key", "another").wantProblem(http.StatusPreconditionFailed, "precondition-failed", "")

	// The cart has a new version now, so the old tag no longer blocks writes.
	for _, w := range writes {
		if a := s.do(w.method, w.path, w.body, "If-None-Match", tag+`, "x"`); a.status != http.StatusOK && a.status != http.StatusNoContent {
			t.Errorf("%s %s: %d %s", w.method, w.path, a.status, a.body)
		}
	}
}

func TestIdempotencyKey(t *testing.T) {
	s := open(t, dev)
	c := s.create(`{"currency":"EUR"}`)
	path := c.path + "/line-items"
	for i := range 3 {
		a := s.do("POST", path, `{"sku":"A","quantity":2}`, "Idempotency-Key", "one").want(http.StatusOK)
		if replayed := a.header.Get("Idempotent-Replayed") == "true"; replayed != (i > 0) || a.cart().TotalQuantity != 2 {
			t.Errorf("attempt %d: replayed %t: %s", i, replayed, a.body)
		}
	}
	s.do("POST", path, `{"sku":"A","quantity":3}`, "Idempotency-Key", "one").wantProblem(http.StatusUnprocessableEntity, "idempotency-key-reused", "")
	s.do("DELETE", path, "", "Idempotency-Key", "one").wantProblem(http.StatusUnprocessableEntity, "idempotency-key-reused", "")
	for _, key := range []string{"", strings.Repeat("k", 256), "a b", "ü"} {
		s.do("POST", path, `{"sku":"A"}`, "Idempotency-Key", key).wantProblem(http.StatusBadRequest, "malformed-request", "")
	}
	line := s.do("GET", c.path, "").cart().LineItems[0].ID
	s.do("DELETE", path+"/"+line, "", "Idempotency-Key", "two").want(http.StatusOK)
	a := s.do("DELETE", path+"/"+line, "", "Idempotency-Key", "two").want(http.StatusOK) // a replay, not a 404
	if a.header.Get("Idempotent-Replayed") != "true" {
		t.Errorf("%v", a.header)
	}
	s.do("DELETE", path+"/"+line, "", "Idempotency-Key", "three").wantProblem(http.StatusNotFound, "line-item-not-found", "")
}

func TestContext(t *testing.T) {
	s := open(t, dev)
	c, other := s.create(`{"currency":"EUR","line_items":[{"sku":"A"}]}`), s.create(`{"currency":"EUR"}`)
	saw := s.do("GET", c.path, "").header.Get("Cart-Context")
	s.do("POST", c.path+"/line-items", `{"sku":"A","quantity":4}`).want(http.StatusOK)
	line := c.LineItems[0].ID
	if q := s.do("DELETE", c.path+"/line-items/"+line, "", "Cart-Context", saw).want(http.StatusOK).cart().TotalQuantity; q != 4 {
		t.Errorf("got %d units after the removal, want the 4 unobserved units", q)
	}
	if q := s.do("PATCH", c.path+"/line-items/"+line, `{"quantity":2}`, "Cart-Context", saw).want(http.StatusOK).cart().TotalQuantity; q != 6 {
		t.Errorf("got %d units after the set, want 2 plus the 4 unobserved units", q)
	}
	for name, text := range map[string]string{
		"another cart's": s.do("GET", other.path, "").header.Get("Cart-Context"),
		"truncated":      saw[:len(saw)-4],
		"garbage":        "garbage",
		"too long":       strings.Repeat("A", 10_000),
	} {
		a := s.do("GET", c.path, "", "Cart-Context", text)
		if a.status != http.StatusBadRequest || a.problem().Type != "/problems/malformed-request" {
			t.Errorf("%s: %d %s", name, a.status, a.body)
		}
	}
}

func TestNoSuchPath(t *testing.T) {
	s := open(t, dev)
	for _, path := range []string{"/", "/v1", "/v1/carts/", "/v2/carts"} {
		s.do("GET", path, "").wantProblem(http.StatusNotFound, "not-found", "")
	}
	for path, allow := range map[string]string{
		"/v1/carts":              "GET, HEAD, POST",
		"/v1/carts/x":            "DELETE, GET, HEAD, PATCH",
		"/v1/carts/x/line-items": "DELETE, POST",
		"/openapi.yaml":          "GET, HEAD",
	} {
		a := s.do("PUT", path, "")
		a.wantProblem(http.StatusMethodNotAllowed, "method-not-allowed", "")
		if got := a.header.Get("Allow"); got != allow {
			t.Errorf("%s: Allow is %s, want %s", path, got, allow)
		}
	}
	c := s.create(`{"currency":"EUR"}`)
	head, get := s.do("HEAD", c.path, ""), s.do("GET", c.path, "").want(http.StatusOK)
	if head.status != http.StatusOK || head.header.Get("ETag") != get.header.Get("ETag") {
		t.Errorf("HEAD: %d %v", head.status, head.header)
	}
	if a := s.do("GET", "/openapi.yaml", "").want(http.StatusOK); string(a.body) != string(document) {
		t.Error("the served document differs from the embedded one")
	}
}

// /readyz reports readiness and reveals nothing else.
func TestReadiness(t *testing.T) {
	ready := false
	s := open(t, func(o *Options, _ *cart.Options) { o.Ready = func() bool { return ready } })
	s.do("GET", "/readyz", "").wantProblem(http.StatusServiceUnavailable, "not-ready", "")
	ready = true
	if a := s.do("GET", "/readyz", "").want(http.StatusOK); strings.TrimSpace(string(a.body)) != `{"status":"ok"}` || a.header.Get("Cache-Control") != "no-store" {
		t.Errorf("ready: %v %s", a.header, a.body)
	}
}

func TestRequestID(t *testing.T) {
	s := open(t, dev)
	if got := s.do("GET", "/", "", "X-Request-Id", "abc-1").header.Get("X-Request-Id"); got != "abc-1" {
		t.Errorf("X-Request-Id %q", got)
	}
	for _, id := range []string{strings.Repeat("x", 129), "a b", "a\"<"} {
		if got := s.do("GET", "/", "", "X-Request-Id", id).header.Get("X-Request-Id"); got == id && id != "a\"<" || got == "" {
			t.Errorf("X-Request-Id %q", got)
		}
	}
}

// A panic in a handler becomes a 500 that does not reveal the panic value.
func TestPanic(t *testing.T) {
	s := open(t, dev)
	s.handler = New(Options{Forwarder: owners{panics}})
	a := s.do("GET", "/v1/carts/AAAAAAAAAAAAAAAAAAAAAA", "")
	a.wantProblem(http.StatusInternalServerError, "internal-error", "")
	if strings.Contains(string(a.body), "ouch") {
		t.Errorf("the response leaks the panic value: %s", a.body)
	}
}

// A panic after the response has started aborts the response, so that the client detects the truncation.
func TestPanicAfterPartialResponse(t *testing.T) {
	var logs strings.Builder
	s := &Server{log: slog.New(slog.NewTextHandler(&logs, nil)), observer: newObserver(Options{})}
	mux := chi.NewRouter()
	mux.Use(requestID, s.observer.observe, s.recoverer)
	mux.Get("/", func(w http.ResponseWriter, _ *http.Request) {
		w.Write([]byte("half"))
		if err := http.NewResponseController(w).Flush(); err != nil {
			t.Error(err)
		}
		panic("ouch")
	})
	s.observer.registerRoutes(mux)
	server := httptest.NewServer(mux)
	response, err := http.Get(server.URL)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if body, err := io.ReadAll(response.Body); string(body) != "half" || err == nil {
		t.Errorf("got body %q and error %v, want the partial body and an error", body, err)
	}
	server.Close()
	if !strings.Contains(logs.String(), "ouch") {
		t.Errorf("the panic was not logged: %s", logs.String())
	}
}

// Requests that bypass the router get the same responses as routed requests, however their paths are escaped.
func TestShortcut(t *testing.T) {
	s := open(t, dev)
	cart := s.create(`{"currency":"EUR"}`).path
	escaped := cart[:len(cart)-1] + fmt.Sprintf("%%%02X", cart[len(cart)-1])
	const mug = `{"sku":"MUG"}`
	for _, test := range []struct {
		method, path, body string
		status             int
	}{
		{"GET", cart, "", http.StatusOK},
		{"GET", cart + "?fields=all", "", http.StatusOK},
		{"HEAD", cart, "", http.StatusOK},
		{"GET", escaped, "", http.StatusOK},
		{"POST", cart + "/line-items", mug, http.StatusOK},
		{"POST", escaped + "/line-items", mug, http.StatusOK},
		{"GET", cart + "/", "", http.StatusNotFound},
		{"GET", cart + "%2Fline-items", "", http.StatusNotFound},
		{"GET", strings.ReplaceAll(escaped, "%", "%25"), "", http.StatusNotFound},
		{"POST", cart + "/line-items/", mug, http.StatusNotFound},
		{"GET", "/v1/carts/", "", http.StatusNotFound},
		{"POST", "/v1/carts//line-items", mug, http.StatusNotFound},
		{"GET", cart + "/line-items", "", http.StatusMethodNotAllowed},
		{"POST", cart, mug, http.StatusMethodNotAllowed},
	} {
		s.do(test.method, test.path, test.body).want(test.status)
	}
}

func TestIncreaseOfProductNotSoldInCurrency(t *testing.T) {
	sold := new(rules.Catalogue)
	if err := sold.Put("MUG", rules.Details{UnitPrice: &rules.Money{Amount: 900, Currency: "USD"}}); err != nil {
		t.Fatal(err)
	}
	before := open(t)
	c := before.create(`{"currency":"EUR","line_items":[{"sku":"MUG","quantity":2}]}`)
	s := before.restarted(c, func(_ *Options, o *cart.Options) { o.Catalogue = func() *rules.Catalogue { return sold } })
	line := c.path + "/line-items/" + c.LineItems[0].ID
	s.do("PATCH", line, `{"quantity":3}`, "Cart-Token", c.token).wantProblem(http.StatusConflict, "currency-mismatch", "/quantity")
	s.do("PATCH", line, `{"quantity":1}`, "Cart-Token", c.token).want(http.StatusOK)
}

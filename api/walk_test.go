package api

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/getkin/kin-openapi/openapi3"

	"cartd/api/client"
	"cartd/cart"
	"cartd/internal/testutil"
)

// TestWalk tests every operation, parameter, media type, field and bound in the OpenAPI document, with valid and barely
// invalid values. Two clients send the requests concurrently, in an order that the seed determines. Valid requests must
// be accepted and all others rejected.
func TestWalk(t *testing.T) {
	seed := testutil.Seed(t)
	doc, err := loadDocument()
	if err != nil {
		t.Fatal(err)
	}
	w := &walk{doc: doc, generator: generator{Rand: rand.New(rand.NewPCG(seed, 0))}, bodies: map[string]string{}, tags: map[string]string{}}
	w.fullShop = openFullShop(t, dev, limitedTo(1000, 1_000_000), func(o *Options, co *cart.Options) {
		o.Timeout, o.Guard = time.Minute, Guard{Rate: 1e6, Burst: 1e5}
		var ticks atomic.Int64 // no two writes share a millisecond, so each changes updated_at
		began := time.Now()
		co.Elapsed = func() time.Duration { return time.Duration(ticks.Add(1)) * time.Millisecond }
		co.Now = func() time.Time { return began.Add(co.Elapsed()) }
	})
	trials := trialsOf(t, doc)
	w.Shuffle(len(trials), func(i, j int) { trials[i], trials[j] = trials[j], trials[i] })
	t.Logf("%d trials", len(trials))

	var undecided []trial
	for pair := range slices.Chunk(trials, 2) {
		if w.path == "" || w.IntN(20) == 0 {
			w.newCart()
		}
		for _, c := range w.round(pair...) {
			undecided = append(undecided, c.trial)
		}
	}
	w.plain = true
	for _, trial := range undecided {
		w.newCart()
		for _, c := range w.round(trial) {
			// The maximum delta is in range, but adding it to any existing line exceeds the quantity limit.
			kind := c.answer.problem().Type
			tooMany := c.name == "/quantity_delta at maximum" && kind == "/problems/quantity-limit"
			// A well-formed expected_total or quote_id rarely matches the cart's quote, and well-formed holds may not fit.
			expects := strings.HasPrefix(c.name, "/expected_total") || strings.HasPrefix(c.name, "/quote_id") ||
				strings.HasPrefix(c.name, "/holds") && bytes.Contains(c.answer.body, []byte("hold_unavailable"))
			if unexpected := expects && kind == "/problems/checkout-conflict"; !tooMany && !unexpected {
				t.Errorf("undecided even on a new cart: %s", c)
			}
		}
	}
}

// trial is one test request for an operation. It probes one parameter, the body in one media type, or nothing.
type trial struct {
	probe
	method, path string
	operation    *openapi3.Operation
	parameters   openapi3.Parameters
	parameter    *openapi3.Parameter
	mediaType    string
}

func trialsOf(t *testing.T, doc *openapi3.T) (all []trial) {
	for _, path := range sortedKeys(doc.Paths.Map()) {
		item := doc.Paths.Value(path)
		for _, method := range sortedKeys(item.Operations()) {
			op := item.GetOperation(method)
			base := trial{probe: probe{valid: true}, method: method, path: path, operation: op, parameters: slices.Concat(item.Parameters, op.Parameters)}
			all = append(all, base)
			for _, parameter := range base.parameters {
				next := base
				next.parameter = parameter.Value
				for _, next.probe = range probesOf(t, parameter.Value.Name, parameter.Value.Schema.Value) {
					if !strings.HasSuffix(next.name, " of another type") && !strings.HasSuffix(next.name, " null") { // parameters are always text, so these probes do not apply
						all = append(all, next)
					}
				}
			}
			if op.RequestBody == nil {
				continue
			}
			for _, base.mediaType = range sortedKeys(op.RequestBody.Value.Content) {
				for _, base.probe = range probesOf(t, "", op.RequestBody.Value.Content[base.mediaType].Schema.Value) {
					all = append(all, base)
				}
			}
		}
	}
	return all
}

// walk is the state of TestWalk: the cart that both clients use, and the responses that they have seen.
type walk struct {
	*fullShop
	generator
	doc          *openapi3.T
	path, tag    string
	bodies, tags map[string]string // body by ETag, and ETag by body
	issued       bool              // this round issued a token, which changes the version but not the body
}

// call is a trial with its request and response.
type call struct {
	trial
	request *http.Request
	body    []byte
	answer  response
}

func (c call) String() string {
	return fmt.Sprintf("%s %q\n%s %s %v %.1000s\n%d %.1000s",
		c.operation.OperationID, c.name, c.method, c.request.URL, c.request.Header, c.body, c.answer.status, c.answer.body)
}

func (w *walk) newCart() {
	w.path = w.create(`{"currency":"EUR","line_items":[{"sku":"MUG","quantity":3,"unit_price":{"amount":950,"currency":"EUR"}}]}`).path
	w.known = map[string]string{"If-None-Match": `"another"`}
	w.refresh()
}

// refresh reads the cart and records the IDs, ETag and context that later requests can use.
func (w *walk) refresh() {
	a := w.do("GET", w.path, "").want(http.StatusOK)
	c, seen := a.cart(), a.header.Get("Cart-Context")
	w.tag = a.header.Get("ETag")
	w.checkCart(c, w.tag)
	w.known["cart_id"], w.known["If-Match"], w.known["Last-Event-ID"] = c.ID, w.tag, seen
	if w.known["Cart-Context"] == "" || w.maybe() { // otherwise the clients keep a stale context
		w.known["Cart-Context"] = seen
	}
	if n := w.Int(); len(c.LineItems) > 0 { // always draw once, so that the random sequence does not depend on races
		w.known["line_item_id"] = c.LineItems[n%len(c.LineItems)].ID
	}
}

// round runs trials concurrently. It returns the calls that were rejected because of the cart's state, which are
// inconclusive.
func (w *walk) round(trials ...trial) (undecided []call) {
	calls := make([]call, len(trials))
	for i, trial := range trials {
		calls[i] = w.prepare(trial)
	}
	var clients sync.WaitGroup
	for i := range calls {
		clients.Go(func() { calls[i].answer = w.exchange(calls[i].request) })
	}
	clients.Wait()

	before, erased := w.tag, false
	w.issued = slices.ContainsFunc(calls, func(c call) bool { return c.path == tokensRoute && c.answer.status == http.StatusCreated })
	var written []string
	for _, c := range calls {
		w.checkResponse(c)
		if !w.checkOutcome(c) {
			undecided = append(undecided, c)
		}
		if !strings.HasPrefix(c.path, cartRoute) || c.path == openRoute || c.path == handoffRoute { // the call does not change this cart
			continue
		}
		erased = erased || c.answer.status == http.StatusNoContent
		if tag := c.answer.header.Get("ETag"); c.answer.status == http.StatusOK && c.method != "GET" && c.path != quoteRoute && tag != before {
			written = append(written, tag)
		}
	}
	if erased {
		w.do("GET", w.path, "").want(http.StatusNotFound)
		w.path = ""
		return undecided
	}
	w.refresh()
	if w.issued {
		return undecided
	}
	if written == nil && w.tag != before || written != nil && !slices.Contains(written, w.tag) {
		w.t.Errorf("the cart's version does not match the last accepted write: %s", calls)
	}
	return undecided
}

func (w *walk) prepare(t trial) call {
	draw := func(probed bool, field string, s *openapi3.Schema) any {
		v := w.value(field, s)
		if probed {
			v = t.draw(&w.generator)
		}
		uuid := openapi3.WithStringFormatValidator("uuid", openapi3.NewRegexpFormatValidator(openapi3.FormatOfStringForUUIDOfRFC4122))
		if err := s.VisitJSON(v, uuid); (err == nil) != (t.valid || !probed) {
			w.t.Fatalf("%s %q: the schema validator disagrees with the probe about %v: %v", t.operation.OperationID, t.name, v, err)
		}
		return v
	}
	c, path, header, query := call{trial: t}, t.path, http.Header{}, url.Values{}
	if !strings.HasPrefix(path, cartsRoute) {
		defer func(known map[string]string) { w.known = known }(w.known)
		w.known = w.separateFixtures(path, header)
	}
	if path == handoffRoute {
		defer func(known map[string]string) { w.known = known }(w.known)
		a := w.agent().create("")
		w.known = map[string]string{"cart_id": a.ref().Cart.String(), "key": a.ref().Key.String()}
	}
	for _, ref := range t.parameters {
		p := ref.Value
		if p != t.parameter && !p.Required && !w.maybe() {
			continue
		}
		value := draw(p == t.parameter, p.Name, p.Schema.Value)
		switch text := fmt.Sprint(value); p.In {
		case "path":
			path = strings.Replace(path, "{"+p.Name+"}", url.PathEscape(text), 1)
		case "header":
			header.Set(p.Name, text)
		case "query":
			list, isList := value.([]any)
			if !isList {
				list = []any{value}
			}
			for _, element := range list {
				query.Add(p.Name, fmt.Sprint(element))
			}
		default:
			w.t.Fatalf("no probe for parameters in %s", p.In)
		}
	}
	if body := t.operation.RequestBody; body != nil {
		kind := cmp.Or(t.mediaType, "application/json")
		header.Set("Content-Type", kind)
		c.body, _ = json.Marshal(draw(t.mediaType != "", "", body.Value.Content[kind].Schema.Value))
	}
	c.request = httptest.NewRequest(t.method, path+"?"+query.Encode(), bytes.NewReader(c.body))
	c.request.Header = header
	return c
}

// separateFixtures returns the known values for a request about a customer or checkout. It creates new carts, because
// the request may merge or erase them.
func (w *walk) separateFixtures(path string, header http.Header) map[string]string {
	guest, customerCart := w.guestScene(), w.customerScene()
	if strings.HasPrefix(path, paymentsRoute) || path == completeRoute {
		guest = w.paying(guest)
	}
	if path == payRoute {
		guest = w.priced(guest)
	}
	if path == eraseRoute { // only a closed checkout can lose its options
		w.send(guest.request("POST "+cancelRoute, w.storefront...)).want(http.StatusOK)
	}
	if strings.HasPrefix(path, myCartRoute) {
		header.Set("Cart-Customer", customerCart.customer)
	}
	return map[string]string{
		"cart_id": guest.ID, "token": guest.token, "cart_context": guest.seen, "checkout_id": guest.checkout,
		"from_customer_id": "former", "customer_id": customerCart.customer, "Cart-Context": customerCart.seen, "If-None-Match": `"another"`,
	}
}

// cancelingRecorder is a ResponseRecorder that disconnects once an event stream has started.
type cancelingRecorder struct {
	*httptest.ResponseRecorder
	leave func()
}

func (l cancelingRecorder) Flush() { l.leave() }

func (w *walk) exchange(r *http.Request) response {
	ctx, leave := context.WithCancel(r.Context())
	defer leave()
	l := cancelingRecorder{httptest.NewRecorder(), leave}
	w.handler.ServeHTTP(l, r.WithContext(ctx))
	return response{t: w.t, status: l.Code, header: l.Header(), body: l.Body.Bytes()}
}

// tooManyEntries matches the validation error for metadata that is over its limit only together with the cart's.
var tooManyEntries = regexp.MustCompile(`would \w+ \d+ entries`)

// checkOutcome checks that a call was accepted if its probe is valid, and rejected otherwise. It returns false if the
// cart's state determined the outcome instead.
func (w *walk) checkOutcome(c call) (decided bool) {
	a, valid := c.answer, c.valid
	if c.parameter != nil && c.parameter.Name == "X-Request-Id" { // an invalid ID is replaced, not rejected
		if (a.header.Get("X-Request-Id") == c.request.Header.Get("X-Request-Id")) != valid {
			w.t.Errorf("X-Request-Id is %q: %s", a.header.Get("X-Request-Id"), c)
		}
		valid = true
	}
	if slices.Contains([]string{openRoute, quoteRoute, payRoute, completeRoute}, c.path) {
		valid = valid || c.parameter == nil && string(c.body) == "null" // it counts as no body
	}
	var right bool
	switch place, _, _ := strings.Cut(c.name, " "); {
	case a.status < 400:
		right = valid
	case valid:
		p := a.problem()
		if a.status == 404 || a.status == 412 || a.status == 422 && (p.Type != "/problems/validation-failed" || tooManyEntries.MatchString(p.Detail)) ||
			c.path == openRoute && (a.status == 409 || a.status == 422) || c.path == quoteRoute && a.status == 409 {
			return false
		}
	case c.parameter != nil && c.parameter.In == "path":
		right = a.status == 404 || a.status == 412 || a.status == 422 ||
			a.status == 400 && c.parameter.Name == "cart_id" && strings.Contains(a.problem().Detail, "Cart-Context") // the context belongs to another cart
	case c.parameter != nil && c.parameter.In == "query":
		right = a.status == 422 && slices.Equal(a.pointers(), []string{"/" + c.parameter.Name})
	case c.parameter != nil, strings.Contains(c.name, "unknown field"):
		right = a.status == 400
	default:
		right = a.status == 422 && !slices.ContainsFunc(a.pointers(), func(p string) bool { return !strings.HasPrefix(p, place) })
		if !right && strings.Contains(c.name, "metadata beyond maxProperties") { // the limit applies to the whole cart, which may reject the request for another reason first
			return false
		}
	}
	if !right {
		w.t.Errorf("unexpected outcome (valid: %t): %s", valid, c)
	}
	return true
}

// checkResponse validates a response against the OpenAPI document, which must also list all the response's fields and
// headers.
func (w *walk) checkResponse(c call) {
	a := c.answer
	w.validate(c.request, a)
	response := c.operation.Responses.Status(a.status)
	for name := range a.header {
		if response != nil && !slices.Contains([]string{"Content-Type", "Content-Length", "Cache-Control", "Vary", "X-Accel-Buffering"}, name) &&
			!slices.ContainsFunc(sortedKeys(response.Value.Headers), func(listed string) bool { return strings.EqualFold(listed, name) }) {
			w.t.Errorf("openapi.yaml does not list the header %s: %s", name, c)
		}
	}
	if a.header.Get("Content-Type") == eventStream {
		w.checkEvents(c)
	}
	if a.header.Get("ETag") == "" || a.header.Get("Cart-Context") == "" {
		return
	}
	var shown struct {
		client.Cart
		Token   string
		Within  *client.Cart `json:"cart"`
		Results []client.OperationResult
		Report  client.MergeReport   `json:"merge_report"`
		Link    client.RestoreReport `json:"restore_report"`
		Quote   client.Quote
	}
	decoder := json.NewDecoder(bytes.NewReader(a.body))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&shown); err != nil {
		w.t.Fatalf("%v: %s", err, c)
	}
	w.checkCart(*cmp.Or(shown.Within, &shown.Cart), a.header.Get("ETag"))
}

func (w *walk) checkEvents(c call) {
	events := 0
	for block := range strings.SplitSeq(string(c.answer.body), "\n\n") {
		e := object{}
		for line := range strings.SplitSeq(block, "\n") {
			field, value, _ := strings.Cut(line, ": ")
			e[field] = value
		}
		if text, ok := e["data"].(string); ok {
			var data any
			err := json.Unmarshal([]byte(text), &data)
			e["data"] = data
			if err := cmp.Or(err, w.doc.Components.Schemas["CartEvent"].Value.VisitJSON(e)); err != nil {
				w.t.Errorf("%v: %s", err, c)
			}
			events++
		}
	}
	if events == 0 && c.request.Header.Get("Last-Event-ID") == "" {
		w.t.Errorf("no snapshot: %s", c)
	}
}

// checkCart checks that a cart's totals match its lines, and that ETags and bodies correspond one to one.
func (w *walk) checkCart(c client.Cart, tag string) {
	text, _ := json.Marshal(c)
	body := string(text)
	var units, sum int64
	for _, l := range c.LineItems {
		units += int64(l.Quantity)
		if l.UnitPrice == nil && l.Subtotal == nil {
			continue
		}
		if l.UnitPrice == nil || l.Subtotal == nil || l.Subtotal.Amount != int64(l.Quantity)*l.UnitPrice.Amount {
			w.t.Fatalf("the subtotal of %s is wrong: %s", l.ID, body)
		}
		sum += l.Subtotal.Amount
	}
	if units != c.TotalQuantity || sum != c.Subtotal.Amount {
		w.t.Errorf("want totals %d and %d, got %s", units, sum, body)
	}
	if cmp.Or(w.bodies[tag], body) != body || cmp.Or(w.tags[body], tag) != tag && !w.issued {
		w.t.Errorf("ETag %s was returned for %s\nearlier body for this ETag: %s\nearlier ETag for this body: %s", tag, body, w.bodies[tag], w.tags[body])
	}
	w.bodies[tag], w.tags[body] = body, tag
}

package api

import (
	"bytes"
	"encoding/json"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"cartd/api/client"
	"cartd/cart"
	"cartd/cart/rules"
)

// recorded is a line of the record.
type recorded struct {
	Msg, Action, Outcome, Problem, Key string
	KeyID                              string `json:"key_id"`
	RequestID                          string `json:"request_id"`
	SentToPeer                         bool   `json:"sent_to_peer"`
	Attempt, Part, Parts               int
	Carts, Checkouts, Uncertain        []string
}

// recordLog is the log of a node that logs only errors, and no requests.
type recordLog struct {
	bytes.Buffer
	t *testing.T
}

func (l *recordLog) attach(o *Options) {
	o.Logged = LogNothing
	o.Logger = slog.New(slog.NewJSONHandler(&l.Buffer, &slog.HandlerOptions{Level: slog.LevelError}))
}

func (l *recordLog) install(o *Options, _ *cart.Options) { l.attach(o) }

// take returns the lines of the record since the last call.
func (l *recordLog) take() (lines []recorded) {
	l.t.Helper()
	for text := range strings.Lines(l.String()) {
		for _, secret := range []string{"@", "customer-", "Street", keyPrefix} {
			if strings.Contains(text, secret) {
				l.t.Errorf("the log has %q: %s", secret, text)
			}
		}
		var line recorded
		if err := json.Unmarshal([]byte(text), &line); err != nil {
			l.t.Fatal(err)
		}
		if line.Msg == "privileged action" {
			lines = append(lines, line)
		}
	}
	l.Reset()
	return lines
}

// want checks that one line was written, with the given action, outcome, problem and key, and with exactly the given ids.
func (l *recordLog) want(summary string, ids ...string) recorded {
	l.t.Helper()
	lines := l.take()
	if len(lines) != 1 {
		l.t.Fatalf("%s: got %+v, want one line", summary, lines)
	}
	line := lines[0]
	got := strings.Join(strings.Fields(line.Action+" "+line.Outcome+" "+line.Problem+" by "+line.Key), " ")
	if got != summary || !slices.Equal(sortedSet(slices.Concat(line.Carts, line.Checkouts)), sortedSet(ids)) {
		l.t.Errorf("got %+v, want %q with %v", line, summary, ids)
	}
	return line
}

func (l *recordLog) wantNothing() {
	l.t.Helper()
	if lines := l.take(); len(lines) > 0 {
		l.t.Errorf("unexpected record: %+v", lines)
	}
}

func openRecordedShop(t *testing.T) (*fullShop, *recordLog) {
	log := &recordLog{t: t}
	return openFullShop(t, log.install), log
}

func TestRecordOfAGuest(t *testing.T) {
	const path = guestsRoute + "?email=ada@shop.example"
	m, log := openRecordedShop(t)
	c := m.withCheckout(m.guestAt("ada@shop.example", "1 High Street"))
	m.complete(c, "").want(200)
	m.guestScene()
	log.wantNothing()

	response := m.do("GET", path, "", m.admin...).want(200)
	line := log.want("export-guest done by caller-admin", c.ID, c.checkout)
	keyLine := KeyLine(strings.TrimPrefix(m.admin[1], "Bearer "), Admin, "")
	if line.KeyID != keyLine[:8] || line.RequestID != response.header.Get("X-Request-Id") {
		t.Errorf("got %+v for the key %s", line, keyLine)
	}
	m.do("DELETE", path, "", m.support...).want(403)
	log.want("erase-guest rejected forbidden by caller-support")
	m.do("DELETE", path, "", m.admin...).want(204)
	log.want("erase-guest done by caller-admin", c.ID, c.checkout)
	m.do("DELETE", path, "", m.admin...).want(204)
	log.want("erase-guest nothing-found by caller-admin")
}

func TestRecordOfACustomer(t *testing.T) {
	m, log := openRecordedShop(t)
	c := m.customerScene()
	m.complete(c, "").want(200)
	var export client.CustomerExport
	m.send(c.request("GET "+customerRoute, m.admin...)).want(200).decode(&export)
	ids := []string{c.checkout}
	for _, exported := range export.Carts {
		ids = append(ids, exported.ID)
	}
	log.want("export-customer done by caller-admin", ids...)

	broken := m.withLedger(&failingLedger{Ledger: m.ledger})
	broken.send(c.request("DELETE "+customerRoute, m.admin...)).want(503)
	log.want("erase-customer failed checkout-unavailable by caller-admin", ids...)
	m.send(c.request("DELETE "+customerRoute, m.admin...)).want(204)
	log.want("erase-customer done by caller-admin", ids...)
}

func TestRecordOfPaymentsAndCheckouts(t *testing.T) {
	m, log := openRecordedShop(t)
	stuck := m.stuck(m.cartScene())
	m.send(stuck.request("POST "+failRoute, m.support...)).want(200)
	if line := log.want("end-payment done by caller-support", stuck.ID, stuck.checkout); line.Attempt != 1 {
		t.Errorf("got attempt %d, want 1", line.Attempt)
	}
	c := m.paying(m.cartScene())
	m.send(c.request("POST "+failRoute, m.support...)).want(403)
	log.want("end-payment rejected forbidden by caller-support", c.checkout)
	m.send(c.request("POST "+failRoute, m.storefront...)).want(200)
	log.want("end-payment done by caller-storefront", c.ID, c.checkout)

	m.complete(c, "").want(200)
	m.send(c.request("POST "+eraseRoute, m.admin...)).want(200)
	log.want("erase-checkout done by caller-admin", c.ID, c.checkout)
	m.do("POST", checkoutsRoute+"/ada@shop.example/erase", "", m.admin...).want(404)
	log.want("erase-checkout rejected checkout-not-found by caller-admin")
}

func TestRecordOfDeletedCarts(t *testing.T) {
	m, log := openRecordedShop(t)
	own, viaServer := m.cartScene(), m.cartScene()
	m.do("DELETE", own.path, "", own.credentials...).want(204)
	m.do("DELETE", viaServer.path, "", m.forShopper(viaServer.credentials...)...).want(204)
	log.wantNothing()

	empty, bought := m.cartScene(), m.cartScene()
	m.do("DELETE", empty.path, "", m.admin...).want(204)
	log.want("erase-cart queued by caller-admin", empty.ID)

	m.buy(bought.path, "ada@shop.example", bought.credentials...)
	later := m.afterPurge(t)
	later.with(log.attach).do("DELETE", bought.path, "", later.admin...).want(404)
	log.want("erase-cart done cart-not-found by caller-admin", bought.ID)
}

func TestRecordWithoutAValidKey(t *testing.T) {
	const path = guestsRoute + "?email=ada@shop.example"
	m, log := openRecordedShop(t)
	m.do("GET", path, "").want(401)
	m.do("GET", path, "", bearer("nonsense")...).want(401)
	m.do("GET", guestsRoute+"?limit=0", "", m.support...).want(403) // a sign-in of the back office page
	m.do("GET", checkoutsRoute, "", m.support...).want(200)
	log.wantNothing()

	m.do("GET", path, "", m.spare...).want(200)
	valid := log.want("export-guest done by caller-admin,storefront")
	m.revokeSpare()
	m.do("GET", path, "", m.spare...).want(401)
	if revoked := log.want("export-guest rejected unauthorized by unknown key"); revoked.KeyID != valid.KeyID {
		t.Errorf("the revoked key has the id %q, but had %q", revoked.KeyID, valid.KeyID)
	}

	limited := m.with(func(o *Options) { o.Guard = Guard{Rate: 1, Burst: 1} })
	for status := 0; status != http.StatusTooManyRequests; {
		log.take()
		status = limited.do("GET", path, "", m.spare...).status
	}
	log.wantNothing()

	m.with(func(o *Options) { o.Dev = true }).do("GET", path, "").want(200)
	log.want("export-guest done by dev mode")
}

func TestRecordOfForwardedRequests(t *testing.T) {
	m, ownerLog := openRecordedShop(t)
	entryLog := &recordLog{t: t}
	through := func(owner http.RoundTripper) *shop {
		return m.with(func(o *Options) {
			entryLog.attach(o)
			o.Forwarder = nonCreating{owners{owner}}
		})
	}
	owner := &handlerOwner{Handler: m.handler}
	c := m.withCheckout(m.guestAt("ada@shop.example", "1 High Street"))
	through(owner).do("DELETE", guestsRoute+"?email=ada@shop.example", "", m.admin...).want(204)
	atEntry := entryLog.want("erase-guest done by caller-admin")
	atOwner := ownerLog.want("erase-guest done by caller-admin", c.ID, c.checkout)
	if !atEntry.SentToPeer || atOwner.SentToPeer || atEntry.RequestID != atOwner.RequestID {
		t.Errorf("got %+v and %+v", atEntry, atOwner)
	}

	// The owner's line is the only evidence if its response is lost.
	c = m.withCheckout(m.guestAt("bob@shop.example", "2 High Street"))
	through(dropResponse(owner)).do("DELETE", guestsRoute+"?email=bob@shop.example", "", m.admin...).want(204)
	entryLog.want("erase-guest nothing-found by caller-admin")
	ownerLog.want("erase-guest done by caller-admin", c.ID, c.checkout)
}

func TestLongRecordIsSplit(t *testing.T) {
	log := &recordLog{t: t}
	o := Options{Dev: true}
	log.attach(&o)
	carts := make([]rules.ID, 2*idsPerLine+1)
	for i := range carts {
		carts[i] = rules.NewID()
	}
	r := httptest.NewRequest("GET", "/v1/customers/ada", nil)
	r.Pattern = customerRoute
	observer := newObserver(o)
	observer.add(unmatched)
	observer.observe(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		noteAffected(w, carts, nil)
		w.Write([]byte("{}"))
		if log.Len() == 0 {
			t.Error("the response was sent before the record was written")
		}
	})).ServeHTTP(httptest.NewRecorder(), r)

	var ids []string
	for i, line := range log.take() {
		if line.Part != i+1 || line.Parts != 3 || line.Action != "export-customer" {
			t.Errorf("line %d: %+v", i, line)
		}
		ids = append(ids, line.Carts...)
	}
	if len(sortedSet(ids)) != len(carts) {
		t.Errorf("got %d ids, want %d", len(ids), len(carts))
	}
}

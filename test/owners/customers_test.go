package owners

import (
	"fmt"
	"math"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"cartd/api/client"
	"cartd/cart/rules"
	"cartd/internal/testutil"
)

// Ann has the ids first, second and third. Once first is merged, Bob may be given it, and later move to the id own.
var customerSteps = []string{
	"ann buys first EUR", "ann logs-in first EUR", "ann buys second EUR", "merge first second", "merge second third",
	"bob buys first USD", "bob buys first EUR", "bob fills first USD", "bob logs-in first USD", "merge first own", "wait",
}

func possibleForCustomers(history []string) bool {
	earlier, step := history[:len(history)-1], history[len(history)-1]
	words := strings.Fields(step)
	isMerged := func(id string) bool {
		return slices.ContainsFunc(earlier, func(s string) bool { return strings.HasPrefix(s, "merge "+id) })
	}
	switch {
	case slices.Contains(earlier, step):
		return false
	case words[0] == "ann":
		return !isMerged(words[2])
	case words[0] == "bob", step == "merge first own", step == "wait":
		return isMerged("first")
	}
	return true
}

// expiring are longer histories that always run. In each, a cart of the id first expires.
var expiring = [][]string{
	{"merge first second", "bob buys first USD", "wait", "merge first own"},
	{"ann buys first EUR", "merge first second", "wait", "bob buys first EUR"},
	{"ann buys first EUR", "merge first second", "wait", "bob buys first EUR", "merge first own"},
	{"ann logs-in first EUR", "merge second third", "merge first second", "wait", "bob buys first EUR", "merge first own"},
}

func TestCustomerHistories(t *testing.T) {
	testutil.SkipUnlessLong(t)
	histories := enumerate(t, customerSteps, possibleForCustomers,
		0, math.MaxInt, testutil.Size(15, math.MaxInt), testutil.Size(10, 50), testutil.Size(5, 20), testutil.Size(5, 20))
	onBothLedgers(t, func(t *testing.T, s *shop) {
		for _, history := range slices.Concat(expiring, histories) {
			for _, subject := range []string{"newest", "first", "own"} {
				s.runs++
				if a := (&accounts{shop: s}); a.run(history) {
					a.check(subject)
				}
				if t.Failed() {
					return
				}
			}
		}
		t.Logf("%d histories", s.runs)
	})
}

// accounts runs one history.
type accounts struct {
	*shop
	history []string
	uses    []*use
	carts   []string
}

// use is what a person did under an id.
type use struct {
	who, id, text string
	checkout      string // its id, or empty
	movedOn       bool   // the id was merged afterward
}

func (a *accounts) name(id string) string { return fmt.Sprint(id, a.runs) }

// run reports false if the shop rejects a step, because a cart is still closed.
func (a *accounts) run(history []string) bool {
	a.history = history
	for i, step := range history {
		words := strings.Fields(step)
		switch words[0] {
		case "wait":
			a.wait(newestID(history[:i]))
		case "merge":
			if !a.merge(words[1], words[2]) {
				return false
			}
		default:
			if !a.use(words[0], words[1], words[2], words[3]) {
				return false
			}
		}
	}
	return true
}

// wait lets the closed carts expire, while Ann keeps using her newest id.
func (a *accounts) wait(newest string) {
	a.skipped.Add(int64(rules.CustomerTimeToLive - time.Hour))
	as := []string{"Cart-Customer", a.name(newest)}
	id := decode[client.Cart](a.do("GET", "/v1/me/cart?currency=EUR", "", as...)).ID
	a.do("POST", "/v1/carts/"+id+"/line-items", `{"sku":"MUG"}`, as...)
	a.skipped.Add(int64(2 * time.Hour))
}

func newestID(history []string) string {
	if slices.Contains(history, "merge second third") {
		return "third"
	}
	return "second"
}

func (a *accounts) merge(from, into string) bool {
	w := a.send("POST", "/v1/customers/"+a.name(into)+"/merge", `{"from_customer_id":"`+a.name(from)+`"}`)
	if w.Code == http.StatusGone {
		return false
	}
	if w.Code != http.StatusOK {
		a.t.Fatalf("%v: %d %s", a.history, w.Code, w.Body)
	}
	for _, c := range decode[struct{ Carts []client.Cart }](w).Carts {
		a.carts = append(a.carts, c.ID)
	}
	for _, u := range a.uses {
		u.movedOn = u.movedOn || u.id == from
	}
	return true
}

func (a *accounts) use(who, does, id, currency string) bool {
	as := []string{"Cart-Customer", a.name(id)}
	w := a.send("GET", "/v1/me/cart?currency="+currency, "", as...)
	if w.Code == http.StatusGone {
		return false
	}
	u := &use{who: who, id: id, text: fmt.Sprintf("%s-%d.", a.name(who), len(a.uses))}
	a.uses = append(a.uses, u)
	cartID, credentials := decode[client.Cart](w).ID, as
	a.carts = append(a.carts, cartID)
	var guest struct{ ID, Token string }
	if does == "logs-in" { // after an order as a guest
		guest = decode[struct{ ID, Token string }](a.do("POST", "/v1/carts", `{"currency":"`+currency+`"}`))
		cartID, credentials = guest.ID, nil
		a.carts = append(a.carts, cartID)
	}
	a.fill(cartID, currency, u.text, u.text, credentials...)
	a.do("PATCH", "/v1/carts/"+cartID, `{"shipping_address":{"country":"DE","line1":"`+u.text+`"}}`, credentials...)
	if does != "fills" {
		u.checkout = a.open(cartID, credentials...)
		a.do("POST", "/v1/checkouts/"+u.checkout+"/complete", "")
	}
	if does == "logs-in" {
		a.do("POST", "/v1/me/cart/merge", `{"cart_id":"`+guest.ID+`","token":"`+guest.Token+`"}`, as...)
	}
	return true
}

// ask returns the id to erase, and the uses that the erasure must cover, must leave alone, and must name.
func (a *accounts) ask(subject string) (id string, covered, spared, named []*use) {
	where := func(keep func(*use) bool) []*use {
		return slices.DeleteFunc(slices.Clone(a.uses), func(u *use) bool { return !keep(u) })
	}
	ann, bob := where(func(u *use) bool { return u.who == "ann" }), where(func(u *use) bool { return u.who == "bob" })
	stayed := where(func(u *use) bool { return u.who == "bob" && !u.movedOn })
	switch {
	case subject == "own":
		return subject, where(func(u *use) bool { return u.who == "bob" && u.movedOn }), slices.Concat(ann, stayed), nil
	case subject == "first" && len(bob) > 0: // either person may be asking
		orders := where(func(u *use) bool { return u.id == "first" && u.checkout != "" })
		return subject, nil, slices.Concat(ann, orders), orders
	case subject == "first":
		return "", nil, nil, nil
	}
	id = newestID(a.history)
	if !slices.Contains(a.history, "merge first second") {
		return id, where(func(u *use) bool { return u.id == "second" }), where(func(u *use) bool { return u.id == "first" }), nil
	}
	return id, ann, bob, stayed
}

func (a *accounts) check(subject string) {
	id, covered, spared, named := a.ask(subject)
	if id == "" {
		return
	}
	fail := func(check string, u *use) { a.t.Errorf("%v, then %s: %s: %s", a.history, id, check, u.text) }
	path := "/v1/customers/" + a.name(id)
	w := a.do("GET", path, "")
	shown, uncertain := w.Body.String(), decode[client.CustomerExport](w).UncertainCheckoutIDs
	before := make(map[*use]string)
	for _, u := range spared {
		before[u] = a.checkout(u.checkout)
		usesCartNow := id == "first" && u.who == "bob" // the current holder of the id can already read its cart
		if strings.Contains(shown, u.text) && !usesCartNow {
			fail("revealed", u)
		}
	}
	cartsBefore := a.stored(a.carts)
	reported := a.do("DELETE", path+"?erase_options=true", "").Header().Get("Cart-Uncertain")
	a.settle(a.carts)
	cartsAfter := a.stored(a.carts)

	for _, u := range spared {
		lostCart := u.checkout == "" && strings.Contains(cartsBefore, u.text) && !strings.Contains(cartsAfter, u.text)
		changed := u.checkout != "" && a.checkout(u.checkout) != before[u]
		if lostCart || changed {
			fail("destroyed", u)
		}
	}
	for _, u := range named {
		listed := slices.Contains(uncertain, u.checkout) && strings.Contains(reported, u.checkout)
		if u.checkout != "" && !listed {
			fail("unlisted", u)
		}
	}
	// The id's cart is left to the person who uses it now, and may keep the other's removed lines.
	sharesCart := slices.Contains(a.history, "bob buys first EUR")
	for _, u := range covered {
		if u.checkout != "" && !strings.Contains(shown, u.text) {
			fail("missing", u)
		}
		inCheckout := u.checkout != "" && strings.Contains(a.checkout(u.checkout), u.text)
		inCart := strings.Contains(cartsAfter, u.text) && !sharesCart
		if inCheckout || inCart {
			fail("remains", u)
		}
	}
	if after := decode[client.CustomerExport](a.do("GET", path, "")); len(after.Checkouts) > 0 {
		a.t.Errorf("%v, then %s: remains: the export has checkouts", a.history, id)
	}
	for _, currency := range []string{"EUR", "USD"} { // the ledger must not reject a cart that stays in use
		a.use("bob", "buys", "first", currency)
	}
}

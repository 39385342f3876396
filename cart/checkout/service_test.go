package checkout_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"cartd/cart"
	"cartd/cart/checkout"
	"cartd/cart/rules"
)

// record starts logging the names of the ledger methods that are called, and returns the log.
func (w *world) record() *strings.Builder {
	calls := new(strings.Builder)
	w.route = func(method string) trip {
		calls.WriteString(method + " ")
		return prompt(method)
	}
	return calls
}

func TestOpenPayComplete(t *testing.T) {
	w := newShop(t)
	r, calls := w.eu, w.record()
	h := r.guest(add("A", 2), giveEmail)
	seen := r.look(h)
	r.do(h, add("A", 1))
	o := must(r.Open(r.ctx, seen))
	if !o.Created || o.State != checkout.Open || o.TotalQuantity != 2 || o.Email == nil || o.ExpiresAt.Sub(o.CreatedAt) != time.Hour {
		t.Errorf("opened: %+v", o.Checkout)
	}
	r.shows(r.do(h, add("B", 1)), "A=3 B=1")
	c := must(r.Complete(r.ctx, o.ID, backEnd, "o-1", 0))
	if c.State != checkout.Completed || c.OrderID != "o-1" || c.CompletedAt.IsZero() {
		t.Errorf("completed: %+v", c)
	}
	r.shows(h, "A=1 B=1")
	equal(t, "round trips", calls.String(), "Survey Insert Get Sell ")
	equal(t, "the cart of the conflict", linesOf(viewOf(h.cart, conflict(r.Open(r.ctx, seen)).Cart)), "A=1 B=1")
	must(r.complete(r.open(h)))
	equal(t, "an empty cart", reason(r.Open(r.ctx, r.look(h))), rules.Invalid)
	equal(t, "stats", r.Stats(), checkout.Stats{Opened: 2, Completed: 2, Conflicts: 1})
}

func TestTwoTabs(t *testing.T) {
	w := newShop(t)
	h := w.eu.guest(add("A", 1))
	first := w.eu.open(h)
	w.eu.do(h, add("B", 1), set("B", 0))
	w.exchange()
	if same := must(w.us.Open(w.us.ctx, w.us.look(h))); same.ID != first || same.Created {
		t.Errorf("the same offer under another context: got %+v, want the first checkout", same)
	}
	if w.eu.open(w.eu.do(h, giveEmail)) == first {
		t.Error("adding an email address did not open a new checkout")
	}
	second := w.eu.open(w.eu.do(h, set("A", 20)))
	must(w.eu.complete(first))
	equal(t, "sold by", conflict(w.us.complete(second)).SoldBy, first)
	w.eu.shows(h, "A=20")
	must(w.eu.complete(w.eu.open(h))) // opens a new checkout, although the second one is still open
}

func TestClosingTwice(t *testing.T) {
	r := newShop(t).eu
	h := r.guest(add("A", 1))
	id := r.open(h)
	for range 2 {
		equal(t, "state", must(r.Cancel(r.ctx, id, h.access)).State, checkout.Cancelled)
	}
	equal(t, "completing it", reason(r.complete(id)), checkout.Closed)
	r.shows(h, "A=1")

	id = r.open(h)
	for _, order := range []string{" ", "a\x00", strings.Repeat("x", checkout.MaxOrderID+1)} {
		equal(t, "a bad order id", reason(r.Complete(r.ctx, id, backEnd, order, 0)), rules.Invalid)
	}
	for _, order := range []string{"o-1", "o-1", ""} {
		equal(t, "the order", must(r.Complete(r.ctx, id, backEnd, order, 0)).OrderID, "o-1")
		r.do(h, add("A", 1))
	}
	r.shows(h, "A=3")
	equal(t, "another order", reason(r.Complete(r.ctx, id, backEnd, "o-2", 0)), checkout.Closed)
	equal(t, "canceling it", reason(r.Cancel(r.ctx, id, h.access)), checkout.Closed)
}

func TestOpenIsIdempotent(t *testing.T) {
	w := newShop(t)
	r := w.eu
	h := r.guest(add("A", 1))
	q, other := r.look(h), r.look(r.guest(add("A", 1)))
	q.Key, other.Key = "k", "k"
	id := must(r.Open(r.ctx, q)).ID
	equal(t, "replayed in another cart", must(r.Open(r.ctx, other)).Replayed, false)
	for i, next := range []func(){
		func() { must(r.Cancel(r.ctx, id, backEnd)) },
		func() { must(r.complete(r.open(h))) },
		func() { must(r.logIn(h, customer("ada"))) },
	} {
		next()
		if o := must(r.Open(r.ctx, q)); o.ID != id || !o.Replayed || !o.Created || o.State != checkout.Cancelled {
			t.Errorf("after step %d: %+v", i, o)
		}
	}
	other.Cart, other.Context = q.Cart, rules.ContextOf(nil)
	if _, err := r.Open(r.ctx, other); err == nil {
		t.Error("the idempotency key gave access without credentials for the cart")
	}
	w.skip(checkout.KeyWindow)
	equal(t, "two days later", reason(r.Open(r.ctx, q)), rules.Merged)
}

func TestAuthorization(t *testing.T) {
	r := newShop(t).eu
	guest, ada := r.guest(add("A", 1)), customer("ada")
	asGuest := r.open(guest)
	equal(t, "before the login", reason(r.Get(r.ctx, asGuest, ada.access)), checkout.NotFound)
	must(r.logIn(guest, ada))
	asCustomer := r.open(ada)
	for name, c := range map[string]struct {
		access cart.Access
		may    []checkout.ID
	}{
		"nobody":                    {},
		"another token":             {access: r.guest().access},
		"another customer":          {access: customer("bob").access},
		"back end for another":      {access: cart.Access{Trusted: true, Customer: "bob"}},
		"the token":                 {guest.access, []checkout.ID{asGuest}},
		"the customer":              {ada.access, []checkout.ID{asGuest, asCustomer}},
		"back end for the customer": {cart.Access{Trusted: true, Customer: "ada"}, []checkout.ID{asGuest, asCustomer}},
		"back end":                  {backEnd, []checkout.ID{asGuest, asCustomer}},
	} {
		for _, id := range []checkout.ID{asGuest, asCustomer, {1}} {
			may := slices.Contains(c.may, id)
			if _, err := r.Get(r.ctx, id, c.access); may {
				equal(t, name+" reads", err, nil)
			} else {
				equal[error](t, name+" reads", err, checkout.ErrNotFound)
				equal(t, name+" cancels", reason(r.Cancel(r.ctx, id, c.access)), checkout.NotFound)
			}
			if !may || !c.access.Trusted {
				equal(t, name+" completes", reason(r.Complete(r.ctx, id, c.access, "", 0)), checkout.NotFound)
			}
		}
	}
}

func TestGuestPaysAfterTheLogin(t *testing.T) {
	r := newShop(t).eu
	ada, guest := r.do(customer("ada"), add("A", 2)), r.guest(add("A", 1), add("B", 1))
	asGuest := r.open(guest)
	must(r.logIn(guest, ada))
	asCustomer := r.open(ada)
	must(r.complete(asGuest))
	r.shows(ada, "A=2")
	equal(t, "sold by", conflict(r.complete(asCustomer)).SoldBy, asGuest)
	for range 2 { // each sale also claims a sale number of the guest cart
		must(r.complete(r.open(r.do(ada, add("C", 1)))))
	}
}

func TestMergedIntoTwoCustomersIsSoldOnce(t *testing.T) {
	w := newShop(t)
	guest, ada, bob := w.eu.guest(add("A", 1), add("B", 1)), customer("ada"), customer("bob")
	w.exchange()
	must(w.eu.logIn(guest, ada))
	must(w.us.logIn(guest, bob))
	must(w.eu.complete(w.eu.open(w.eu.do(ada, set("A", 0)))))
	equal(t, "the second customer's opening", reason(w.us.Open(w.us.ctx, w.us.look(bob))), checkout.Conflict)
	w.us.shows(bob, "A=1")
}

func TestUnresponsiveLedger(t *testing.T) {
	w := newShop(t)
	r := w.eu
	h := r.guest(add("A", 1))
	w.route = only("Insert", trip{response: never})
	id := r.open(h)
	w.route = only("Cancel", trip{response: never})
	must(r.Cancel(r.ctx, id, h.access))
	id = r.open(h)

	w.route = func(string) trip { return trip{request: never} }
	began := w.elapsed
	equal(t, "opening", reason(r.Open(r.ctx, r.look(h))), checkout.Unavailable)
	equal(t, "completing", reason(r.complete(id)), checkout.Unavailable)
	equal(t, "time for both calls", w.elapsed-began, 2*time.Second)
	w.route = only("Sell", trip{request: never})
	equal(t, "a commit that is lost", reason(r.complete(id)), checkout.Unavailable)
	r.shows(h, "A=1")
	w.route = only("Sell", trip{response: never})
	must(r.complete(id))
	r.shows(h, "")
}

func TestGate(t *testing.T) {
	var shut error
	r := newWorld(t, 1, checkout.Options{Gate: func() error { return shut }}).eu
	h := r.guest(add("A", 1))
	id := r.open(h)
	shut = errors.New("the nodes use different ledgers")
	equal(t, "opening", reason(r.Open(r.ctx, r.look(h))), checkout.Unavailable)
	equal(t, "completing", reason(r.complete(id)), checkout.Unavailable)
	equal(t, "state", must(r.Get(r.ctx, id, h.access)).State, checkout.Open)
}

func TestList(t *testing.T) {
	w := newShop(t)
	r := w.eu
	var want []checkout.ID
	for range 4 {
		want = append(want, r.open(r.guest(add("A", 1))))
	}
	w.skip(time.Hour)
	q := checkout.Query{State: checkout.Expired, Limit: 2}
	for i := range 2 {
		page, next, err := r.List(r.ctx, q)
		q.After = next
		if err != nil || len(page) != 2 || page[0].ID != want[2*i] || (next == nil) != (i == 1) {
			t.Fatalf("page %d: %v, %v, %v", i, page, next, err)
		}
	}
}

func TestThousandLines(t *testing.T) {
	r := newShop(t).eu
	h := r.guest()
	for i := range limits.Lines {
		r.do(h, add(fmt.Sprint(i), 1))
	}
	seen := r.look(h)
	r.do(h, add("7", 5))
	equal(t, "lines sold", len(must(r.complete(must(r.Open(r.ctx, seen)).ID)).Lines), limits.Lines)
	r.shows(h, "7=5")
}

func TestExportAndErasure(t *testing.T) {
	w := newWorld(t, 1, checkout.Options{ShareGuestOrders: true}).onSQLite()
	r := w.eu
	guest, ada := r.guest(add("A", 1), giveEmail), customer("ada")
	sold := []checkout.ID{must(r.complete(r.open(guest))).ID}
	must(r.logIn(guest, ada))
	w.skip(rules.TimeToLive + 2*rules.TimeToPurge) // the guest cart is past its purge time
	sold = append(sold, must(r.complete(r.open(r.do(ada, add("B", 1))))).ID)
	unpaid, anothers := r.open(r.do(ada, add("C", 1))), r.open(r.do(customer("bob"), add("A", 1)))
	cutOff := w.us.do(owner{customerKey.CartID("ada", "USD", 0), ada.access}, add("D", 1))
	exported := func() int { return len(r.export("ada")) }
	equal(t, "exported", exported(), 3)

	w.route = only("Erase", trip{request: never})
	equal(t, "without the ledger", reason(r.eraseAda()), checkout.Unavailable)
	w.route = prompt
	must(r.eraseAda())
	for _, id := range sold {
		if c := must(r.Get(r.ctx, id, backEnd)); c.Customer != "" || c.Email != nil || len(c.Lines) != 1 {
			t.Errorf("got erased sale %+v, want its lines and no personal data", c)
		}
	}
	equal(t, "the unpaid one", reason(r.complete(unpaid)), checkout.NotFound)
	equal(t, "another customer's checkout", must(r.complete(anothers)).Customer, "bob")
	equal(t, "opening in a region that has not seen the erasure", reason(w.us.Open(w.us.ctx, w.us.look(cutOff))), rules.NotFound)

	ada.cart = must(r.carts.CustomerCart(r.ctx, "ada", "EUR"))
	r.open(r.do(ada, add("E", 1)))
	equal(t, "exported after the customer returns", exported(), 1)
}

func TestFormSentTwice(t *testing.T) {
	r := newShop(t).eu
	for _, form := range []rules.Command{rules.Update{Note: new(new("gift"))}, rules.PutCode{Code: "ONCE"}} {
		h := r.guest(add("A", 1))
		first, second := r.open(r.do(h, form)), r.open(r.do(h, form))
		must(r.complete(second))
		note, _ := r.view(h).Note()
		equal(t, "left in the cart", note+strings.Join(r.view(h).Codes, ""), "")
		equal(t, "sold by", conflict(r.complete(first)).SoldBy, second)
	}
}

func TestGuestSaleKeepsCustomerDecrement(t *testing.T) {
	w := newShop(t)
	ada, guest := w.us.do(customer("ada"), add("A", 3)), w.eu.guest(add("A", 1))
	w.exchange()
	w.eu.do(ada, rules.Decrement{Line: rules.LineRef{SKU: "A"}, Quantity: 1})
	id := w.eu.open(guest)
	must(w.eu.logIn(guest, ada))
	must(w.eu.complete(id))
	w.eu.shows(ada, "A=2")
}

package checkout_test

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"cartd/cart"
	"cartd/cart/checkout"
	"cartd/cart/privacy"
	"cartd/cart/rules"
	"cartd/cart/store"
)

func (r *region) erase(id rules.ID, a cart.Access) rules.Reason {
	_, effect, err := r.Erase(r.ctx, &cart.Request{Cart: id, Access: a})
	return reason(effect, err)
}

func (r *region) eraseAda() (privacy.Erasure, error) {
	return r.EraseCustomer(r.ctx, checkout.CustomerErasure{Customer: "ada", Durability: store.Default})
}

// export returns the checkouts in a customer's export.
func (r *region) export(customer string) (checkouts []*checkout.Checkout) {
	data, err := r.ExportCustomer(r.ctx, customer)
	err = r.Load(r.ctx, must(data, err).Checkouts, func(c *checkout.Checkout) error {
		checkouts = append(checkouts, c)
		return nil
	})
	return must(checkouts, err)
}

func TestErasureOfAGuestsCart(t *testing.T) {
	w := newShop(t).onSQLite()
	r := w.eu
	h, other, ada := r.guest(add("A", 1), giveEmail), r.guest(add("A", 1)), r.do(customer("ada"), add("A", 1))
	sold := must(r.complete(r.open(h))).ID
	unpaid, kept := r.open(r.do(h, add("B", 1))), []checkout.ID{r.open(other), r.open(ada)}

	w.route = only("Erase", trip{request: never})
	began := w.elapsed
	equal(t, "without the ledger", r.erase(h.cart, h.access), "")
	equal(t, "the erasure waited for the ledger", w.elapsed-began >= time.Second, false)
	equal(t, "with another cart's token", r.erase(other.cart, h.access), rules.NotFound)
	equal(t, "for a customer who does not own the cart", r.erase(other.cart, cart.Access{Trusted: true, Customer: "bob"}), rules.NotFound)
	equal(t, "erasing a customer cart", r.erase(ada.cart, backEnd), "")
	w.sleep(time.Minute)
	w.route = prompt
	w.skip(checkout.DefaultTTL) // the erasure waits for the open checkout
	w.sleep(time.Minute)

	equal(t, "the e-mail of the sale", must(r.Get(r.ctx, sold, backEnd)).Email, nil)
	equal(t, "the e-mail of the checkout that was being paid", must(r.complete(unpaid)).Email, nil)
	equal(t, "carts erased in the ledger", fmt.Sprint(slices.Compact(w.ledger.erased)), fmt.Sprint([]rules.ID{h.cart}))
	for _, id := range kept {
		must(r.complete(id))
	}
}

func TestRepeatedErasureReachesTheLedger(t *testing.T) {
	var log strings.Builder
	w := newWorld(t, 1, checkout.Options{Logger: slog.New(slog.NewTextHandler(&log, nil))}).onSQLite()
	r := w.eu
	h := r.guest(add("A", 1), giveEmail)
	id := must(r.Cancel(r.ctx, r.open(h), backEnd)).ID
	w.route = only("Erase", trip{request: never})
	equal(t, "erasing", r.erase(h.cart, h.access), "")
	r.kill()
	w.sleep(5 * time.Second)
	equal(t, "warnings that name the cart", strings.Count(log.String(), h.cart.String()), 1)

	w.route = prompt
	r.boot()
	equal(t, "the checkout has an e-mail", must(r.Get(r.ctx, id, backEnd)).Email != nil, true)
	equal(t, "repeating it", r.erase(h.cart, backEnd), rules.NotFound)
	w.sleep(2 * time.Second)
	equal(t, "its e-mail afterwards", must(r.Get(r.ctx, id, backEnd)).Email, nil)
}

func TestErasureOutlivesACrash(t *testing.T) {
	w := newShop(t).onSQLite()
	r := w.eu
	h, other := r.guest(add("A", 1), giveEmail), r.guest(add("A", 1), giveEmail)
	sold, kept := must(r.complete(r.open(h))).ID, r.open(other)
	w.route = only("Erase", trip{request: never})
	equal(t, "erasing", r.erase(h.cart, h.access), "")
	r.kill()
	w.sleep(5 * time.Second)
	r.boot()
	w.sleep(time.Minute)
	w.route = prompt
	w.sleep(time.Minute)
	equal(t, "the e-mail of the sale", must(r.Get(r.ctx, sold, backEnd)).Email, nil)
	equal(t, "erasures in the ledger", len(w.ledger.erased), 1)
	must(r.complete(kept))
}

// Compaction drops the only link from a customer to a guest's order, so the ledger must have that link first.
func TestErasureAfterCustomerCartWasCompacted(t *testing.T) {
	w := newWorld(t, 1, checkout.Options{ShareGuestOrders: true}).onSQLite()
	r, ada := w.eu, customer("ada")
	h := r.guest(add("A", 1), giveEmail)
	sold := must(r.complete(r.open(h))).ID
	must(r.logIn(h, ada))
	soldToAlias := must(r.complete(r.open(r.do(customer("alias"), add("A", 1), giveEmail)))).ID
	must(r.carts.MergeCustomer(r.ctx, "alias", "ada", store.Default))
	for range 70 {
		must(r.logIn(r.guest(), ada))
	}
	returnAfter := func(days time.Duration) (knowsGuest bool) {
		r.kill()
		w.sleep(5 * time.Second)
		w.ahead += days * 24 * time.Hour
		r.boot()
		r.do(ada, add("B", 1))
		w.sleep(time.Minute)
		return slices.Contains(rules.Guests(must(r.carts.Inspect(r.ctx, ada.cart, ada.access, nil)), time.Time{}), h.cart)
	}
	w.onlyEU = true
	returnAfter(65)
	w.route = only("Attribute", trip{request: never})
	equal(t, "the cart knows the guest while the ledger hangs", returnAfter(50), true)
	w.route = prompt
	equal(t, "the cart knows the guest", returnAfter(1), false)
	equal(t, "checkouts in the customer's export", len(r.export("ada")), 2)
	must(r.eraseAda())
	equal(t, "the e-mail of the guest's sale", must(r.Get(r.ctx, sold, backEnd)).Email, nil)
	equal(t, "the e-mail of the merged customer's sale", must(r.Get(r.ctx, soldToAlias, backEnd)).Email, nil)
}

// With one ledger call per login over several years, neither an export nor an erasure would finish within a request's
// deadline.
func TestExportAndErasureAfterManyLogins(t *testing.T) {
	w := newShop(t).onSQLite()
	r, ada := w.eu, customer("ada")
	for range 100 {
		must(r.logIn(r.guest(), ada))
	}
	r.kill()
	w.sleep(5 * time.Second)
	r.database = database{ada.cart: r.database[ada.cart]}
	r.boot()
	calls := map[string]int{}
	w.route = func(method string) trip { calls[method]++; return prompt(method) }
	r.export("ada")
	must(r.eraseAda())
	equal(t, "lists and erasures", [2]int{calls["List"], calls["Erase"]}, [2]int{2, 2})
}

func TestErasureReachesACartInAPartitionedRegion(t *testing.T) {
	w := newShop(t).onSQLite()
	ada := w.us.do(customer("ada"), add("A", 1), giveEmail)
	w.sleep(time.Second)
	must(w.eu.eraseAda())
	equal(t, "rows of the erasure", len(w.eu.database), 1)
	w.exchange()
	w.sleep(5 * time.Second)
	w.exchange()
	w.sleep(5 * time.Second)
	equal(t, "erased in both regions", w.eu.database[ada.cart].Erased && w.us.database[ada.cart].Erased, true)
}

func TestLoginLeavesOutTheDetailsOfAGuestsOrder(t *testing.T) {
	r := newShop(t).onSQLite().eu
	details := func(name string) rules.Update {
		address := &rules.Address{Name: name, Country: "DE"}
		return rules.Update{
			Email: new(new(name + "@example.com")), ShippingAddress: &address, BillingAddress: &address, ShippingOption: new(&name),
			Metadata: rules.MetadataPatch{Edits: []rules.MetadataEdit{{Name: "name", Value: &name}}},
		}
	}
	detailsOf := func(h owner) string {
		c := must(r.Open(r.ctx, r.look(h)))
		return strings.Join([]string{*c.Email, c.ShippingAddress.Name, c.BillingAddress.Name, *c.ShippingOption, c.Metadata[0].Value}, " ")
	}
	bob := r.do(customer("bob"), add("B", 1), details("bob"))
	r.w.sleep(time.Second)
	guest := r.guest(add("A", 1), details("alice"))
	must(r.complete(r.open(guest)))
	r.w.sleep(5 * time.Second)
	equal(t, "the guest's next order", detailsOf(r.do(guest, add("A", 1))), "alice@example.com alice alice alice alice")
	r.do(guest, rules.Update{ShippingOption: new(new("express"))})
	must(r.logIn(guest, bob))
	equal(t, "the customer's order", detailsOf(bob), "bob@example.com bob bob express bob")
}

func TestSeparateGuestOrders(t *testing.T) {
	for _, separate := range []bool{false, true} {
		t.Run(fmt.Sprint(separate), func(t *testing.T) {
			r, bob := newWorld(t, 1, checkout.Options{ShareGuestOrders: !separate}).onSQLite().eu, customer("bob")
			guest := r.guest(add("A", 1), giveEmail)
			before := must(r.complete(r.open(guest))).ID
			r.w.sleep(5 * time.Second)
			after := r.open(r.do(guest, add("B", 1)))
			must(r.logIn(guest, bob))
			r.w.sleep(time.Second)
			must(r.complete(after))

			must(r.Get(r.ctx, after, bob.access))
			must(r.Get(r.ctx, before, guest.access))
			equal(t, "the earlier order is hidden", reason(r.Get(r.ctx, before, bob.access)) != "", separate)
			export := r.export("bob")
			if separate { // the later order has inherited the guest's email address
				equal(t, "exported orders", len(export), 0)
			} else {
				equal(t, "exported orders", len(export), 2)
			}
		})
	}
}

package api

import (
	"context"
	"net/url"
	"os"
	"path"
	"strings"
	"testing"
	"time"

	"cartd/api/client"
	"cartd/cart/checkout"
	"cartd/cart/checkout/sqlledger"
	"cartd/cart/rules"
)

func TestMergeCustomer(t *testing.T) {
	m := openFullShop(t)
	const ada = "auth0|100%25 ada/1"
	merge := func(from, into string) response {
		return m.do("POST", "/v1/customers/"+url.PathEscape(into)+"/merge", `{"from_customer_id":"`+from+`"}`, m.storefront...)
	}
	former, own := m.cartOf("anonymous"), m.cartOf(ada)
	m.do("POST", former+lineItemsPath, `{"sku":"A","quantity":2}`, as("anonymous")...).want(200)
	m.do("POST", own+lineItemsPath, `{"sku":"A"}`, as(ada)...).want(200)

	merge("anonymous", ada).want(200).wantContains(`"had":1,"came":2,"now":3`)
	merge("anonymous", ada).want(200)
	merge("unknown", ada).want(200).wantContains(`{"carts":[]}`)
	merge(ada, ada).want(422)
	merge("", ada).want(422)
	merge(ada, "anonymous").wantProblem(410, "cart-merged", "")
	merge("anonymous", "bob").wantProblem(410, "cart-merged", "")
	m.do("GET", own, "", as(ada)...).wantUnits(3)
	m.do("GET", myCart, "", as("anonymous")...).wantProblem(410, "cart-merged", "")
	m.do("GET", former, "", as("bob")...).want(404)
	m.do("GET", "/v1/customers/anonymous", "", m.admin...).wantContains(`"state":"merged"`)

	m.advance(rules.CustomerTimeToLive - time.Hour)
	m.do("POST", own+lineItemsPath, `{"sku":"B"}`, m.onBehalfOf(ada)...).wantUnits(4)
	m.advance(2 * time.Hour)
	m.do("POST", former+lineItemsPath, `{"sku":"C"}`, m.onBehalfOf("anonymous")...).wantUnits(1)
	m.do("GET", former, "", m.onBehalfOf("anonymous")...).wantUnits(1)
	m.do("GET", own, "", m.onBehalfOf(ada)...).wantUnits(4)
}

func (m *fullShop) link(from, into string) response {
	m.t.Helper()
	return m.do("POST", "/v1/customers/"+into+"/merge", `{"from_customer_id":"`+from+`"}`, m.storefront...)
}

func (m *fullShop) export(customer string) response {
	m.t.Helper()
	return m.do("GET", "/v1/customers/"+customer, "", m.admin...).want(200)
}

func TestOrdersOfMergedCustomersWithoutCarts(t *testing.T) {
	m := openFullShop(t)
	for _, id := range []string{"first", "second", "sibling", "stranger"} {
		m.buy(m.cartOf(id), id+"@shop.example", as(id)...)
	}
	sales := m.ledger
	m = m.afterPurge(t)
	for _, pair := range [][2]string{{"first", "second"}, {"second", "third"}, {"sibling", "third"}, {"third", "cycle"}, {"cycle", "third"}} {
		m.link(pair[0], pair[1]).want(200)
	}
	m.export("third").wantContains("first@", "second@", "sibling@", `"customer_id":"first"`).wantOmits("stranger@")
	m.export("first").wantContains("first@").wantOmits("second@")
	m.wantListed(checkoutsRoute+"?customer_id=first", 1)

	m.do("DELETE", "/v1/customers/sibling", "", m.admin...).want(204).wantErasure("erased")
	m.export("third").wantContains("first@").wantOmits("sibling")
	m.do("DELETE", "/v1/customers/third", "", m.admin...).want(204).wantErasure("erased")
	m.do("GET", checkoutsRoute, "", m.admin...).wantOmits("first", "second").wantContains("stranger@")
	for _, id := range []string{"second", "third"} {
		if left := must(sales.Merges(t.Context(), id)); len(left) > 0 {
			t.Errorf("the erasure left %v", left)
		}
	}
	m.buy(m.cartOf("first"), "again@shop.example", as("first")...)
}

func TestGuestOrderAfterTwoMerges(t *testing.T) {
	for name, link := range map[string]func(m *fullShop, from, into string){
		"recorded":          func(m *fullShop, from, into string) { m.link(from, into).want(200) },
		"only in the carts": func(m *fullShop, from, into string) { must(m.service.MergeCustomer(t.Context(), from, into, 0)) },
	} {
		t.Run(name, func(t *testing.T) {
			m := openFullShop(t)
			m.shop = m.with(func(o *Options) {
				o.Checkouts = checkout.New(checkout.Options{Carts: longTimeoutCarts{m.service}, Ledger: m.ledger, ShareGuestOrders: true})
			})
			guest := m.cartScene()
			sale := m.buy(guest.path, "eve@shop.example", guest.credentials...)
			m.merge(guest.created, as("first")...).want(200)
			link(m, "first", "second")
			link(m, "second", "third")
			m.link("first", "stranger").want(410)
			m.export("stranger").wantOmits("eve@")

			var export client.CustomerExport
			m.export("third").decode(&export)
			if len(export.Carts) != 4 || len(export.Checkouts) != 1 {
				t.Errorf("got %d carts and %d checkouts, want 4 and 1", len(export.Carts), len(export.Checkouts))
			}
			m.do("DELETE", "/v1/customers/third?erase_options=true", "", m.admin...).want(204)
			m.do("GET", sale, "", m.admin...).want(200).wantOmits("eve@", "For Zed")
			m.wantListed(cartsRoute+"?limit=10", 0)
		})
	}
}

func TestExportOmitsThePreviousGuest(t *testing.T) {
	m := openFullShop(t)
	alice := m.withCheckout(m.guestAt("alice@shop.example", "Alice Road"))
	m.buy(alice.path, "alice@shop.example", alice.credentials...)
	own := m.withCheckout(m.guestAt("bob@shop.example", "Bob Road"))
	m.advance(time.Second)
	m.merge(alice.created, as("bob")...).want(200)
	m.merge(own.created, as("bob")...).want(200)

	m.do("GET", checkoutsRoute+"/"+alice.checkout, "", as("bob")...).want(404)
	m.do("GET", checkoutsRoute+"/"+own.checkout, "", as("bob")...).want(200)
	m.link("bob", "robert").want(200)
	for _, id := range []string{"bob", "robert"} {
		m.export(id).wantOmits("alice@", "Alice Road", "For Zed", alice.ID).wantContains(own.checkout)
	}
}

func TestIDThatWasMergedIntoTwoCustomers(t *testing.T) {
	m := openFullShop(t)
	for _, person := range []string{"ann", "bob"} {
		m.buy(m.cartOf("kiosk"), person+"@shop.example", as("kiosk")...)
		passed := time.Duration(m.passed.Load())
		m = m.afterPurge(t)
		m.advance(passed + time.Second)
		m.link("kiosk", person).want(200)
		m.advance(time.Second)
	}
	m.export("ann").wantContains("ann@").wantOmits("bob@")
	m.export("bob").wantContains("bob@").wantOmits("ann@")
	m.do("DELETE", "/v1/customers/ann", "", m.admin...).want(204).wantErasure("erased")
	m.do("GET", checkoutsRoute, "", m.admin...).wantContains("bob@").wantOmits("ann@")
}

// The id is used again once its merged cart has expired, while the first customer's cart still refers to that cart.
func TestExportOfACartThatWasMergedIntoTwoCustomers(t *testing.T) {
	m := openFullShop(t)
	kiosk, ann := m.cartOf("kiosk"), m.cartOf("ann")
	buyAndMerge := func(person string) {
		m.buy(kiosk, person+"@shop.example", m.onBehalfOf("kiosk")...)
		m.do("POST", kiosk+lineItemsPath, `{"sku":"A"}`, m.onBehalfOf("kiosk")...).want(200)
		m.advance(time.Second)
		m.link("kiosk", person).want(200)
	}
	buyAndMerge("ann")
	m.advance(rules.CustomerTimeToLive - time.Hour)
	m.do("POST", ann+lineItemsPath, `{"sku":"B"}`, m.onBehalfOf("ann")...).want(200)
	m.advance(2 * time.Hour)
	buyAndMerge("bob")

	m.export("ann").wantContains("ann@").wantOmits("bob@")
	m.export("bob").wantContains("bob@", `"state":"merged"`).wantOmits("ann@")
}

// lateLedger fails to record the first merge.
type lateLedger struct {
	*sqlledger.Ledger
	failed bool
}

func (l *lateLedger) RecordMerge(ctx context.Context, from, into string, now time.Time) error {
	if !l.failed {
		l.failed = true
		return context.DeadlineExceeded
	}
	return l.Ledger.RecordMerge(ctx, from, into, now)
}

func TestMergeWhileTheLedgerIsDown(t *testing.T) {
	m := openFullShop(t)
	m.buy(m.cartOf("old"), "ann@shop.example", as("old")...)
	later := openFullShop(t)
	later.shop = later.withLedger(&lateLedger{Ledger: m.ledger.(*sqlledger.Ledger)})
	later.link("old", "new").want(200)
	later.export("new").wantContains("ann@")
}

// downLedger is a ledger that cannot be reached.
type downLedger struct{ *sqlledger.Ledger }

func (downLedger) RecordMerge(context.Context, string, string, time.Time) error {
	return context.DeadlineExceeded
}

func (downLedger) List(context.Context, checkout.Query) ([]checkout.Row, bool, error) {
	return nil, false, context.DeadlineExceeded
}

// restart replaces the checkout service without stopping it, as after a crash.
func (m *fullShop) restart(l checkout.Ledger, dataDir string) {
	m.shop = m.with(func(o *Options) {
		o.Checkouts = checkout.New(checkout.Options{Carts: longTimeoutCarts{m.service}, Ledger: l, QueueDir: dataDir})
	})
}

// flushQueues sends the queued work to the ledger, which Run does before it returns.
func (m *fullShop) flushQueues() {
	stopped, stop := context.WithCancel(m.t.Context())
	stop()
	m.options.Checkouts.Run(stopped)
}

// wantLink merges a customer into "new", and checks the header Cart-Link.
func (m *fullShop) wantLink(from, want string) {
	m.t.Helper()
	if got := m.link(from, "new").want(200).header.Get("Cart-Link"); got != want {
		m.t.Errorf("merging %s: got Cart-Link %q, want %q", from, got, want)
	}
}

func TestAcknowledgedWorkSurvivesACrash(t *testing.T) {
	m, dataDir := openFullShop(t), t.TempDir()
	m.buy(m.cartOf("old"), "ann@shop.example", as("old")...)
	purged := m.cartScene()
	m.buy(purged.path, "purged@shop.example", purged.credentials...)
	m = m.afterPurge(t)
	paying := m.paying(m.guestAt("paying@shop.example", "High Road"))
	unpaid := m.priced(m.guestAt("unpaid@shop.example", "Low Road"))
	m.send(unpaid.request("POST "+cancelRoute, m.storefront...)).want(200)

	m.restart(downLedger{m.ledger.(*sqlledger.Ledger)}, dataDir)
	m.wantLink("old", "")
	m.do("DELETE", purged.path, "", m.admin...).want(404).wantErasure("queued")
	m.do("DELETE", paying.path, "", m.admin...).want(204).wantErasure("queued")
	m.do("DELETE", unpaid.path, "", m.admin...).want(204).wantErasure("queued")

	m.restart(m.ledger, dataDir)
	m.export("new").wantContains("ann@")
	m.flushQueues()
	m.do("GET", checkoutsRoute, "", m.admin...).wantContains("paying@").wantOmits("purged@", "unpaid@")
	if left := must(os.ReadDir(dataDir)); len(left) > 0 {
		t.Errorf("the finished work left %v", left)
	}
}

// These requests succeed, but their responses ask for a repeat.
func TestWorkThatWaitsInMemoryIsReported(t *testing.T) {
	m := openFullShop(t)
	m.buy(m.cartOf("old"), "ann@shop.example", as("old")...)
	const noDataDir = ""
	m.restart(downLedger{m.ledger.(*sqlledger.Ledger)}, noDataDir)
	m.wantLink("cartless", "unsaved")
	m.do("DELETE", cartsPath+rules.NewID().String(), "", m.admin...).want(404).wantErasure("queued")
	m.wantLink("old", "") // the carts record this merge

	m.restart(m.ledger, noDataDir)
	m.wantLink("cartless", "")
	m.export("new").wantContains("ann@")
}

func TestMergedIDOfASecondPerson(t *testing.T) {
	m := openFullShop(t)
	m.buy(m.cartOf("kiosk"), "ann@shop.example", as("kiosk")...)
	m.link("kiosk", "ann").want(200)
	m.advance(time.Second)
	inDollars := cartsPath + m.do("GET", myCartRoute+"?currency=USD", "", as("kiosk")...).want(200).cart().ID
	later := path.Base(m.buy(inDollars, "bob@shop.example", as("kiosk")...))

	m.export("ann").wantContains("ann@", `"uncertain_checkout_ids":["`+later+`"]`).wantOmits("bob@")
	for _, id := range []string{"kiosk", "ann"} {
		m.do("GET", checkoutsRoute, "", m.admin...).wantContains("ann@", "bob@")
		named := m.do("DELETE", "/v1/customers/"+id, "", m.admin...).want(204).header.Get(uncertainHeader)
		if !strings.Contains(named, later) {
			t.Errorf("erasing %s names %q as uncertain, want %s", id, named, later)
		}
	}
	m.do("GET", checkoutsRoute, "", m.admin...).wantContains("bob@").wantOmits("ann@")

	m.do("DELETE", "/v1/customers/kiosk", "", m.admin...).want(204) // only one person has the id now
	m.do("GET", checkoutsRoute, "", m.admin...).wantOmits("bob@")
}

func (a response) wantMergedInto(ids string) response {
	a.t.Helper()
	if got := a.header.Get("Cart-Merged-Into"); got != ids {
		a.t.Errorf("got Cart-Merged-Into %q, want %q", got, ids)
	}
	return a
}

func TestErasureOfAMergedIDNamesTheLaterIDs(t *testing.T) {
	for name, reopen := range map[string]func(*testing.T, *fullShop){
		"with a ledger":    func(*testing.T, *fullShop) {},
		"without a ledger": func(_ *testing.T, m *fullShop) { m.shop = m.with(func(o *Options) { o.Checkouts = nil }) },
	} {
		t.Run(name, func(t *testing.T) {
			m := openFullShop(t)
			reopen(t, m)
			const newest, escaped = "auth0|ada, b", "auth0%7Cada%2C%20b"
			m.do("PATCH", m.cartOf("old"), `{"email":"ada@shop.example"}`, as("old")...).want(200)
			m.link("old", "middle").want(200)
			m.link("middle", escaped).want(200)

			m.export("old").wantMergedInto("middle, "+escaped).wantOmits("middle", "auth0") // the person gets the body
			m.export("stranger").wantMergedInto("")
			m.do("DELETE", "/v1/customers/old", "", m.admin...).want(204).wantMergedInto("middle, " + escaped)
			m.do("GET", myCart, "", as(newest)...).want(200).wantContains("ada@")

			m.export(escaped).wantMergedInto("")
			m.do("DELETE", "/v1/customers/"+escaped, "", m.admin...).want(204).wantMergedInto("")
			m.export("middle").wantMergedInto("").wantOmits("ada@")
			m.export(escaped).wantOmits("ada@")
		})
	}
}

func TestLaterIDsWithoutCarts(t *testing.T) {
	m := openFullShop(t)
	m.link("first", "second").want(200)
	m.export("first").wantMergedInto("second")
	m.link("second", "first").want(200) // a cycle
	m.export("first").wantMergedInto("second")

	long := strings.Repeat("%7C", rules.MaxCustomer)
	m.link("kiosk", long).want(200)
	m.link(strings.Repeat("|", rules.MaxCustomer), "last").want(200)
	m.export("kiosk").wantMergedInto(long + ", ...")
}

package owners

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"
	"testing"

	"cartd/api/client"
	"cartd/internal/testutil"
)

// exception is a case in which a check does not hold. It is a sentence of the manual.
type exception string

const (
	submitted   exception = "A checkout with a guest's email belongs to that guest, even with details or lines that an earlier guest left in the cart."
	leftBehind  exception = "What a guest enters without opening a checkout passes to the next guest who enters an email."
	anonymous   exception = "A guest who gave no email is not found."
	login       exception = "A login gives the customer the guest cart and its checkouts."
	paidOptions exception = "removes the options, unless a payment is pending"
	sameAddress exception = "So an uncertain checkout without a payment attempt is erased with the guest if one of the guest's own checkouts on that cart has the same address."
)

var exceptions = []exception{submitted, leftBehind, anonymous, login, paidOptions, sameAddress}

func TestExceptionsAreInTheManual(t *testing.T) {
	manual := strings.Join(strings.Fields(testutil.ReadFile(t, "docs/reference/privacy.md")), " ")
	for _, e := range exceptions {
		if !strings.Contains(manual, string(e)) {
			t.Errorf("the manual does not say: %s", e)
		}
	}
}

// visit is one step of a history: a person fills the browser's cart and enters details, or is erased.
type visit struct{ who, enters, then string }

func (v visit) String() string {
	return strings.Join(strings.Fields(v.who+" "+v.enters+" "+v.then), " ")
}

func guestSteps() (steps []visit) {
	for _, who := range []string{"ann", "bob"} {
		steps = append(steps, visit{who: who, then: "erased"})
		for _, enters := range []string{"email+street", "street", "email"} {
			for _, then := range []string{"leaves", "opens", "pays", "orders", "logs-in"} {
				steps = append(steps, visit{who, enters, then})
			}
		}
	}
	return steps
}

// rareHistories are those that a sample seldom includes.
var rareHistories = [][]visit{
	// A payment ends between two erasures.
	{{"ann", "email+street", "pays"}, {"bob", "email+street", "leaves"}, {"ann", "", "erased"}, {"ann", "email", "orders"}},
	// A line is being paid without an email, and is then in a checkout with one.
	{{"ann", "street", "pays"}, {"ann", "email", "leaves"}, {"ann", "street", "pays"}, {"ann", "email", "opens"}},
	// An unpaid checkout has the address of an order: the same guest's without an email, and another guest's.
	{{"ann", "street", "opens"}, {"ann", "email", "orders"}},
	{{"ann", "email+street", "orders"}, {"bob", "email", "opens"}, {"ann", "email", "pays"}},
}

func TestGuestHistories(t *testing.T) {
	testutil.SkipUnlessLong(t)
	startsWithAnn := func(h []visit) bool { return h[0].who == "ann" && h[0].then != "erased" }
	histories := enumerate(t, guestSteps(), startsWithAnn,
		math.MaxInt, testutil.Size(100, math.MaxInt), testutil.Size(40, 200), testutil.Size(20, 100))
	histories = append(histories, rareHistories...)
	onBothLedgers(t, func(t *testing.T, s *shop) {
		needed := make(map[exception]bool)
		for _, history := range histories {
			for _, last := range [][]string{{"ann", "bob"}, {"bob", "ann"}} {
				s.runs++
				b := &browser{shop: s, needed: needed, keptOptions: make(map[string][]string)}
				for _, v := range slices.Concat(history, []visit{{who: last[0], then: "erased"}, {who: last[1], then: "erased"}}) {
					b.step(v)
				}
				if t.Failed() {
					return
				}
			}
		}
		for _, e := range exceptions {
			if !needed[e] {
				t.Errorf("no history needs the exception: %s", e)
			}
		}
		t.Logf("%d histories", s.runs)
	})
}

// browser runs one history.
type browser struct {
	*shop
	needed map[exception]bool

	history     []visit
	visits      []*visited
	carts       []string // all of them, including the customers'
	cart, token string   // the current guest cart, if any
	paying      string   // the checkout with a pending payment, if any

	keptOptions map[string][]string // by person, the checkouts that erasures named in Cart-Options-Kept
}

// visited is what a visit left behind.
type visited struct {
	visit
	cart     string
	texts    []string
	checkout string // its id, or empty
	offer    string // the checkout as it was opened
	erased   bool   // the person has been erased since
	taken    bool   // its checkout was erased with the other person, whose address it had
}

func (v *visited) hasEmail() bool { return strings.HasPrefix(v.enters, "email") }

func (b *browser) name(who string) string  { return fmt.Sprint(who, b.runs) }
func (b *browser) email(who string) string { return b.name(who) + "@shop.example" }

func (b *browser) step(v visit) {
	b.history = append(b.history, v)
	if v.then == "erased" {
		b.eraseKeptOptions(v.who)
		b.checkExport("ann")
		b.checkExport("bob")
		b.checkErasure(v.who)
		return
	}
	if b.cart == "" || b.state(b.cart) == nil {
		created := decode[struct{ ID, Token string }](b.do("POST", "/v1/carts", `{"currency":"EUR"}`))
		b.cart, b.token, b.paying = created.ID, created.Token, ""
		b.carts = append(b.carts, b.cart)
	}
	text := func(kind string) string { return fmt.Sprintf("%s-%s-%d.", b.name(v.who), kind, len(b.visits)) }
	now := &visited{visit: v, cart: b.cart, texts: []string{text("engraving"), text("message"), text("street")}}
	b.fill(b.cart, "EUR", text("engraving"), text("message"))
	email, street := `"email":"`+b.email(v.who)+`"`, `"shipping_address":{"country":"DE","line1":"`+text("street")+`"}`
	details := map[string]string{"email+street": email + "," + street, "street": `"email":null,` + street, "email": email}
	b.do("PATCH", "/v1/carts/"+b.cart, "{"+details[v.enters]+"}")
	b.visits = append(b.visits, now)
	b.finish(now)
}

func (b *browser) finish(v *visited) {
	switch v.then {
	case "leaves":
		return
	case "logs-in":
		body := `{"cart_id":"` + b.cart + `","token":"` + b.token + `"}`
		own := decode[client.Cart](b.do("POST", "/v1/me/cart/merge", body, "Cart-Customer", b.name(v.who)))
		b.cart, b.carts = "", append(b.carts, own.ID)
		return
	}
	if b.paying != "" && v.then != "opens" { // the earlier payment ends while this guest is shopping
		b.do("POST", "/v1/checkouts/"+b.paying+"/complete", "")
		b.paying = ""
	}
	v.checkout = b.open(b.cart)
	v.offer = b.checkout(v.checkout)
	switch v.then {
	case "pays":
		b.do("POST", "/v1/checkouts/"+v.checkout+"/payments", "")
		b.paying = v.checkout
	case "orders":
		b.do("POST", "/v1/checkouts/"+v.checkout+"/complete", "")
	}
}

func other(who string) string { return map[string]string{"ann": "bob", "bob": "ann"}[who] }

func (b *browser) visitsOf(who string) []*visited {
	return slices.DeleteFunc(slices.Clone(b.visits), func(v *visited) bool { return v.who != who })
}

func (b *browser) loggedIn(who, cart string) bool {
	return slices.ContainsFunc(b.visitsOf(who), func(v *visited) bool { return v.then == "logs-in" && (cart == "" || v.cart == cart) })
}

// checkedOut reports whether a person opened a checkout with a text.
func (b *browser) checkedOut(who, text string) bool {
	return slices.ContainsFunc(b.visitsOf(who), func(v *visited) bool { return strings.Contains(v.offer, text) })
}

// checkedOutWithEmail is like checkedOut, for checkouts with an email, up to the person's first order with the text. If that
// order has no email, it could as well be another guest's, whatever follows.
func (b *browser) checkedOutWithEmail(who, text string) bool {
	for _, v := range b.visitsOf(who) {
		isOrder := v.then == "pays" || v.then == "orders"
		if strings.Contains(v.offer, text) && (v.hasEmail() || isOrder) {
			return v.hasEmail()
		}
	}
	return false
}

// paths returns the routes that export and erase a person, up to their last query parameter.
func (b *browser) paths(who string) []string {
	paths := []string{"/v1/guests?email=" + b.email(who) + "&"}
	if b.loggedIn(who, "") {
		paths = append(paths, "/v1/customers/"+b.name(who)+"?")
	}
	return paths
}

func (b *browser) export(who string) (text string, all client.GuestExport) {
	for _, path := range b.paths(who) {
		w := b.do("GET", path, "")
		one := decode[client.GuestExport](w)
		text += w.Body.String()
		all.Carts, all.Checkouts = append(all.Carts, one.Carts...), append(all.Checkouts, one.Checkouts...)
		all.UncertainCheckoutIDs = append(all.UncertainCheckoutIDs, one.UncertainCheckoutIDs...)
		all.SameAddressCheckoutIDs = append(all.SameAddressCheckoutIDs, one.SameAddressCheckoutIDs...)
	}
	return text, all
}

// excuse is an exception, and whether it applies.
type excuse struct {
	exception
	applies bool
}

// fail reports a failed check, unless one of the excuses applies.
func (b *browser) fail(check, detail string, excuses ...excuse) {
	for _, e := range excuses {
		if e.applies {
			b.needed[e.exception] = true
			return
		}
	}
	b.t.Errorf("%v: %s: %s", b.history, check, detail)
}

func (b *browser) checkExport(who string) {
	shown, export := b.export(who)
	for _, v := range b.visitsOf(other(who)) {
		for _, text := range v.texts {
			if strings.Contains(shown, text) {
				b.fail("revealed", who+"'s export has "+text, excuse{login, b.loggedIn(who, v.cart)},
					excuse{submitted, b.checkedOut(who, text)}, excuse{leftBehind, !b.checkedOut(v.who, text)})
			}
		}
	}
	has := func(v *visited) bool {
		return slices.ContainsFunc(export.Checkouts, func(c client.Checkout) bool { return c.ID == v.checkout })
	}
	for _, v := range b.visits {
		if v.checkout == "" || v.erased || has(v) {
			continue
		}
		sawLogin := b.loggedIn("ann", v.cart) || b.loggedIn("bob", v.cart)
		if v.who == who && v.hasEmail() {
			b.fail("missing", who+"'s export lacks a checkout", excuse{login, b.loggedIn(other(who), v.cart)}, excuse{sameAddress, v.taken})
		}
		foundOnCart := slices.ContainsFunc(b.visits, func(own *visited) bool { return own.cart == v.cart && has(own) })
		list := export.UncertainCheckoutIDs
		if b.goesWith(who, v) {
			list = export.SameAddressCheckoutIDs
		}
		if !v.hasEmail() && foundOnCart && !slices.Contains(list, v.checkout) && !b.isErased(v) {
			b.fail("unlisted", who+"'s export does not list a checkout without an email", excuse{login, sawLogin})
		}
	}
}

// isErased reports whether the checkout of a visit without an email has lost its address.
func (b *browser) isErased(v *visited) bool { return v.then == "opens" && b.streetOf(v) == "" }

var streetField = regexp.MustCompile(`"line1":"[^"]+"`)

// streetOf returns the street that a visit's checkout has now, if any.
func (b *browser) streetOf(v *visited) string { return streetField.FindString(b.checkout(v.checkout)) }

// goesWith reports whether the exception sameAddress gives the checkout of v to a person.
func (b *browser) goesWith(who string, v *visited) bool {
	if v.then != "opens" || b.streetOf(v) == "" {
		return false
	}
	hasEmailOf := func(who string, at *visited) bool {
		return at.cart == v.cart && strings.Contains(b.checkout(at.checkout), b.email(who))
	}
	if v.hasEmail() {
		hasOrder := slices.ContainsFunc(b.visits, func(order *visited) bool { return order.then != "opens" && hasEmailOf(v.who, order) })
		usesCart := strings.Contains(b.stored([]string{v.cart}), b.email(v.who))
		if v.who == who || hasOrder || usesCart { // its owner is certain
			return false
		}
	}
	return slices.ContainsFunc(b.visits, func(own *visited) bool { return hasEmailOf(who, own) && b.streetOf(own) == b.streetOf(v) })
}

// eraseKeptOptions erases the options that a person's earlier erasures kept, from the checkouts that have been completed since.
func (b *browser) eraseKeptOptions(who string) {
	for _, id := range b.keptOptions[who] {
		if isCompleted(b.checkout(id)) {
			b.do("POST", "/v1/checkouts/"+id+"/erase?erase_options=true", "")
		}
	}
}

func isCompleted(checkout string) bool { return strings.Contains(checkout, `"state":"completed"`) }

func (b *browser) checkErasure(who string) {
	others := b.visitsOf(other(who))
	before := make(map[string]string)
	for _, v := range others {
		before[v.checkout] = b.checkout(v.checkout)
	}
	goWithHer := slices.DeleteFunc(slices.Clone(b.visits), func(v *visited) bool { return !b.goesWith(who, v) })
	cartsBefore := b.stored(b.carts)
	for _, path := range b.paths(who) {
		if kept := b.do("DELETE", path+"erase_options=true", "").Header().Get("Cart-Options-Kept"); kept != "" {
			b.keptOptions[who] = append(b.keptOptions[who], strings.Split(kept, ", ")...)
		}
	}
	b.settle(b.carts)
	cartsAfter := b.stored(b.carts)

	for _, v := range others {
		if v.checkout != "" && b.checkout(v.checkout) != before[v.checkout] {
			b.fail("destroyed", "erasing "+who+" changed the other's checkout",
				excuse{login, b.loggedIn(who, v.cart)}, excuse{sameAddress, slices.Contains(goWithHer, v)})
		}
	}
	for _, v := range goWithHer {
		if b.streetOf(v) == "" {
			v.taken = v.who != who
		} else {
			b.fail("remains", "an unpaid checkout has "+who+"'s address", excuse{login, b.loggedIn(other(who), v.cart)})
		}
	}
	if last := b.visits[len(b.visits)-1]; last.who != who && !last.erased {
		for _, text := range last.texts {
			if strings.Contains(cartsBefore, text) && !strings.Contains(cartsAfter, text) {
				b.fail("destroyed", "erasing "+who+" removed "+text+" from the other's cart")
			}
		}
	}
	if _, export := b.export(who); len(export.Carts)+len(export.Checkouts) > 0 {
		b.fail("remains", who+" is still exported")
	}
	for _, v := range b.visitsOf(who) {
		b.checkGone(v, cartsAfter)
		v.erased = v.erased || v.hasEmail()
	}
}

// checkGone checks that the texts of an erased person's visit are in no cart and no checkout.
func (b *browser) checkGone(v *visited, carts string) {
	takenByLogin := excuse{login, b.loggedIn(other(v.who), v.cart)}
	for _, holder := range b.visits {
		if holder.checkout == "" {
			continue
		}
		now := b.checkout(holder.checkout)
		for _, text := range v.texts {
			if strings.Contains(now, text) {
				isBeingPaid := strings.Contains(text, "engraving") && holder.then == "pays" && !isCompleted(now)
				wasNamed := slices.Contains(b.keptOptions[v.who], holder.checkout)
				wasNamedToOther := holder.taken && slices.Contains(b.keptOptions[other(v.who)], holder.checkout)
				b.fail("remains", "a checkout has "+text, excuse{submitted, holder.who != v.who}, excuse{anonymous, !holder.hasEmail()},
					excuse{paidOptions, isBeingPaid && (wasNamed || wasNamedToOther)}, takenByLogin)
			}
		}
	}
	for _, text := range v.texts {
		if strings.Contains(carts, text) {
			onlyWithoutEmail := b.checkedOut(v.who, text) && !b.checkedOutWithEmail(v.who, text)
			wasLeft := v.checkout == "" && v != b.visits[len(b.visits)-1]
			passedOn := b.checkedOut(other(v.who), text) || !b.checkedOut(v.who, text)
			b.fail("remains", "a cart has "+text, excuse{anonymous, !v.hasEmail() || onlyWithoutEmail},
				excuse{leftBehind, wasLeft && passedOn}, takenByLogin)
		}
	}
}

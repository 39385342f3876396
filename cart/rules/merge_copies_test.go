package rules

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"cartd/crdt"
	"cartd/internal/testutil"
)

func TestLoginAfterALink(t *testing.T) {
	open := func(d devices) { d.phone.open(d.laptop) }
	buy := func(d devices) { d.phone.buyAll() }
	back := func(d devices) { d.laptop.open(d.phone) }
	stepDown := func(d devices) { d.laptop.keyed(DrawKey(), decrement("MUG", 1)) } // with a key, the last step removes no entries
	onLaptop := func(c Command) func(devices) { return func(d devices) { d.laptop.do(c) } }
	onPhone := func(c Command) func(devices) { return func(d devices) { d.phone.do(c) } }
	type steps = []func(devices)

	for name, test := range map[string]struct {
		steps        steps
		phone, login int64
	}{
		"opened twice":              {steps{open, open}, 2, 2},
		"removed":                   {steps{open, onPhone(remove("MUG")), open}, 0, 0},
		"bought":                    {steps{open, buy, open}, 0, 0},
		"the copy is set":           {steps{open, onPhone(setN("MUG", 1)), open}, 1, 1},
		"the copy is lowered":       {steps{open, onPhone(decrement("MUG", 1)), open}, 1, 1},
		"a later add":               {steps{open, onLaptop(addN("MUG", 1))}, 2, 3},
		"a later add, opened":       {steps{open, onLaptop(addN("MUG", 1)), open}, 3, 3},
		"bought, a later add":       {steps{open, buy, onLaptop(addN("MUG", 1)), open}, 1, 1},
		"a later set":               {steps{open, onLaptop(setN("MUG", 3))}, 2, 3},
		"a later set, opened":       {steps{open, onLaptop(setN("MUG", 3)), open}, 3, 3},
		"a lower set":               {steps{open, onLaptop(setN("MUG", 1)), open}, 2, 1},
		"a later decrement":         {steps{open, buy, onPhone(addN("MUG", 1)), onLaptop(decrement("MUG", 1))}, 1, 1},
		"the original is removed":   {steps{open, onLaptop(remove("MUG"))}, 2, 2},
		"the original is new":       {steps{open, buy, onLaptop(remove("MUG")), onLaptop(addN("MUG", 2)), open}, 2, 2},
		"the phone had fewer":       {steps{onPhone(addN("MUG", 1)), open}, 2, 3},
		"the phone had more":        {steps{onPhone(addN("MUG", 3)), open}, 3, 5},
		"had more, removed, opened": {steps{onPhone(addN("MUG", 3)), open, onPhone(remove("MUG")), open}, 0, 2},
		"links in both directions":  {steps{open, back, open}, 2, 2},
		"both directions, an add":   {steps{open, onPhone(addN("MUG", 1)), back, open}, 3, 3},
		"two copies":                {steps{open, func(d devices) { d.tablet.open(d.laptop) }}, 2, 2},
		"a copy of a copy":          {steps{open, func(d devices) { d.tablet.open(d.phone) }}, 2, 2},

		"doubt: bought, and a second copy": {steps{open, buy, func(d devices) { d.tablet.open(d.laptop) }}, 0, 2},
		"doubt: bought, then a set":        {steps{open, buy, onLaptop(setN("MUG", 3)), open}, 1, 3},
		"doubt: both are set":              {steps{open, onPhone(setN("MUG", 3)), onLaptop(setN("MUG", 3))}, 3, 6},
		"a decrement and an add":           {steps{open, onLaptop(decrement("MUG", 1)), onLaptop(addN("MUG", 1))}, 2, 2},
		"doubt: stepped to 0, and new":     {steps{open, buy, stepDown, stepDown, onLaptop(addN("MUG", 2))}, 0, 2},
		"doubt: the original is sold":      {steps{open, func(d devices) { d.laptop.buyAll() }}, 2, 2},
	} {
		for _, order := range []string{"lpt", "ltp", "plt", "ptl", "tlp", "tpl"} {
			t.Run(name+"/"+order, func(t *testing.T) {
				d := newDevices(t)
				for _, step := range test.steps {
					step(d)
				}
				d.phone.wantMugs(test.phone)

				for _, initial := range order + order {
					guest := map[rune]*client{'l': d.laptop, 'p': d.phone, 't': d.tablet}[initial]
					guest.do(Touch{}) // so that the second round joins again
					d.customer.merge(guest)
				}
				d.customer.wantMugs(test.login)
			})
		}
	}
}

func TestRemovingTheCopyOfAGiftKeepsTheGift(t *testing.T) {
	for _, isRemoved := range []bool{false, true} {
		d := newDevices(t)
		d.laptop.backEnd(Add{Line: bySKU("GIFT"), Quantity: 1, UnitPrice: &Money{Currency: "EUR"}})
		d.customer.shop.Catalogue = selling(t, map[string]int64{"MUG": 1, "GIFT": 900})
		d.customer.open(d.laptop)
		if isRemoved {
			d.customer.do(remove("GIFT"))
		}
		d.customer.merge(d.laptop)
		d.customer.want("MUG=2 GIFT=1")
	}
}

func TestLateWriteLeavesACorrectedQuantity(t *testing.T) {
	d := newDevices(t)
	other := d.customer.atAnotherNode()
	d.customer.open(d.laptop)
	other.merge(d.laptop)
	d.customer.state = crdt.Join(d.customer.state, other.state)
	d.customer.do(decrement("MUG", 2))
	d.customer.wantMugs(2)

	d.laptop.do(addN("POT", 1))
	d.customer.merge(d.laptop)
	d.customer.wantMugs(2)
}

// TestLoginCancelsOnlyCopiedUnits plays random histories of three guests and a customer, each at two nodes.
func TestLoginCancelsOnlyCopiedUnits(t *testing.T) {
	for seed := range uint64(testutil.InDefaultTier(1000, 20_000)) {
		h := newLinkHistory(t, seed)
		for range 4 + h.random.IntN(16) {
			h.step()
		}
		h.finish()
	}
}

// linkHistory is one history of [TestLoginCancelsOnlyCopiedUnits]. It counts units without looking at receipts.
type linkHistory struct {
	t      *testing.T
	random *rand.Rand
	story  []string
	carts  [4][2]*client // the last is the customer's
	kinds  []string      // of the steps that may occur

	owed       int64     // the units that shoppers have added, less all that they have seen and then removed, replaced or bought
	cancelable crdt.Dots // the copies, and the entries that a link has shown
}

func newLinkHistory(t *testing.T, seed uint64) *linkHistory {
	h := &linkHistory{t: t, random: rand.New(rand.NewPCG(seed, 0)), story: []string{fmt.Sprint("seed ", seed)}, owed: 2}
	guest, customer, _ := beforeLogin(t)
	for i := range h.carts {
		c := clientOf(t, guest.shop, customer.state)
		c.id, c.replica = ID{byte(i + 1)}, crdt.ReplicaID(h.random.Uint64())
		if i < 3 {
			made, _ := c.editor().Create(t.Context(), "EUR", Token{}, nil)
			c.state = made.State
		}
		c.do(Touch{})
		if i == 0 {
			c.do(addN("MUG", 2))
		}

		other := *c
		other.replica = crdt.ReplicaID(h.random.Uint64())
		h.carts[i] = [2]*client{c, &other}
	}

	// The fewer kinds of steps take units away, the tighter is the bound.
	h.kinds = []string{"open", "open", "open", "add", "sync", "login", "login"}
	for _, kind := range []string{"set", "remove", "decrement", "buy"} {
		if h.random.IntN(3) == 0 {
			h.kinds = append(h.kinds, kind)
		}
	}
	return h
}

func (h *linkHistory) step() {
	kind := h.kinds[h.random.IntN(len(h.kinds))]
	i, node := h.random.IntN(4), h.random.IntN(2)
	guestIndex, guestNode := h.random.IntN(3), h.random.IntN(2)
	c, guest, n := h.carts[i][node], h.carts[guestIndex][guestNode], int64(1+h.random.IntN(3))
	h.story = append(h.story, fmt.Sprintf("%s: cart %d at node %d, guest %d at node %d, n=%d", kind, i, node, guestIndex, guestNode, n))

	if kind == "set" { // otherwise it could replace a concurrent set that nobody has counted
		h.sync(i)
	}
	shown := quantityOf(c.state, "MUG")
	switch kind {
	case "open":
		if _, hasJoined := LoginTime(c.state, guest.id); i != guestIndex && !hasJoined {
			h.open(c, guest)
		}
	case "add":
		c.do(addN("MUG", n))
		h.owed += n
	case "set":
		c.do(setN("MUG", max(shown+n-2, 1)))
		h.owed += quantityOf(c.state, "MUG") - shown
	case "remove":
		c.do(remove("MUG"))
		h.owed -= shown
	case "decrement":
		c.do(decrement("MUG", 1))
		h.owed -= min(shown, 1)
	case "buy":
		if shown > 0 {
			c.buyAll()
			h.owed -= shown
		}
	case "sync":
		h.sync(i)
	case "login":
		h.logIn(h.carts[3][node], guest)
	}
}

func mugEntries(s *State) crdt.Counter {
	if l := s.Line("MUG"); l != nil {
		return l.Counter
	}
	return nil
}

func (h *linkHistory) open(c, linked *client) {
	before := c.state
	c.open(linked)
	if got, limit := quantityOf(c.state, "MUG"), max(quantityOf(before, "MUG"), quantityOf(linked.state, "MUG")); got > limit {
		h.fail("the link has raised the line to %d, above %d", got, limit)
	}

	for _, e := range mugEntries(c.state) {
		if before.VV.Has(e.Dot) {
			continue
		}
		h.cancelable = h.cancelable.With(e.Dot)
		for _, original := range mugEntries(linked.state) {
			h.cancelable = h.cancelable.With(original.Dot)
		}
	}
}

func (h *linkHistory) sync(i int) {
	a, b := h.carts[i][0], h.carts[i][1]
	a.state = crdt.Join(a.state, b.state)
	b.state = a.state
}

// logIn merges a guest cart, and compares the result with that of a login without receipts.
func (h *linkHistory) logIn(customer, guest *client) {
	withoutReceipts := func(c *client) *client {
		other, s := *c, *c.state
		s.Registers = without(s.Registers, func(r crdt.Register) bool { return r.Name == registerReceipts })
		other.state = &s
		return &other
	}
	plain := withoutReceipts(customer)
	plain.merge(withoutReceipts(guest))
	customer.merge(guest)

	var uncopied int64 // later adds may go only together with decrements that outweigh them
	for _, e := range mugEntries(plain.state) {
		if !mugEntries(customer.state).Has(e.Dot) && (e.N < 0 || !h.cancelable.Has(e.Dot)) && plain.state.Counts(e.Dot) {
			uncopied += e.N
		}
	}
	if uncopied > 0 {
		h.fail("the login has canceled %d units that no link has copied", uncopied)
	}
}

// finish lets both nodes merge all guests, each in an order of its own, and checks that no units are lost.
func (h *linkHistory) finish() {
	for node, customer := range h.carts[3] {
		for _, i := range h.random.Perm(3) {
			h.story = append(h.story, fmt.Sprintf("node %d logs in guest %d", node, i))
			h.logIn(customer, h.carts[i][node])
		}
	}

	h.sync(3)
	if got := quantityOf(h.carts[3][0].state, "MUG"); got < h.owed {
		h.fail("got %d mugs, want at least %d", got, h.owed)
	}
}

func (h *linkHistory) fail(format string, args ...any) {
	h.t.Fatalf("%s\n%s", strings.Join(h.story, "\n"), fmt.Sprintf(format, args...))
}

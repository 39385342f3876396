package rules

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"cartd/crdt"
)

// beforeLogin returns an empty guest cart and an empty customer cart. Their clock advances by a millisecond on each
// read.
func beforeLogin(t *testing.T) (guest, customer *client, now *clock) {
	now = newClock()
	s := shop{Now: func() time.Time { now.advance(time.Millisecond); return now.now }}
	guest, customer = create(t, s), clientOf(t, s, Blank("ann", "EUR", now.now))
	customer.id = ID{2}
	return guest, customer, now
}

func (c *client) merge(guest *client) []MergedLine {
	c.t.Helper()
	before := c.state
	made, err := c.editor().Merge(before, guest.id, guest.state)
	if err != nil {
		c.t.Fatal(err)
	}
	c.state = made.State
	return ReportMerge(before, c.state)
}

func TestMergeReport(t *testing.T) {
	guest, customer, _ := beforeLogin(t)
	customer.do(setN("A", 20), addN("B", 1))
	guest.do(setN("A", 10), addN("C", 2), addN("D", 1), remove("D"), PutCode{"X"}, Update{Note: new(new("ring"))})
	if got, want := customer.merge(guest), []MergedLine{{lineIDOf("A"), "A", 20, 10, 30}, {lineIDOf("C"), "C", 0, 2, 2}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	merged := customer.state
	if note, _ := merged.Registers.Get(registerNote); note != "ring" || !merged.Members.Has("X") || (Token{}).Opens(merged) || merged.Line("D") != nil {
		t.Errorf("unexpected customer cart: %+v", merged)
	}
	guest.state = applyDelta(guest.state, guest.editor().MarkMerged(guest.state, customer.id))
	customer.merge(guest)
	if customer.state != merged {
		t.Error("a merge without new events changed the cart")
	}
}

func TestMergeOfDetails(t *testing.T) {
	at := func(price int64) Add { return Add{bySKU("A"), 1, Details{UnitPrice: &Money{price, "EUR"}}} }
	titled := at(7)
	titled.Title = new("old")
	for name, test := range map[string]struct {
		shop func(first, second *client)
		want string // price, title, and whether the price is a back-end price
	}{
		"in both carts, the later wins":          {func(a, b *client) { a.do(titled); b.do(at(5)) }, "5 old false"},
		"removed later in one cart":              {func(a, b *client) { a.do(at(5)); b.do(titled, remove("A")) }, "5  false"},
		"removed earlier in one cart":            {func(a, b *client) { a.do(titled, remove("A")); b.do(addN("A", 1)) }, "0  false"},
		"back-end price keeps its flag":          {func(a, b *client) { a.backEnd(at(1)); b.do(titled, remove("A")) }, "1  true"},
		"back-end line was removed":              {func(a, b *client) { a.do(at(5)); b.backEnd(at(1), remove("A")) }, "5  false"},
		"a discount does not spread":             {func(a, b *client) { a.do(at(5)); b.backEnd(at(1)) }, "5  false"},
		"a surcharge does not spread":            {func(a, b *client) { a.backEnd(at(9)); b.do(at(5)) }, "5  false"},
		"a gift makes nothing free":              {func(a, b *client) { a.backEnd(at(0)); b.do(addN("A", 99)) }, "0  false"},
		"a later surcharge does not spread":      {func(a, b *client) { a.do(at(5)); b.backEnd(at(9)) }, "5  false"},
		"unpriced units get no price":            {func(a, b *client) { a.backEnd(at(1)); b.do(addN("A", 499)) }, "0  false"},
		"of two back-end prices, the later wins": {func(a, b *client) { a.backEnd(at(9)); b.backEnd(at(8)) }, "8  true"},
	} {
		for _, guestFirst := range []bool{true, false} {
			guest, customer, _ := beforeLogin(t)
			if guestFirst {
				test.shop(guest, customer)
			} else {
				test.shop(customer, guest)
			}
			customer.merge(guest)
			r := customer.state.Line("A").Registers
			price, _ := priceOf(r)
			title, _ := r.Get(registerTitle)
			if got := fmt.Sprintf("%d %s %v", price, title, pricedByBackEnd(r)); got != test.want {
				t.Errorf("%s, the guest first: %v: got %q, want %q", name, guestFirst, got, test.want)
			}
		}
	}
}

func TestLateGuestUnitsEndABackEndPrice(t *testing.T) {
	guest, customer, _ := beforeLogin(t)
	guest.do(addAt("A", 1, 5))
	customer.merge(guest)
	customer.backEnd(addAt("A", 1, 1))
	guest.do(addN("A", 499))
	customer.state = applyDelta(customer.state, customer.editor().Rejoin(customer.state, guest.id, guest.state))
	customer.want("A=501")
	customer.wantPrice("A", 5)
}

func TestLateBackEndPriceCoversUnitsThatItSaw(t *testing.T) {
	guest, customer, _ := beforeLogin(t)
	guest.do(addAt("A", 2, 5))
	customer.merge(guest)
	guest.backEnd(addAt("A", 1, 1))
	customer.state = applyDelta(customer.state, customer.editor().Rejoin(customer.state, guest.id, guest.state))
	customer.want("A=3")
	customer.wantPrice("A", 1)
}

func TestMergeTakesTheCurrentCatalogPrice(t *testing.T) {
	for name, test := range map[string]struct {
		shop func(first, second *client, setPrice func(int64))
		want int64
	}{
		"an add at an unchanged price after a sale": {func(a, b *client, setPrice func(int64)) {
			a.do(addN("A", 1))
			setPrice(700)
			b.do(addN("A", 1))
			setPrice(1400)
			a.do(addN("A", 20))
		}, 1400},
		"both prices are outdated": {func(a, b *client, setPrice func(int64)) {
			a.do(addN("A", 1))
			setPrice(700)
			b.do(addN("A", 1))
			setPrice(1500)
		}, 1500},
		"a back end's price is above an ended sale's": {func(a, b *client, setPrice func(int64)) {
			setPrice(700)
			a.do(addN("A", 499))
			setPrice(1400)
			b.backEnd(addAt("A", 1, 800))
		}, 1400},
	} {
		for _, guestFirst := range []bool{true, false} {
			t.Run(fmt.Sprintf("%s, guest first %v", name, guestFirst), func(t *testing.T) {
				guest, customer, _ := beforeLogin(t)
				setPrice := func(amount int64) {
					guest.shop.Catalogue = selling(t, map[string]int64{"A": amount})
					customer.shop.Catalogue = guest.shop.Catalogue
				}
				setPrice(1400)
				if guestFirst {
					test.shop(guest, customer, setPrice)
				} else {
					test.shop(customer, guest, setPrice)
				}
				customer.merge(guest)
				customer.wantPrice("A", test.want)
				if pricedByBackEnd(customer.state.Line("A").Registers) {
					t.Error("the price is still marked as a back end's")
				}
			})
		}
	}
}

func TestMergeIgnoresDeletionOfUnseenNote(t *testing.T) {
	write, empty := Update{Note: new(new("ring"))}, Update{Note: new(*string)}
	for name, test := range map[string]struct {
		shop func(guest, customer *client)
		kept bool
	}{
		"guest submits an empty form":    {func(guest, customer *client) { customer.do(write); guest.do(empty) }, true},
		"customer submits an empty form": {func(guest, customer *client) { guest.do(write); customer.do(empty) }, true},
		"guest deletes after the login":  {func(guest, customer *client) { guest.do(write); customer.merge(guest); guest.do(empty) }, false},
		"customer deletes after the login": {func(guest, customer *client) {
			guest.do(write)
			customer.merge(guest)
			customer.do(empty)
			guest.do(Touch{})
		}, false},
	} {
		guest, customer, _ := beforeLogin(t)
		test.shop(guest, customer)
		customer.merge(guest)
		if _, kept := customer.state.Registers.Get(registerNote); kept != test.kept {
			t.Errorf("%s: got note kept = %v, want the opposite", name, kept)
		}
	}
}

func TestCustomerCartHasLargerLineBudget(t *testing.T) {
	_, customer, _ := beforeLogin(t)
	customer.do(Touch{})
	full := *customer.state
	for i := range lifetimeLinesFactor * minLineBudget {
		full.Lines = append(full.Lines, &crdt.Line{Key: fmt.Sprintf("%05d", i)})
	}
	customer.state = crdt.Join(new(State), &full)
	customer.do(addN("A", 1))
	customer.want("A=1")
}

func TestKeysAcrossTheLogin(t *testing.T) {
	guest, customer, now := beforeLogin(t)
	queue := Request{Key: "queue", Steps: []Step{{addN("B", 1), "1"}, {addN("B", 2), "2"}}}
	guest.keyed("known", addN("A", 1))
	guest.request(Request{Steps: queue.Steps[:1]})
	customer.merge(guest)
	guest.keyed("late", addN("C", 1))

	wantReplayed(t, customer.keyed("known", addN("A", 1)), true)
	customer.request(queue)
	wantReplayed(t, customer.request(queue), true)
	wantReplayed(t, customer.keyed("late", addN("C", 1)), false)
	_, err := customer.try(Request{Key: "known", Steps: stepsOf([]Command{addN("A", 2)})})
	wantReason(t, err, OperationReused)
	customer.merge(guest)
	customer.want("A=1 B=3 C=1")

	now.advance(RetryWindow + time.Hour)
	customer.do(Touch{}) // drops the expired records
	customer.want("A=1 B=3 C=1")
}

// This is a documented limitation. An operation id is a hash of cart and key, so a merge cannot detect that two
// operations had the same key.
func TestARetryBeforeTheMergeCountsAgain(t *testing.T) {
	guest, customer, _ := beforeLogin(t)
	guest.keyed("k", addN("A", 1))
	customer.keyed("k", addN("A", 1))
	customer.merge(guest)
	customer.want("A=2")
}

func TestMergeBeyondTheLimits(t *testing.T) {
	guest, customer, now := beforeLogin(t)
	customer.shop.Limits = Limits{Lines: 1, Quantity: 5}
	customer.do(addN("A", 5))
	guest.do(addN("A", 5), addN("B", 1))
	customer.merge(guest)
	customer.want("A=10 B=1")

	_, err := customer.editor().Merge(customer.state, guest.id, author{t, 9, now.now}.addOnes(guest.state, mergeOvershoot*maxCartEntries))
	wantReason(t, err, TooLarge)
}

func TestContextStaysShortOverManyLogins(t *testing.T) {
	_, customer, _ := beforeLogin(t)
	for i := range 200 {
		guest := create(t, customer.shop, setN("A", 1))
		guest.id = ID{3, byte(i)}
		customer.merge(guest)
	}
	customer.want("A=200")
	var v View
	v.Read(customer.id, customer.state, DefaultLimits)
	if n := len(v.AppendContext(nil, DefaultContextSize)); n == 0 || n > DefaultContextSize {
		t.Errorf("got a context of %d bytes, want 1 to DefaultContextSize", n)
	}
}

func TestDormantCart(t *testing.T) {
	_, customer, now := beforeLogin(t)
	customer.do(addN("A", 1), PutCode{"X"}, Update{Email: new(new("ann@example.com"))})
	old := customer.state
	now.advance(CustomerTimeToLive - time.Second)
	if customer.editor().Now.Show(old) != old {
		t.Error("the cart is shown empty before it expires")
	}
	now.advance(3 * TimeToPurge)
	shown := customer.editor().Now.Show(old)
	swept := applyDelta(old, author{t, 9, now.now}.editor().Sweep(old))
	for _, s := range []*State{shown, swept} {
		if _, email := s.Registers.Get(registerEmail); email || linesOf(s) != "" || len(s.Members) > 0 || Version(s) == Version(old) || s.Lifetime.Expires != old.Lifetime.Expires {
			t.Errorf("got expired cart %+v, want it empty with a new version and the same expiry", s)
		}
	}
	purged := func(s *State, in time.Duration) bool { return Moment{Time: now.now.Add(in)}.Purged(s) }
	if purged(old, time.Hour) || purged(swept, 23*time.Hour) || !purged(swept, 25*time.Hour) {
		t.Error("the cart is not purged exactly one day after the sweep")
	}
	customer.request(Request{IfMatch: []uint64{Version(shown)}, Steps: stepsOf([]Command{addN("B", 1)})})
	customer.state = crdt.Join(crdt.Join(customer.state, old), swept)
	customer.want("B=1")
	customer.do(Clear{})
	if purged(customer.state, 2*CustomerTimeToLive) {
		t.Error("an old sweep allowed a purge after the next expiry")
	}
}

// A customer cart is created on a node that does not know its id, and is then joined with an earlier cart of that id,
// from an old backup or from a region in which it still exists.
func TestTwoCartsOfOneID(t *testing.T) {
	for pause, want := range map[time.Duration]string{CustomerTimeToLive + TimeToPurge: "C=1 D=1", CustomerTimeToLive - time.Hour: "A=1 B=1 C=1 D=1"} {
		guest, old, now := beforeLogin(t)
		guest.do(addN("A", 1))
		old.merge(guest)
		now.advance(TimeToLive)
		old.do(addN("B", 1))
		now.advance(pause)
		next := clientOf(t, old.shop, Blank("ann", "EUR", now.now))
		guest = create(t, old.shop, addN("C", 1))
		guest.id = ID{3}
		next.merge(guest)
		next.do(addN("D", 1))
		next.state = crdt.Join(next.state, old.state)
		if got := linesOf(next.editor().Now.Show(next.state)); got != want {
			t.Errorf("after %v: got %q, want %q", pause, got, want)
		}
		next.do(Touch{})
		next.want(want)
	}
}

// A backup may have a change to a cart without the cart's creation, if the change reached that region first.
func TestPartOfAnEarlierCartLapses(t *testing.T) {
	_, old, now := beforeLogin(t)
	old.do(addN("A", 1))
	other := old.editor()
	other.Replica += 1000
	made, err := other.Apply(t.Context(), old.state, Request{Steps: []Step{{Command: addN("B", 1)}}})
	if err != nil {
		t.Fatal(err)
	}
	part := applyDelta(new(State), made.Delta)

	now.advance(CustomerTimeToLive + TimeToPurge)
	next := clientOf(t, old.shop, Blank("ann", "EUR", now.now))
	next.do(addN("C", 1))
	next.state = crdt.Join(next.state, part)
	if got := linesOf(next.editor().Now.Show(next.state)); got != "C=1" {
		t.Errorf("got %q, want only the line of the new cart", got)
	}
}

func TestCustomerCartID(t *testing.T) {
	var key CustomerKey
	// printf 'cart\0ann\0EUR\0%s' 0 | openssl mac -digest sha256 -macopt hexkey:00 HMAC
	if got := fmt.Sprintf("%x", [16]byte(key.CartID("ann", "EUR", 0))); got != "2036f4753f9cdb3cca52a831a19dc83c" {
		t.Errorf("the derived cart id changed: got %s", got)
	}
}

// An add to the guest cart and its retry on the customer cart are sold as one unit, even in regions that are
// partitioned from each other.
func TestARetryAcrossTheLoginIsSoldOnce(t *testing.T) {
	guest, customer, _ := beforeLogin(t)
	customer.merge(guest)
	guest.keyed("k", addN("A", 1))
	customer.keyed("before", addN("B", 1))
	customer.keyed("k", addN("A", 1))
	customer.keyed("after", addN("C", 1))
	sold := claimOf(guest.state)
	if !slices.Contains(claimOf(customer.state).Keys, sold.Keys[0]) {
		t.Fatal("the add and its retry share no sale key, so both can be sold")
	}
	customer.state = applyDelta(customer.state, customer.editor().ClearSale(customer.state, sold))
	customer.want("B=1 C=1")
}

package rules

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/cespare/xxhash/v2"

	"cartd/crdt"
)

func addAt(sku string, n, price int64) Add {
	return Add{Line: bySKU(sku), Quantity: n, Details: Details{UnitPrice: &Money{price, "EUR"}}}
}

func readOffer(s *State, seen *Context, trusted bool) (Offer, Claim, error) {
	return new(View).ReadOffer(ID{}, s, seen, trusted, DefaultLimits)
}

// offered returns the claim of the offer under context seen, which must have the given number of units.
func (c *client) offered(seen *Context, units int64) Claim {
	c.t.Helper()
	offer, claim, err := readOffer(c.state, seen, false)
	if err != nil || offer.TotalQuantity != units {
		c.t.Fatalf("got offer %+v, %v; want %d units", offer, err, units)
	}
	return claim
}

// sell clears a sale from the cart after a round trip through the codec, and checks that clearing again does nothing.
func (c *client) sell(claim Claim) {
	c.t.Helper()
	d, err := crdt.DecodeDelta(crdt.AppendDelta(nil, c.editor().ClearSale(c.state, claim)))
	if err != nil {
		c.t.Fatal(err)
	}
	c.state = applyDelta(c.state, d)
	if c.editor().ClearSale(c.state, claim) != nil {
		c.t.Error("clearing twice created a second event")
	}
}

func TestOfferAndLaterCommands(t *testing.T) {
	for name, x := range map[string]struct {
		later    Command
		conflict bool   // the command causes a conflict if it precedes the opening
		left     string // lines left after the sale if the command follows the opening
	}{
		"another line":  {addN("C", 1), false, "C=1"},
		"more":          {addAt("A", 2, 100), false, "A=2"},
		"fewer":         {decrement("A", 1), false, ""},
		"a code":        {PutCode{"LATE"}, false, ""},
		"another price": {addAt("A", 2, 90), true, "A=2"},
		"a first price": {addAt("B", 1, 0), true, "B=1"},
		"a set":         {setN("A", 3), true, "A=3"},
		"a removal":     {remove("B"), true, ""},
	} {
		t.Run(name, func(t *testing.T) {
			c := create(t, shop{}, addAt("A", 3, 100), addN("B", 1), PutCode{"SEEN"})
			seen := c.contextOf(c.state)
			claim := c.offered(seen, 4)
			c.do(x.later)
			if offer, _, err := readOffer(c.state, seen, false); x.conflict {
				wantReason(t, err, CheckoutConflict)
			} else if offer.Subtotal != 300 || offer.TotalQuantity != 4 || fmt.Sprint(offer.Codes) != "[SEEN]" {
				t.Errorf("got offer %+v, %v; want the cart as it was seen", offer, err)
			}
			c.sell(claim)
			c.want(x.left)
			if c.state.Members.Has("SEEN") || c.state.Members.Has("LATE") != (name == "a code") {
				t.Errorf("unexpected codes after the sale: %v", c.state.Members)
			}
			had := quantityOf(c.state, "A")
			if got := quantityOf(c.do(addN("A", 1)).State, "A"); got != had+1 {
				t.Errorf("adding 1 to %d gave %d", had, got)
			}
		})
	}
}

func TestOfferOfNothing(t *testing.T) {
	c := create(t, shop{}, PutCode{"X"})
	empty, full := c.contextOf(c.state), c.contextOf(c.do(addN("A", 1)).State)
	_, _, err := readOffer(c.state, empty, false)
	wantReason(t, err, Invalid)
	_, _, err = readOffer(c.do(Clear{}).State, full, false)
	wantReason(t, err, CheckoutConflict)
}

func TestOfferOfACodeEnteredAgain(t *testing.T) {
	c := create(t, shop{}, addN("A", 1))
	shown := map[*Context]string{c.contextOf(c.state): "[]"}
	for _, c.replica = range []crdt.ReplicaID{3, 3, 3, 2, 1, 2, 4} {
		shown[c.contextOf(c.do(PutCode{"X"}).State)] = "[X]"
	}
	for seen, codes := range shown {
		if offer, _, err := readOffer(c.state, seen, false); err != nil || fmt.Sprint(offer.Codes) != codes {
			t.Errorf("the offer under %v has %v, want %s: %v", seen.vv, offer.Codes, codes, err)
		}
	}
}

func TestOfferAfterLinesChangedPlaces(t *testing.T) {
	for name, x := range map[string]struct {
		lines, moved, replicas int
		keyed                  bool
	}{
		"added at one node":           {300, 200, 1, false},
		"added under keys":            {50, 50, 50, true},
		"unordered, few lines":        {7, 7, 7, false},
		"unordered, two moved":        {50, 2, 50, false},
		"unordered, one of 400 moved": {400, 1, 400, false},
	} {
		t.Run(name, func(t *testing.T) {
			c, _, _ := beforeLogin(t)
			elsewhere := clientOf(t, c.shop, c.state)
			for i := range x.moved {
				elsewhere.do(addN(fmt.Sprint(x.lines-1-i), 5))
			}
			for i := range x.lines {
				c.replica = crdt.ReplicaID(1 + i%x.replicas)
				if sku := fmt.Sprint(i); x.keyed {
					c.keyed(sku, addN(sku, 1))
				} else {
					c.do(addN(sku, 1))
				}
			}
			seen := c.contextOf(c.state)
			c.state = crdt.Join(c.state, elsewhere.state)
			c.offered(seen, int64(x.lines))
			_, _, err := readOffer(c.do(addAt("0", 1, 9)).State, seen, false)
			wantReason(t, err, CheckoutConflict)
		})
	}
}

func TestOfferUnderTheChecksumOfEarlierReleases(t *testing.T) {
	c := create(t, shop{}, addAt("B", 1, 7), addN("A", 2))
	a, b, seen := lineIDOf("A"), lineIDOf("B"), ContextOf(c.state.VV)
	seen.shown = xxhash.Sum64(slices.Concat(b[:], []byte{0: 1, 8: 7, 15: 0}, a[:], []byte{0: 2, 7: 0}, slices.Repeat([]byte{0xff}, 8)))
	c.offered(seen, 3)
}

func TestOfferUnderCheckpoints(t *testing.T) {
	c := create(t, shop{})
	grow := func(sku string) {
		for range 100 {
			c.replica = newReplicaID()
			c.do(addN(sku, 1))
		}
	}
	grow("A")
	text := c.header(c.state)
	seen, err := ParseContext(c.id, text)
	if err != nil || !hasFormat(text, byCheckpoint) {
		t.Fatalf("%q: %v", text, err)
	}
	grow("B")
	c.sell(c.offered(seen, 100))
	c.want("B=100")
}

func TestOfferCannotExceedUnitsAtBackEndPrice(t *testing.T) {
	c := create(t, shop{})
	c.backEnd(addAt("A", 10, 1))
	seen := c.contextOf(c.state)
	c.backEnd(decrement("A", 9))
	_, _, err := readOffer(c.state, seen, false)
	wantReason(t, err, CheckoutConflict)
	if _, _, err := readOffer(c.state, seen, true); err != nil {
		t.Errorf("got error %v for a back end, want nil", err)
	}
}

func TestSaleOfARetry(t *testing.T) {
	clock := newClock()
	here := create(t, shop{Now: clock.Now})
	there := clientOf(t, here.shop, here.state)
	here.keyed("k", addN("A", 1))
	there.keyed("k", addN("A", 1))
	both := clientOf(t, here.shop, crdt.Join(here.state, there.state))
	claim := here.offered(here.contextOf(here.state), 1)
	for _, saw := range []*client{here, there, both} { // the sale keys are the same whichever alias counts
		if keys := both.offered(both.contextOf(saw.state), 1).Keys; !slices.Equal(keys, claim.Keys) {
			t.Errorf("got keys %x, want %x", keys, claim.Keys)
		}
	}
	here.sell(claim)
	both.state = crdt.Join(both.state, here.state)
	if keys := both.offered(both.contextOf(both.do(addN("A", 2)).State), 2).Keys; slices.Contains(keys, claim.Keys[0]) {
		t.Error("an alias that does not count is for sale")
	}

	clock.advance(RetryWindow + time.Hour)
	here.state = crdt.Join(here.do(Touch{}).State, there.state)
	here.want("A=1") // the operation record has expired, but the sale key still matches
	here.sell(claim)
	here.want("")
}

func TestSaleTakesOnlyTheOfferedNote(t *testing.T) {
	clock := newClock()
	c := create(t, shop{Now: clock.Now}, addN("A", 1))
	seen := c.contextOf(c.state)
	c.do(Update{Note: new(new("offered")), Email: new(new("ada@example.com"))})
	claim := c.offered(seen, 1)
	clock.advance(time.Second)
	elsewhere := clientOf(t, c.shop, c.state)
	elsewhere.do(Update{Note: new(new("later"))})
	clock.advance(time.Second)
	c.sell(claim)
	elsewhere.sell(claim)
	for s, want := range map[*State]string{c.state: "", elsewhere.state: "later", crdt.Join(c.state, elsewhere.state): "later"} {
		note, _ := s.Registers.Get(registerNote)
		if _, email := s.Registers.Get(registerEmail); note != want || !email {
			t.Errorf("the note is %q, want %q; e-mail: %v", note, want, email)
		}
	}
}

package rules

import (
	"fmt"
	"testing"
	"time"

	"cartd/crdt"
)

var engraved = Details{UnitPrice: &Money{900, "EUR"}, Title: new("old"), ImageURL: new("https://x.test/a"), Metadata: entry("for", "Ida")}

func TestReaddedLineLosesOldDetails(t *testing.T) {
	sold := catalogOf(t, map[string][]Details{"A": {priced(900, "EUR", "old")}})
	for _, catalogue := range []*Catalogue{nil, sold} {
		s := shop{Catalogue: func() *Catalogue { return catalogue }}
		for _, again := range []Command{addN("A", 1), setN("A", 1), Add{bySKU("A"), 1, Details{Title: new("new"), Metadata: entry("k", "v")}}} {
			want := detailsOf(t, create(t, s, again).read())
			for _, removal := range []Command{remove("A"), setN("A", 0), Set{bySKU("A"), 0, engraved}, decrement("A", 2), Clear{}} {
				c := create(t, s)
				c.backEnd(Add{bySKU("A"), 2, engraved})
				c.keyed("k", removal)
				if got := detailsOf(t, c.do(again).State); got != want {
					t.Errorf("%T, %+v: got %s, want %s", removal, again, got, want)
				}
			}
		}
	}
}

func TestRemovalWithConcurrentWrites(t *testing.T) {
	began := newClock().Now()
	first, other, late := author{t, 1, began}, author{t, 2, began.Add(time.Second)}, author{t, 3, began.Add(time.Minute)}
	s := first.apply(first.create(Token{}), Add{bySKU("A"), 1, engraved})
	removed := first.apply(s, remove("A"))

	// This would fail if a removal deleted the line's registers.
	if got, want := detailsOf(t, crdt.Join(removed, other.apply(s, addN("A", 1)))), detailsOf(t, s); got != want {
		t.Errorf("concurrently added unit: got %s, want %s", got, want)
	}
	// This would fail if the add dated its deletions with its own timestamp.
	described := other.apply(s, Describe{bySKU("A"), Details{Metadata: entry("for", "Bo")}})
	const want = `price 0 false, title "" false, image "" false, for="Bo"`
	if got := detailsOf(t, crdt.Join(late.apply(removed, addN("A", 1)), described)); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// changes returns all commands that change the quantity of line A from 5 to n, except for adding the product again.
func changes(n int64) []Command {
	inPath := LineRef{ID: lineIDOf("A"), Required: true}
	all := []Command{setN("A", n), Set{Line: byID("A"), Quantity: n}, Set{Line: inPath, Quantity: n}}
	switch {
	case n > 5:
		return append(all, Add{Line: inPath, Quantity: n - 5})
	case n < 5:
		return append(all, decrement("A", 5-n))
	}
	return all
}

func TestQuantityChangesAtTheOldPrice(t *testing.T) {
	was := catalogOf(t, map[string][]Details{"A": {priced(100, "EUR", "a")}})
	dearer := catalogOf(t, map[string][]Details{"A": {{UnitPrice: &Money{120, "EUR"}}}})
	for name, tc := range map[string]struct {
		before, now *Catalogue
		price       int64  // the price that the back end sets
		again       string // expected cart after a shopper adds one; empty if that is rejected
	}{
		"more expensive":           {was, dearer, 100, "A=6 120 ;"},
		"withdrawn":                {was, new(Catalogue), 100, ""},
		"a gift":                   {was, was, 0, ""},
		"a surcharge":              {was, was, 150, ""},
		"a gift without a catalog": {nil, nil, 0, ""},
	} {
		t.Run(name, func(t *testing.T) {
			try := func(change Command, want string) {
				t.Helper()
				sold := tc.before
				c := create(t, shop{Catalogue: func() *Catalogue { return sold }})
				c.backEnd(Add{bySKU("A"), 5, priced(tc.price, "EUR", "a")})
				sold = tc.now
				if want == "" {
					c.wantRejected(Invalid, change)
					c.backEnd(change)
				} else if got := offers(c.do(change).State); got != want {
					t.Errorf("%+v: got %s, want %s", change, got, want)
				}
			}
			for _, n := range []int64{2, 5, 500} {
				want := fmt.Sprintf("A=%d %d a;", n, tc.price)
				if n > 5 && tc.again == "" {
					want = ""
				}
				for _, change := range changes(n) {
					try(change, want)
				}
			}
			try(addN("A", 1), tc.again)
		})
	}
}

func TestNoSecondGift(t *testing.T) {
	sold := catalogOf(t, map[string][]Details{"A": {priced(100, "EUR", "a")}})
	c := create(t, shop{Catalogue: func() *Catalogue { return sold }})
	unaware := c.contextOf(c.read())
	c.backEnd(Add{bySKU("A"), 1, priced(0, "EUR", "gift")})
	_, err := c.try(Request{Context: unaware, Steps: stepsOf([]Command{setN("A", 1)})})
	wantReason(t, err, Invalid)
	if got := offers(c.do(remove("A"), setN("A", 500), addN("A", 1)).State); got != "A=501 100 a;" {
		t.Error(got)
	}
}

// Of two concurrent sets, the later one counts. Removing only that one would make the earlier set count again.
func TestRemovalUncoversNoGifts(t *testing.T) {
	for _, removal := range []Command{remove("A"), setN("A", 0), decrement("A", 1), Clear{}} {
		now := newClock()
		c := create(t, shop{Now: now.Now})
		elsewhere := author{t, 2, now.Now()}.apply(c.read(), setN("A", 500), addN("B", 1))
		now.advance(time.Second)
		c.backEnd(Set{bySKU("A"), 1, priced(0, "EUR", "gift")})
		seen := c.contextOf(c.read())
		c.state = crdt.Join(c.state, elsewhere)
		c.want("A=1 B=1")
		c.request(Request{Context: seen, Steps: stepsOf([]Command{removal})})
		c.want("B=1")
	}
}

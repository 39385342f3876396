package rules

import (
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"cartd/crdt"
	"cartd/internal/testutil/property"
)

// For any two states of a cart, applying the changed lines to the first view gives the second, and all other fields
// match a full view. The two replicas share keys and have different clocks, so that entries stop counting and lines
// move.
func TestTallyAgreesWithView(t *testing.T) {
	limits := Limits{Lines: 3, Quantity: 4} // low enough to cause warnings, as does the second author's huge price
	property.Check(t, func(rt *rapid.T) {
		now := newClock().now
		authors := []author{{t, 1, now.Add(time.Hour)}, {t, 2, now.Add(time.Minute)}}
		first := author{t, 3, now}.create(Token{})
		if rapid.Bool().Draw(rt, "a customer's") {
			event := crdt.Event{Replica: 3, At: first.Lifetime.Updated + 1}
			d := event.Touch(first)
			event.Write(d, registerCustomer, "ada", false)
			first = applyDelta(first, d)
		}
		for i := range rapid.SampledFrom([]int{0, 2, MaxOperations + 9}).Draw(rt, "lines") {
			first = author{t, 3, now}.apply(first, addN(fmt.Sprint(i), 1))
		}
		latest, states := []*State{first, first}, []*State{first}
		var tally Tally
		for range 20 {
			who, sku := rapid.IntRange(0, 1).Draw(rt, "who"), rapid.SampledFrom([]string{"1", "50", "5A", "B"}).Draw(rt, "sku")
			priced := Add{Line: bySKU(sku), Quantity: 1, Details: Details{UnitPrice: &Money{7 << (59 * who), "EUR"}}}
			commands := []Command{addN(sku, 2), nil, priced, setN(sku, 5), decrement(sku, 1), remove(sku), Clear{}, PutCode{sku}}
			if i := rapid.IntRange(0, len(commands)-1).Draw(rt, "command"); commands[i] == nil {
				latest[who] = crdt.Join(latest[who], latest[1-who])
			} else {
				q := Request{Key: rapid.SampledFrom([]string{fmt.Sprint(sku, i), ""}).Draw(rt, "key"), Steps: stepsOf(commands[i : i+1])}
				if made, err := authors[who].editor().Apply(t.Context(), latest[who], q); err == nil { // an error means that the key was reused
					latest[who] = made.State
				}
			}
			states = append(states, latest[who])
			checkChange(rt, &tally, states[rapid.IntRange(0, len(states)-1).Draw(rt, "before")], latest[who], limits)
		}
	})
}

func checkChange(t *rapid.T, tally *Tally, before, after *State, limits Limits) {
	var was, want, got View
	was.Read(ID{}, before, limits)
	want.Read(ID{}, after, limits)
	seen, _ := ParseContext(ID{}, string(was.AppendContext(nil, maxContext)))
	if !tally.Shows(seen, before) || tally.Shows(seen, after) != slices.Equal(before.VV, after.VV) {
		t.Fatalf("Shows is wrong for the context of %v at its own state or at %v", before.VV, after.VV)
	}
	tally.ReadChange(&got, ID{}, before, after, limits)
	lines := slices.DeleteFunc(was.Lines, func(l LineView) bool {
		return slices.Contains(got.Removed, l.ID) || slices.ContainsFunc(got.Lines, func(c LineView) bool { return c.ID == l.ID })
	})
	for _, l := range got.Lines {
		lines = slices.Insert(lines, l.Position, l)
	}
	if !slices.EqualFunc(lines, want.Lines, func(a, b LineView) bool { return a.terms() == b.terms() }) || got.shown() != want.shown() {
		t.Fatalf("wrong partial view from %s to %s: %+v", linesOf(before), linesOf(after), got)
	}
	got.Lines, got.Removed, got.Partial, got.checksum = want.Lines, nil, false, 0
	if !reflect.DeepEqual(got, want) {
		t.Fatalf("got %+v, want %+v", got, want)
	}
}

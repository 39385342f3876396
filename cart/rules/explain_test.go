package rules

import (
	"slices"
	"testing"
	"time"

	"cartd/crdt"
)

func TestExplain(t *testing.T) {
	now, guest := newClock().now, ID{7}
	here, there := author{t, 1, now.Add(time.Second)}, author{t, 2, now.Add(time.Minute)}
	empty := author{t, 3, now}.create(Token{})
	keyed := func(a author) *State {
		return a.must(a.editor().Apply(t.Context(), empty, Request{Steps: []Step{{Command: addN("A", 2), Key: "once"}}}))
	}
	three := here.apply(empty, addN("A", 3))
	customer := here.apply(Blank("ada", "EUR", now), setN("A", 2))
	for _, test := range []struct {
		state    *State
		sentence string
		entries  []ExplainedEntry
	}{
		{
			here.apply(empty, addN("B", 1), remove("B"), setN("A", 5), addN("A", 1), decrement("A", 2)),
			"The quantity is 4: it was set to 5, 1 was added and 2 were subtracted.",
			[]ExplainedEntry{{Quantity: 1}, {Quantity: -2}, {Set: true, Quantity: 5, At: here.now}},
		},
		{
			crdt.Join(keyed(here), keyed(there)),
			"The quantity is 2: 2 were added; 1 retry does not count.",
			[]ExplainedEntry{{Quantity: 2, At: here.now}, {Quantity: 2, At: there.now, WhyNot: whyRetry}},
		},
		{
			crdt.Join(here.apply(keyed(here), remove("A")), keyed(there)),
			"The quantity is 0: 1 retry does not count.",
			[]ExplainedEntry{{Quantity: 2, At: there.now, WhyNot: whyUndone}},
		},
		{
			crdt.Join(here.apply(empty, setN("A", 7)), there.apply(empty, setN("A", 1))),
			"The quantity is 1: it was set to 1; 1 set was superseded by a later one.",
			[]ExplainedEntry{{Set: true, Quantity: 7, At: here.now, WhyNot: whySuperseded}, {Set: true, Quantity: 1, At: there.now}},
		},
		{
			crdt.Join(here.apply(three, decrement("A", 2)), there.apply(three, decrement("A", 2))),
			"The quantity is 0: 3 were added and 4 were subtracted.",
			[]ExplainedEntry{{Quantity: 3}, {Quantity: -2}, {Quantity: -2}},
		},
		{
			here.must(here.editor().Merge(customer, guest, there.apply(empty, setN("A", 3)))),
			"The quantity is 5: it was set to 2; in guest cart " + guest.String() + ", it was set to 3.",
			[]ExplainedEntry{{Set: true, Quantity: 2, At: here.now}, {Set: true, Quantity: 3, At: there.now, From: guest}},
		},
	} {
		lines := Explain(test.state)
		if len(lines) != 1 || lines[0].SKU != "A" || lines[0].Sentence != test.sentence || !slices.Equal(lines[0].Entries, test.entries) {
			t.Errorf("got %+v\nwant %q with %+v", lines, test.sentence, test.entries)
		}
	}
}

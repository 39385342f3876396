package rules

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"

	"cartd/crdt"
)

func TestCommandsOnLines(t *testing.T) {
	required := func(sku string) LineRef { return LineRef{SKU: sku, Required: true} }
	for _, tc := range []struct {
		name   string
		given  []Command
		do     Command
		want   string // expected lines afterward
		reason Reason // expected error, if the command is rejected
		silent bool   // the command creates no event
	}{
		{name: "add to an absent line", do: addN("A", 2), want: "A=2"},
		{name: "add to a present line", given: []Command{addN("A", 2)}, do: addN("A", 3), want: "A=5"},
		{name: "add to a removed line", given: []Command{addN("A", 2), remove("A")}, do: addN("A", 3), want: "A=3"},
		{name: "add by id", given: []Command{addN("A", 2)}, do: Add{Line: byID("A"), Quantity: 1}, want: "A=3"},
		{name: "add by the id of a removed line", given: []Command{addN("A", 2), remove("A")}, do: Add{Line: byID("A"), Quantity: 1}, want: "A=1"},
		{name: "add by unknown id", do: Add{Line: byID("A"), Quantity: 1}, reason: LineNotFound},
		{name: "add to no line", do: Add{Quantity: 1}, reason: LineNotFound},

		{name: "set an absent line", do: setN("A", 2), want: "A=2"},
		{name: "set a present line", given: []Command{addN("A", 2), addN("A", 5)}, do: setN("A", 3), want: "A=3"},
		{name: "set a set line", given: []Command{setN("A", 7)}, do: setN("A", 3), want: "A=3"},
		{name: "set to 0", given: []Command{addN("A", 2), addN("B", 1)}, do: setN("A", 0), want: "B=1"},
		{name: "set an absent line to 0", given: []Command{addN("B", 1)}, do: setN("A", 0), want: "B=1", silent: true},
		{name: "set by id", given: []Command{addN("A", 2)}, do: Set{Line: byID("A"), Quantity: 9}, want: "A=9"},
		{name: "set by unknown id", do: Set{Line: byID("A"), Quantity: 9}, reason: LineNotFound},
		{name: "set to 0 by unknown id", do: Set{Line: byID("A")}, want: "", silent: true},

		{name: "decrement some", given: []Command{addN("A", 5)}, do: decrement("A", 2), want: "A=3"},
		{name: "decrement all", given: []Command{addN("A", 5)}, do: decrement("A", 5), want: ""},
		{name: "decrement more than the quantity", given: []Command{addN("A", 5)}, do: decrement("A", 6), want: ""},
		{name: "decrement several adds and a set", given: []Command{setN("A", 2), addN("A", 2), addN("A", 2)}, do: decrement("A", 5), want: "A=1"},
		{name: "decrement an absent line", do: decrement("A", 1), want: "", silent: true},
		{name: "decrement by id", given: []Command{addN("A", 5)}, do: Decrement{Line: byID("A"), Quantity: 1}, want: "A=4"},
		{name: "decrement by unknown id", do: Decrement{Line: byID("A"), Quantity: 1}, want: "", silent: true},

		{name: "remove", given: []Command{addN("A", 5), addN("B", 1), setN("A", 3)}, do: remove("A"), want: "B=1"},
		{name: "remove an absent line", given: []Command{addN("B", 1)}, do: remove("A"), want: "B=1", silent: true},
		{name: "remove by id", given: []Command{addN("A", 5)}, do: Remove{byID("A")}, want: ""},
		{name: "remove by unknown id", do: Remove{byID("A")}, want: "", silent: true},

		{name: "clear", given: []Command{addN("A", 5), setN("B", 1)}, do: Clear{}, want: ""},
		{name: "clear an empty cart", do: Clear{}, want: "", silent: true},

		{name: "set a missing required line", do: Set{Line: required("A"), Quantity: 2}, reason: LineNotFound},
		{name: "decrement a missing required line", do: Decrement{Line: required("A"), Quantity: 2}, reason: LineNotFound},
		{name: "remove a missing required line", given: []Command{addN("A", 1), remove("A")}, do: Remove{required("A")}, reason: LineNotFound},
		{name: "describe a missing required line", do: Describe{Line: required("A")}, reason: LineNotFound},
		{name: "remove a present required line", given: []Command{addN("A", 1)}, do: Remove{required("A")}, want: ""},
		{name: "describe nothing", given: []Command{addN("A", 1)}, do: Describe{Line: bySKU("A")}, want: "A=1", silent: true},
		{name: "describe by unknown id", do: Describe{Line: byID("A")}, reason: LineNotFound},
	} {
		t.Run(tc.name, func(t *testing.T) {
			c := create(t, shop{}, tc.given...)
			before := c.read()
			if tc.reason != "" {
				c.wantRejected(tc.reason, tc.do)
				if after := c.read(); after != before {
					t.Fatalf("a rejected command changed the cart to %q", linesOf(after))
				}
				return
			}
			r := c.do(tc.do)
			if got := linesOf(r.State); got != tc.want {
				t.Fatalf("got cart %q, want %q", got, tc.want)
			}
			c.want(tc.want)
			if silent := Version(before) == Version(r.State); silent != tc.silent {
				t.Fatalf("version unchanged: got %v, want %v", silent, tc.silent)
			}
		})
	}
}

func TestResultsOfSteps(t *testing.T) {
	c := create(t, shop{}, addN("A", 2))
	r := c.do(addN("A", 1), setN("B", 4), decrement("B", 1), remove("A"), Clear{}, remove("C"), Remove{byID("D")}, PutCode{"X"})
	a, b := lineIDOf("A"), lineIDOf("B")
	want := []StepResult{{a, 3, false}, {b, 4, false}, {b, 3, false}, {a, 0, false}, {}, {lineIDOf("C"), 0, false}, {}, {}}
	if !slices.Equal(r.Steps, want) || r.Replayed {
		t.Fatalf("got step results %+v, want %+v", r.Steps, want)
	}
}

func TestOptionsAreIdentity(t *testing.T) {
	m, l := Pair{"size", "M"}, Pair{"size", "L"}
	red := Pair{"colour", "red"}
	options := []Pair{m, red}
	c := create(t, shop{},
		Add{Line: bySKU("T", options...), Quantity: 1},
		Add{Line: bySKU("T", red, m), Quantity: 2},
		Add{Line: bySKU("T", l), Quantity: 4},
		Add{Line: LineRef{SKU: "T", Options: []Pair{}}, Quantity: 8},
		addN("T", 16),
		Add{Line: bySKU("T", Pair{"engraving", ""}, Pair{"z", "1"}), Quantity: 32})
	c.want("T(colour:red)(size:M)=3 T(size:L)=4 T=24 T(engraving:)(z:1)=32")
	if options[0] != m {
		t.Error("the caller's options were sorted in place")
	}
	c.do(Remove{byID("T", red, m)})
	c.want("T(size:L)=4 T=24 T(engraving:)(z:1)=32")
}

// detailsOf formats the price, title, image and metadata of line A.
func detailsOf(t *testing.T, s *State) string {
	t.Helper()
	var v View
	v.Read(ID{}, s, DefaultLimits)
	for i := range v.Lines {
		l := &v.Lines[i]
		if l.SKU != "A" {
			continue
		}
		title, hasTitle := l.Title()
		image, hasImage := l.ImageURL()
		text := fmt.Sprintf("price %d %v, title %q %v, image %q %v", l.UnitPrice, l.HasPrice, title, hasTitle, image, hasImage)
		for name, value := range l.Metadata() {
			text += fmt.Sprintf(", %s=%q", name, value)
		}
		return text
	}
	return "absent"
}

func TestDetails(t *testing.T) {
	c := create(t, shop{}, addN("A", 1))
	want := func(details string) {
		t.Helper()
		if got := detailsOf(t, c.read()); got != details {
			t.Fatalf("the line has %s, want %s", got, details)
		}
	}
	patch := func(edits ...MetadataEdit) MetadataPatch { return MetadataPatch{Edits: edits} }
	want(`price 0 false, title "" false, image "" false`)

	c.do(Add{Line: bySKU("A"), Quantity: 1, Details: Details{UnitPrice: &Money{100, "EUR"}, Title: new("one"), ImageURL: new("https://x.test/1")}})
	want(`price 100 true, title "one" true, image "https://x.test/1" true`)
	c.do(addN("A", 1))
	want(`price 100 true, title "one" true, image "https://x.test/1" true`)
	c.do(Add{Line: byID("A"), Quantity: 1, Details: Details{UnitPrice: &Money{0, "EUR"}, Title: new("")}})
	want(`price 0 true, title "" true, image "https://x.test/1" true`)
	c.do(Set{Line: byID("A"), Quantity: 1, Details: Details{Title: new("three"), ImageURL: new("http://x.test/3")}})
	want(`price 0 true, title "three" true, image "http://x.test/3" true`)

	c.do(Describe{Line: byID("A"), Details: Details{Metadata: patch(MetadataEdit{"b", new("1")}, MetadataEdit{"a", new("")})}})
	want(`price 0 true, title "three" true, image "http://x.test/3" true, a="", b="1"`)
	c.do(Add{Line: byID("A"), Quantity: 1, Details: Details{Metadata: patch(MetadataEdit{"b", nil}, MetadataEdit{"c", new("2")})}})
	want(`price 0 true, title "three" true, image "http://x.test/3" true, a="", c="2"`)
	c.do(Describe{Line: byID("A"), Details: Details{Metadata: MetadataPatch{DropAll: true, Edits: []MetadataEdit{{"d", new("3")}}}}})
	want(`price 0 true, title "three" true, image "http://x.test/3" true, d="3"`)
}

func TestUpdateOfTheCart(t *testing.T) {
	c := create(t, shop{})
	want := func(wanted string) {
		t.Helper()
		var v View
		v.Read(c.id, c.read(), DefaultLimits)
		note, hasNote := v.Note()
		email, hasEmail := v.Email()
		got := fmt.Sprintf("%q %v %q %v %v", note, hasNote, email, hasEmail, maps.Collect(v.Metadata()))
		if got != wanted {
			t.Fatalf("the cart has %s, want %s", got, wanted)
		}
	}
	want(`"" false "" false map[]`)
	c.do(Update{Note: new(new("by\nFriday")), Email: new(new("a@b.test"))})
	want(`"by\nFriday" true "a@b.test" true map[]`)
	c.do(Update{Note: new((*string)(nil)), Metadata: MetadataPatch{Edits: []MetadataEdit{{"k", new("v")}, {"l", new("w")}}}})
	want(`"" false "a@b.test" true map[k:v l:w]`)
	c.do(Update{Note: new(new("")), Email: new((*string)(nil)), Metadata: MetadataPatch{Edits: []MetadataEdit{{"k", nil}}}})
	want(`"" true "" false map[l:w]`)
	c.do(Update{Metadata: MetadataPatch{DropAll: true}})
	want(`"" true "" false map[]`)
	before := c.read()
	c.do(Update{})
	if Version(c.read()) != Version(before) {
		t.Error("an empty update created an event")
	}
}

func TestDiscountCodes(t *testing.T) {
	c := create(t, shop{}, PutCode{"SPRING"}, PutCode{"AUTUMN"}, PutCode{"SPRING"})
	if got := codesOf(nil, c.read()); !slices.Equal(got, []string{"AUTUMN", "SPRING"}) {
		t.Fatalf("got codes %q, want AUTUMN and SPRING", got)
	}
	c.do(RemoveCode{"SPRING"})
	before := c.read()
	c.do(RemoveCode{"SPRING"})
	if after := c.read(); Version(after) != Version(before) || !slices.Equal(codesOf(nil, after), []string{"AUTUMN"}) {
		t.Fatalf("got codes %q, want AUTUMN and no new event", codesOf(nil, after))
	}
}

func TestPutCodeWinsOverConcurrentRemoval(t *testing.T) {
	a, b := author{t, 1, newClock().Now()}, author{t, 2, newClock().Now()}
	s := a.apply(a.create(Token{}), PutCode{"X"}, PutCode{"Y"})
	s = crdt.Join(a.apply(s, RemoveCode{"X"}, RemoveCode{"Y"}), b.apply(s, PutCode{"X"}))
	if got := codesOf(nil, s); !slices.Equal(got, []string{"X"}) {
		t.Fatalf("got codes %q, want only X", got)
	}
}

// A client repeatedly adds the same code without ever updating its context.
func TestCodesDoNotPileUpUnderAStaleContext(t *testing.T) {
	c := create(t, shop{})
	stale := c.contextOf(c.read())
	for range 10 {
		c.request(Request{Context: stale, Steps: stepsOf([]Command{PutCode{"X"}})})
	}
	if n := len(c.read().Members); n > 2 {
		t.Fatalf("got %d members for one code, want at most 2", n)
	}
}

func TestCodesDoNotPileUpOverReplicas(t *testing.T) {
	c := create(t, shop{})
	for range 2 * maxMembers {
		c.replica = newReplicaID()
		if n := len(c.do(PutCode{"X"}).State.Members); n > maxMembers {
			t.Fatalf("got %d members for one code, want at most maxMembers", n)
		}
	}
}

// The second entry of a code must depend on the first. Otherwise a replica could remove the second, and the first would
// then bring the code back.
func TestACodeEnteredAgainArrivesAfterTheFirst(t *testing.T) {
	c := create(t, shop{})
	behind := c.state
	again := clientOf(t, c.shop, c.do(PutCode{"X"}).State).do(PutCode{"X"})
	if _, err := behind.Apply(again.Delta); err == nil {
		t.Error("the second entry of the code was applied without the first")
	}
}

func TestBatchIsAtomic(t *testing.T) {
	c := create(t, shop{Limits: Limits{Lines: 3, Quantity: 10}}, addN("A", 1))
	before := c.read()
	_, err := c.try(Request{Key: "k", Steps: stepsOf([]Command{addN("A", 1), addN("B", 1), PutCode{"X"}, addN("A", 9)})})
	wantReason(t, err, QuantityExceeded)
	var step *StepError
	if !errors.As(err, &step) || step.Step != 3 {
		t.Errorf("got error %v, want one for step 3", err)
	}
	if c.read() != before {
		t.Fatal("a rejected batch changed the cart")
	}
	// A rejected batch does not record its key either.
	if r := c.keyed("k", addN("A", 1)); r.Replayed {
		t.Error("the key of a rejected batch was recorded")
	}
	c.want("A=2")
}

// Later steps of a batch observe the earlier ones, even if the client's context is stale.
func TestStepsObserveEarlierSteps(t *testing.T) {
	s := shop{}
	c := create(t, s)
	stale := c.contextOf(c.read())
	c.do(addN("A", 1)) // not in the stale context
	steps := func(commands ...Command) Request { return Request{Context: stale, Steps: stepsOf(commands)} }

	c.request(steps(addN("A", 5), decrement("A", 2), addN("B", 1), remove("B")))
	c.want("A=4")
	c.request(steps(setN("A", 7), addN("A", 1), setN("A", 2)))
	c.want("A=6") // the unseen units stay
	c.request(steps(addN("C", 3), Clear{}))
	c.want("A=6")
	c.request(steps(PutCode{"X"}, RemoveCode{"X"}))
	if codes := codesOf(nil, c.read()); len(codes) != 0 {
		t.Errorf("got codes %q, want none", codes)
	}
	// A step also observes an earlier step that is only replayed.
	first := Step{Command: addN("D", 5), Key: "first"}
	c.request(Request{Context: stale, Steps: []Step{first}})
	c.request(Request{Context: stale, Steps: []Step{first, {Command: remove("D"), Key: "second"}}})
	c.want("A=6")
}

// Concurrent decrements can take a line below zero. A later add must still count in full.
func TestAddToNegativeLine(t *testing.T) {
	now := newClock()
	a, b := author{t, 1, now.Now()}, author{t, 2, now.Now()}
	token := NewToken()
	s := a.apply(a.create(token), addN("A", 3))
	s = crdt.Join(a.apply(s, decrement("A", 2)), b.apply(s, decrement("A", 2)))
	c := clientOf(t, shop{Now: now.Now}, nil)
	c.state = s
	c.want("")
	c.do(addN("A", 2))
	c.want("A=2")
}

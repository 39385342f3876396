package rules

import (
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"cartd/crdt"
	"cartd/internal/testutil/property"
)

var (
	lineBreaks     = []string{"\n", "\r\n", "\r", "\t", "\v", "\f", "\u0085"}
	directionMarks = strings.Split("\u200e\u200f\u061c\u202a\u202b\u202c\u202d\u202e\u2066\u2067\u2068\u2069", "")
	pasted         = []string{" ", "\t", "\r\n", "\u00a0", "\u3000", "\u200b", "\ufeff", "\u200f", " \u2060 "}
)

func entry(name, value string) MetadataPatch {
	return MetadataPatch{Edits: []MetadataEdit{{name, &value}}}
}

func TestDisplayTextIsPreserved(t *testing.T) {
	for _, mark := range slices.Concat(lineBreaks, directionMarks) {
		text := mark + "a" + mark + "b" + mark
		add := Add{bySKU("A", Pair{"o", text}), 1, Details{Metadata: entry("m", text)}}
		if slices.Contains(directionMarks, mark) {
			add.Title = &text
		}
		v := viewOf(create(t, shop{}, add, Update{Note: new(&text), Metadata: entry("m", text)}).read())
		note, _ := v.Note()
		title, _ := v.Lines[0].Title()
		got := []string{note, maps.Collect(v.Metadata())["m"], maps.Collect(v.Lines[0].Metadata())["m"], maps.Collect(v.Lines[0].Options())["o"]}
		if !slices.Equal(got, slices.Repeat([]string{text}, 4)) || title != valueOf(add.Title) {
			t.Errorf("%q became %q and %q", text, got, title)
		}
	}
}

func TestIdentifiersRejectInvisibleCharacters(t *testing.T) {
	c := create(t, shop{})
	for _, mark := range slices.Concat(lineBreaks, directionMarks) {
		name := "a" + mark + "b"
		for _, command := range []Command{
			addN(name, 1),
			Add{Line: bySKU("A", Pair{name, ""}), Quantity: 1},
			PutCode{name},
			Update{Metadata: entry(name, "")},
			Update{Email: new(new(name + "@x.test"))},
		} {
			if e := c.rejection(Invalid, command); !strings.Contains(e.Detail, fmt.Sprintf("%U", []rune(mark)[0])) {
				t.Errorf("%+v: error %v does not name the character", command, e)
			}
		}
	}
}

func TestSurroundingWhitespaceIsTrimmed(t *testing.T) {
	for _, blank := range pasted {
		around := func(text string) string { return blank + text + blank }
		c := create(t, shop{}, addN("É", 1), addN(around("E\u0301"), 2), PutCode{"X"}, PutCode{around("X")},
			Update{Email: new(new(around("a@x.test")))})
		c.want("É=3")
		v := viewOf(c.read())
		if email, _ := v.Email(); email != "a@x.test" || !slices.Equal(v.Codes, []string{"X"}) {
			t.Errorf("padding %q: got email %q and codes %q, want them trimmed", blank, email, v.Codes)
		}
		v = viewOf(c.do(remove(around("É")), RemoveCode{around("X")}, Update{Email: new(&blank)}).State)
		if _, ok := v.Email(); ok || len(v.Codes)+len(v.Lines) > 0 {
			t.Errorf("padding %q: got %+v, want an empty cart", blank, v)
		}
		for _, nothing := range []Command{addN(blank, 1), setN(blank, 1), PutCode{blank}, PutCode{around("..")}} {
			c.wantRejected(Invalid, nothing)
		}
		// Every release derives operation ids from the untrimmed text.
		c.keyed("k", addN(around("A"), 1))
		_, err := c.try(Request{Key: "k", Steps: stepsOf([]Command{addN("A", 1)})})
		wantReason(t, err, OperationReused)
	}
}

func TestUntrimmedStoredNamesStayAddressable(t *testing.T) {
	for _, name := range []string{"A ", "\u00a0A", "\u200b", "E\u0301", ".."} {
		s := fresh(t)
		event := crdt.Event{Replica: 1, At: s.Lifetime.Updated + 1}
		s = applyDelta(s, event.Add(s, name, 3))
		c := clientOf(t, shop{}, applyDelta(s, event.Insert(s, name)))
		c.do(addN("A", 1), PutCode{"A"}, decrement(name, 1))
		c.want(name + "=2 A=1")
		r := c.do(remove(name), RemoveCode{name})
		c.want("A=1")
		if codes := viewOf(r.State).Codes; !slices.Equal(codes, []string{"A"}) || r.Steps[0].Line != lineIDOf(name) {
			t.Errorf("%q: codes %q, %+v", name, codes, r.Steps)
		}
	}
}

func TestAddresses(t *testing.T) {
	for _, one := range []string{"a@x", "o'neil+shop@x.test", "a..b.@x.test", "jörg@bücher.test", `"a@b"@x.test`, "a@[IPv6:::1]"} {
		if !isAddress(one) {
			t.Errorf("isAddress(%q) = false, want true", one)
		}
	}
	for _, other := range []string{
		"a", "@x", "a@", "a@@x", "a@x,b@y", "a@x;b@y", "a@x,", "a,b@x", "a@x b", "a@x\u00a0b", "a\u200b@x", "<a@x>", "mailto:a@x", `"a"@x,"b"@y`,
	} {
		if isAddress(other) {
			t.Errorf("isAddress(%q) = true, want false", other)
		}
	}
}

func TestLongestKeyCanBeDecoded(t *testing.T) {
	var options []Pair
	for i := range 7 {
		options = append(options, Pair{fmt.Sprint(i), strings.Repeat("x", MaxOptionValue)})
	}
	options = append(options, Pair{Name: "z"})
	options[7].Value = strings.Repeat("x", MaxLineKey-len(lineKey("A", options)))
	c := create(t, shop{}, Add{Line: bySKU("A ", options...), Quantity: 1})
	if _, err := crdt.DecodeState(crdt.AppendState(nil, c.read())); err != nil {
		t.Error(err)
	}
	if e := c.rejection(Invalid, Add{Line: bySKU("AB", options...), Quantity: 1}); e.Pointer != "/options" {
		t.Errorf("error %v: got pointer %q, want /options", e, e.Pointer)
	}
}

func TestAllFaultsAreReported(t *testing.T) {
	sold := catalogOf(t, map[string][]Details{"A": {priced(1, "EUR", "")}})
	c := create(t, shop{Catalogue: func() *Catalogue { return sold }})
	reported := func(commands ...Command) (places []string) {
		_, err := c.try(Request{Steps: stepsOf(commands)})
		for _, fault := range Faults(err) {
			places = append(places, fmt.Sprint(fault.Step, errorWithReason(t, fault, Invalid).Pointer))
		}
		return places
	}
	for want, commands := range map[string][]Command{
		"0/sku 0/quantity 0/image_url 2/note 2/email": {
			Add{bySKU(" "), 0, Details{ImageURL: new("")}}, addN("A", 1), Update{Note: new(new("\a")), Email: new(new("a"))},
		},
		"0/sku 3/sku": {addN("B", 1), addN("A", 9999), addN("A", 1), setN("C", 1)},
	} {
		if got := strings.Join(reported(commands...), " "); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	if got := reported(slices.Repeat([]Command{addN("A", 0)}, 30)...); len(got) != MaxFaults {
		t.Errorf("got %d faults, want MaxFaults", len(got))
	}
	c.want("")
}

func TestFastPathsMatchSlowPaths(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		text := rapid.StringMatching(`[ \x{a0}\x{200b}]{0,2}[a.:@-]{0,3}/?[a%?#:/ ü\[]{0,5}[ \x{feff}]{0,2}`).Draw(t, "text")
		u, err := url.Parse("https://" + text)
		if isImageURL("https://"+text) != (err == nil && u.Host != "") || Trim(text) != strings.TrimFunc(text, invisible) {
			t.Fatalf("%q", text)
		}
	})
}

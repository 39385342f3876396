package api

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"cartd/internal/testutil"
)

// Each case starts with 2 mugs and 1 tea. The agent does not read the cart again before its update.
var agentMerges = []struct {
	name          string
	person        func(person)
	request, want string
}{
	{"adds a teapot", func(p person) { p.operate("add", "teapot", 1) }, "mug=3 tea=1", "mug=3 tea=1 teapot=1"},
	{"removes the tea", func(p person) { p.operate("remove", "tea", 0) }, "mug=3 tea=1", "mug=3"},
	{"sets 5 teas", func(p person) { p.operate("set", "tea", 5) }, "mug=3 tea=1", "mug=3 tea=5"},
	{"adds a mug", func(p person) { p.operate("add", "mug", 1) }, "mug=5 tea=1", "mug=6 tea=1"},
	{"adds a mug that the agent removes", func(p person) { p.operate("add", "mug", 1) }, "tea=1", "mug=1 tea=1"},
	{"sets 7 mugs", func(p person) { p.operate("set", "mug", 7) }, "mug=5 tea=1", "mug=5 tea=1"},
	{"removes the mugs", func(p person) { p.operate("remove", "mug", 0) }, "mug=5 tea=1", "mug=5 tea=1"},
	{"removes one mug", func(p person) { p.operate("decrement", "mug", 1) }, "mug=2", "mug=1"},
	{"adds a spoon", func(p person) { p.operate("add", "spoon", 1) }, "mug=2 tea=1 spoon=2", "mug=2 spoon=3 tea=1"},
	{"adds a teapot to a cart that the agent empties", func(p person) { p.operate("add", "teapot", 1) }, "", "teapot=1"},
	{"buys everything", person.buy, "mug=2 tea=1 spoon=1", "spoon=1"},
}

func TestAgentUpdateMerges(t *testing.T) {
	m := openTeaShop(t)
	for _, c := range agentMerges {
		a := m.agent().create("mug=2 tea=1")
		p := m.claim(a)
		c.person(p)
		warned := strings.Contains(string(a.update(c.request).body), "changed_by_shopper")
		if got := a.last.counts().String(); got != c.want || p.counts().String() != c.want || warned != (c.want != c.request) {
			t.Errorf("the person %s: got %s (warning: %t), want %s", c.name, got, warned, c.want)
		}
		a.update(c.request).wantOmits("changed_by_shopper") // the agent has now seen the change, and overrides it
	}
}

func TestAgentUpdateBringsNoSoldUnitsBack(t *testing.T) {
	m := openTeaShop(t)
	for request, want := range map[string]string{"mug=1 tea=1": "", "mug=3 tea=1": "mug=1", "tea=4": "tea=3"} {
		a := m.agent().create("mug=2 tea=1")
		p := m.claim(a)
		p.buy()
		a.update(request).wantContains("changed_by_shopper")
		if got := p.counts().String(); got != want {
			t.Errorf("%s after the sale: got %q, want %q", request, got, want)
		}
		a.update(request).wantOmits("changed_by_shopper")
	}
}

func TestAgentUpdateMergesAcrossAPartition(t *testing.T) {
	east, west := openTeaRegions(t)
	for _, c := range agentMerges[:len(agentMerges)-1] {
		a := east.agent().create("mug=2 tea=1")
		p := east.claim(a)
		replicate(a.ref().Cart, east, west)
		p.at = west
		c.person(p)
		east.advance(time.Second) // the later of two sets wins
		west.advance(time.Second)
		a.update(c.request)
		replicate(a.ref().Cart, east, west)
		a.get()
		if got := a.last.counts().String(); got != c.want || p.counts().String() != c.want {
			t.Errorf("the person %s: the agent sees %s and the person %s, want %s", c.name, got, p.counts(), c.want)
		}
	}
}

func TestAgentLinesMatchByIDThenQuantityThenSKU(t *testing.T) {
	m := openTeaShop(t)
	a := m.agent().create("mug=1")
	p := m.claim(a)
	p.do("POST", lineItemsPath, `{"sku":"mug","quantity":4,"options":{"color":"red"}}`).want(http.StatusOK)
	quantities := func() (all []int) {
		for _, l := range p.do("GET", "", "").cart().LineItems {
			all = append(all, l.Quantity)
		}
		return all
	}
	a.get()
	byID := fmt.Sprintf(`{"line_items":[{"id":%q,"item":{"id":"mug"},"quantity":1},{"item":{"id":"mug"},"quantity":6}]}`, a.last.Lines[1].ID)
	for _, step := range []struct {
		body string
		want []int
	}{
		{linesBody("mug=4 mug=2"), []int{2, 4}},
		{byID, []int{6, 1}},
		{linesBody("mug=6 mug=1 mug=2 tea=1 tea=2.0"), []int{8, 1, 3}},
	} {
		m.raw("PUT", a.path(), step.body).want(http.StatusOK).wantOmits("messages")
		if got := quantities(); !slices.Equal(got, step.want) {
			t.Errorf("%s: got %v, want %v", step.body, got, step.want)
		}
	}
}

// agentModel predicts the result of an agent's updates from the quantities alone.
type agentModel struct {
	*rand.Rand
	a *shoppingAgent
	p person

	set, added counts // the person's sets since the agent's last response, and the sum of the adds and decrements after them
	bought     bool   // since the agent's last response
	request    counts // the last update
	key        string
}

var modelSKUs = []string{"mug", "tea", "teapot", "spoon"}

func TestAgentAndPersonInAnyOrder(t *testing.T) {
	m := openTeaShop(t)
	for _, seed := range testutil.Seeds(t, testutil.Size(6, 100)) {
		a := m.agent().create("mug=2 tea=1")
		w := &agentModel{Rand: rand.New(rand.NewPCG(seed, 0)), a: a, p: m.claim(a)}
		w.saw()
		for step := range 40 {
			var err error
			switch n := w.IntN(10); {
			case n < 4:
				err = w.update(fmt.Sprint("key-", step))
			case n == 4 && w.key != "":
				err = w.retry()
			case n == 5:
				a.get()
				w.saw()
			default:
				w.shop()
			}
			if err != nil {
				t.Fatalf("SEED=%d, step %d: %v", seed, step, err)
			}
		}
	}
}

func (w *agentModel) saw() { w.set, w.added, w.bought = counts{}, counts{}, false }

func (w *agentModel) shop() {
	sku, n := modelSKUs[w.IntN(len(modelSKUs))], 1+w.IntN(3)
	kind := []string{"add", "add", "set", "decrement", "remove", "buy"}[w.IntN(6)]
	before := w.p.counts()
	if kind == "buy" {
		if len(before) > 0 {
			w.p.buy()
			w.saw()
			w.bought = true
		}
		return
	}
	w.p.operate(kind, sku, n)
	switch {
	case kind == "add":
		w.added[sku] += n
	case kind == "decrement" && n < before[sku]:
		w.added[sku] -= n
	case kind == "set":
		w.set[sku], w.added[sku] = n, 0
	default:
		w.set[sku], w.added[sku] = 0, 0
	}
}

func (w *agentModel) update(key string) error {
	seen, before := w.a.last.counts(), w.p.counts()
	w.request, w.key = maps.Clone(seen), key
	for range w.IntN(3) {
		w.request[modelSKUs[w.IntN(len(modelSKUs))]] = w.IntN(5)
	}
	maps.DeleteFunc(w.request, func(_ string, n int) bool { return n == 0 })
	w.a.update(w.request.String(), "Idempotency-Key", key)
	after := w.p.counts()
	if !maps.Equal(after, w.a.last.counts()) {
		return fmt.Errorf("the agent sees %v, and the person %v", w.a.last.counts(), after)
	}
	for _, sku := range modelSKUs {
		unsold := w.request[sku]
		if w.bought {
			unsold = max(0, unsold-seen[sku])
		}
		want := max(0, cmp.Or(unsold, w.set[sku])+w.added[sku]) // without the person, that is the request
		if w.request[sku] == seen[sku] {
			want = before[sku] // the person's changes stay, and sold units stay away
		}
		if after[sku] != want {
			return fmt.Errorf("the agent saw %v, the cart had %v, and the request %v gave %v; want %d of %s", seen, before, w.request, after, want, sku)
		}
	}
	w.saw()
	return nil
}

func (w *agentModel) retry() error {
	before := w.p.counts()
	w.a.update(w.request.String(), "Idempotency-Key", w.key)
	w.saw()
	if after := w.p.counts(); !maps.Equal(after, before) || !maps.Equal(w.a.last.counts(), before) {
		return fmt.Errorf("a retry changed %v to %v, and returned %v", before, after, w.a.last.counts())
	}
	return nil
}

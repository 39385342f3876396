package backend

import (
	"fmt"
	"testing"

	"cartd/cart/rules"
)

func TestEviction(t *testing.T) {
	const budget = 20 * entryOverhead
	c := newCache([segments]int{budget, budget, budget})
	key := func(it rules.Item) []byte { return appendKey(nil, "EUR", it) }
	put := func(it rules.Item, forSale bool) {
		c.put(it, &entry{key: string(key(it)), listing: rules.Listing{ForSale: forSale}})
	}
	plain, popular, forgotten := item("MUG"), item("TEE", "size", "M"), item("TEE", "size", "XXS")
	for _, it := range []rules.Item{plain, popular, forgotten} {
		put(it, true)
	}
	for _, madeUp := range numbered("X", 1000) {
		put(madeUp, false)
	}
	if c.get(key(forgotten)) == nil || c.get(key(item("X0"))) != nil || c.get(key(item("X999"))) == nil {
		t.Error("made-up SKUs must evict only the oldest made-up SKUs")
	}
	for i := range 1000 {
		c.get(key(popular)).used.Store(true)
		put(item("TEE", "size", fmt.Sprint(i)), true)
	}
	if c.get(key(plain)) == nil || c.get(key(forgotten)) != nil {
		t.Error("made-up options must evict only unused items with options")
	}
	put(plain, false) // moves it to another segment
	listed := 0
	for i := range c.segments {
		listed += c.segments[i].queue.Len()
	}
	if entries, size := c.usage(); entries != listed || size > 2*budget || c.segments[plainItems].size != 0 {
		t.Errorf("got %d entries, %d in the segments, and %d bytes", entries, listed, size)
	}
}

func TestKeysAreUnambiguous(t *testing.T) {
	seen := make(map[string]bool)
	for _, it := range []rules.Item{item("Aab"), item("A", "a", "b"), item("A", "ab", ""), item("A\x01a\x01b"), item("A", "a", "b", "", "")} {
		key := string(appendKey(nil, "EUR", it))
		if seen[key] {
			t.Errorf("%v repeats the key %q", it, key)
		}
		seen[key] = true
	}
}

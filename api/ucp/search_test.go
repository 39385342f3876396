package ucp

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"cartd/cart/rules"
	"cartd/cart/rules/handoff"
	"cartd/crdt"
	"cartd/internal/testutil"
)

var titleWords = strings.Fields("Red Green Blue Stoneware Mug Teapot Linen Shirt Large Small Wool Socks Ünique")

// randomCatalog returns n products, and their titles by SKU.
func randomCatalog(tb testing.TB, n int) (*rules.Catalogue, map[string]string) {
	random := testutil.Rand(tb)
	c, titles := new(rules.Catalogue), make(map[string]string)
	for i := range n {
		title := []string{"Even", "Odd"}[i%2]
		for range 1 + random.IntN(6) {
			title += " " + titleWords[random.IntN(len(titleWords))]
		}
		sku := fmt.Sprintf("SKU-%07d", i)
		titles[sku] = title
		if err := c.Put(sku, rules.Details{UnitPrice: &rules.Money{Amount: 1, Currency: "EUR"}, Title: &title}); err != nil {
			tb.Fatal(err)
		}
	}
	return c, titles
}

func TestSearchEqualsAPlainScan(t *testing.T) {
	s := newSearcher()
	for _, size := range []int{0, 3000, 40} { // a reloaded catalog gets a new index
		c, titles := randomCatalog(t, size)
		for _, query := range []string{"", "mug", "RED  mug wool", "üNIQUE ware", "even odd", "sku-00000 blue", "0002999", "0000000", "nothing"} {
			var want, got []string
			for sku, title := range titles {
				isMissing := func(word string) bool { return !strings.Contains(strings.ToLower(title+" "+sku), word) }
				if !slices.ContainsFunc(strings.Fields(strings.ToLower(query)), isMissing) {
					want = append(want, sku)
				}
			}
			slices.Sort(want)
			for from := 0; from >= 0; {
				page, more, err := s.find(t.Context(), c, "EUR", query, from, 7)
				if err != nil {
					t.Fatal(err)
				}
				got, from = append(got, page...), more
			}
			if !slices.Equal(got, want) {
				t.Errorf("%q among %d products: got %d matches, want %d", query, size, len(got), len(want))
			}
		}
	}
}

func TestLargestViewFitsARegister(t *testing.T) {
	var v view
	for range MaxLines {
		v.lines = append(v.lines, seenLine{quantity: math.MaxInt64})
	}
	for i := range maxReplicas {
		v.vector = append(v.vector, crdt.Dot{Replica: crdt.ReplicaID(i), Seq: math.MaxUint64})
	}
	stateWith := func(text string) *rules.State {
		return &rules.State{Registers: crdt.Registers{{Name: handoff.ViewRegister, Value: text}}}
	}
	text := v.encode()
	if decoded, err := storedView(stateWith(text)); err != nil || decoded.encode() != text || len(text) > crdt.MaxString {
		t.Errorf("a view of %d bytes does not fit or decode: %v", len(text), err)
	}
}

func FuzzStoredView(f *testing.F) {
	f.Add(view{[]seenLine{{quantity: 2}}, crdt.VV{{Replica: 1, Seq: 3}}}.encode())
	f.Add("\x01\xff\xff\xff\xff\x0f")
	f.Fuzz(func(t *testing.T, text string) {
		v, err := storedView(&rules.State{Registers: crdt.Registers{{Name: handoff.ViewRegister, Value: text}}})
		if err == nil && len(v.encode()) > len(text) {
			t.Errorf("%q decodes to more than it holds", text)
		}
	})
}

// BenchmarkSearch searches 500,000 products. The words of the last two queries alternate, which is the worst case.
func BenchmarkSearch(b *testing.B) {
	c, _ := randomCatalog(b, 500_000)
	b.Run("index", func(b *testing.B) {
		for b.Loop() {
			newIndex(c, "EUR")
		}
	})
	s := newSearcher()
	s.indexes["EUR"] = newIndex(c, "EUR")
	for _, query := range []string{"red mug", "nothing", "socks wool teapot linen shirt small large", "even odd", "even odd s k u - 0 sk ku u-"} {
		b.Run(query, func(b *testing.B) {
			for b.Loop() {
				if _, _, err := s.find(b.Context(), c, "EUR", query, 0, defaultPage); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

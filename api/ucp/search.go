package ucp

import (
	"bytes"
	"context"
	"slices"
	"sort"
	"unicode"
	"weak"

	"cartd/cart/rules"
)

// index has the searchable text of the products in one currency. It is one block of memory without pointers, so a search is a
// few fast scans.
type index struct {
	of      weak.Pointer[rules.Catalogue] // weak, so that a replaced catalog is freed before the next search
	text    []byte                        // a line for each product: its title and SKU, folded
	skus    []byte
	entries []entry
}

// entry has the offsets at which a product ends in the text and the SKUs of an index.
type entry struct{ text, sku int }

func newIndex(c *rules.Catalogue, currency string) *index {
	x := &index{of: weak.Make(c)}
	for sku, title := range c.Listed(currency) {
		x.text = append(append(x.text, fold(title)...), ' ')
		x.text = append(append(x.text, fold(sku)...), '\n')
		x.skus = append(x.skus, sku...)
		x.entries = append(x.entries, entry{len(x.text), len(x.skus)})
	}
	return x
}

// fold maps text to one letter case, and its white space to spaces.
func fold(text []byte) []byte {
	return bytes.Map(func(r rune) rune {
		if unicode.IsSpace(r) {
			return ' '
		}
		return unicode.ToLower(unicode.ToUpper(r))
	}, text)
}

// start returns the offsets at which product i starts.
func (x *index) start(i int) entry {
	if i == 0 {
		return entry{}
	}
	return x.entries[i-1]
}

func (x *index) sku(i int) string { return string(x.skus[x.start(i).sku:x.entries[i].sku]) }

// next returns the first product from i on that contains all words, or -1. Each word skips ahead to the next product that has it,
// until they all agree. A word that has skipped moves to the front of words, because it is likely to do so again.
func (x *index) next(i int, words [][]byte) int {
	if i >= len(x.entries) {
		return -1
	}
	for w := 0; w < len(words); w++ {
		from, word := x.start(i).text, words[w]
		offset := bytes.Index(x.text[from:], word)
		if offset < 0 {
			return -1
		}
		if from+offset >= x.entries[i].text {
			i = x.productAt(from+offset, i)
			copy(words[1:], words[:w])
			words[0] = word
			w = 0
		}
	}
	return i
}

// productAt returns the product whose text includes offset. It must be after product i, and is usually close to it.
func (x *index) productAt(offset, i int) int {
	span := 4
	for i+span < len(x.entries) && x.entries[i+span].text <= offset {
		span *= 8
	}
	near := x.entries[i:min(i+span+1, len(x.entries))]
	return i + sort.Search(len(near), func(j int) bool { return near[j].text > offset })
}

// searcher runs one search at a time, so that searches take at most one processor.
type searcher struct {
	queue   chan struct{} // has an element for each search that runs or waits
	lock    chan struct{}
	indexes map[string]*index // by currency; built at the first search of a catalog
}

// maxSearches bounds the searches that wait, so that they do not fill the node's limit of concurrent requests.
const maxSearches = 128

func newSearcher() searcher {
	return searcher{make(chan struct{}, maxSearches), make(chan struct{}, 1), make(map[string]*index)}
}

var errSearchBusy = &rules.Error{Reason: rules.Unavailable, Detail: "the node is busy with other searches; retry later"}

// find returns up to limit SKUs that match query, starting at product from. more is the position of the next match, or -1.
func (s searcher) find(ctx context.Context, c *rules.Catalogue, currency, query string, from, limit int) (skus []string, more int, _ error) {
	select {
	case s.queue <- struct{}{}:
		defer func() { <-s.queue }()
	default:
		return nil, 0, errSearchBusy
	}
	select {
	case s.lock <- struct{}{}:
		defer func() { <-s.lock }()
	case <-ctx.Done():
		return nil, 0, errSearchBusy
	}
	x := s.indexes[currency]
	if x == nil || x.of.Value() != c {
		x = newIndex(c, currency)
		s.indexes[currency] = x
	}
	words := bytes.Fields(fold([]byte(query)))
	slices.SortFunc(words, func(a, b []byte) int { return len(b) - len(a) }) // a long word skips furthest
	for more = x.next(from, words); more >= 0 && len(skus) < limit; more = x.next(more+1, words) {
		skus = append(skus, x.sku(more))
	}
	return skus, more, nil
}

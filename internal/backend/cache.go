package backend

import (
	"container/list"
	"encoding/binary"
	"sync"
	"sync/atomic"
	"time"

	"cartd/cart/rules"
)

// appendKey appends the key that identifies an item in a currency. The item's SKU must be normalized.
func appendKey(b []byte, currency string, item rules.Item) []byte {
	b = appendText(appendText(b, currency), item.SKU)
	for _, o := range item.Options {
		b = appendText(appendText(b, o.Name), o.Value)
	}
	return b
}

func appendText(b []byte, text string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(text))), text...)
}

// The cache has three segments with separate budgets, so that made-up SKUs evict only other unknown SKUs, and made-up
// options evict no product without options.
const (
	plainItems = iota
	itemsWithOptions
	notForSale
	segments
)

// segmentBudgets holds the maximum estimated size of each segment, in bytes.
var segmentBudgets = [segments]int{plainItems: 32 << 20, itemsWithOptions: 32 << 20, notForSale: 4 << 20}

// entryOverhead estimates the bytes of an entry, its map slot and its list element, without its texts.
const entryOverhead = 320

// cache holds the latest result for each item. An expired entry stays until it is replaced or evicted, because adds use
// it while the shop is down.
//
// Each segment evicts with the CLOCK algorithm, which lets a hit do without an exclusive lock.
type cache struct {
	mu       sync.RWMutex
	entries  map[string]*entry
	segments [segments]segment
}

type segment struct {
	budget, size int
	queue        list.List // of *entry; the front is the next candidate for eviction
}

// entry is a cached result. Its listing and times never change.
type entry struct {
	listing  rules.Listing
	expires  time.Time
	probedAt time.Time   // when the shop was last asked for the item's plain spellings; zero if never
	used     atomic.Bool // read since it was last a candidate for eviction

	key     string
	segment *segment
	element *list.Element
}

func newCache(budgets [segments]int) *cache {
	c := &cache{entries: make(map[string]*entry)}
	for i, budget := range budgets {
		c.segments[i].budget = budget
	}
	return c
}

func (e *entry) size() int {
	size := entryOverhead + len(e.key) + len(e.listing.SharedSpelling)
	for _, text := range []*string{e.listing.Title, e.listing.ImageURL} {
		if text != nil {
			size += len(*text)
		}
	}
	return size
}

// get returns the entry with the given key, or nil.
func (c *cache) get(key []byte) *entry {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.entries[string(key)]
}

// put stores a new entry for an item, and evicts other entries of its segment if necessary.
func (c *cache) put(item rules.Item, e *entry) {
	e.segment = &c.segments[plainItems]
	switch {
	case !e.listing.ForSale && e.listing.Quantities.SalesLimit == nil:
		e.segment = &c.segments[notForSale]
	case len(item.Options) > 0:
		e.segment = &c.segments[itemsWithOptions]
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if old := c.entries[e.key]; old != nil {
		e.used.Store(true)
		c.removeLocked(old)
	}
	s := e.segment
	for s.size+e.size() > s.budget && s.queue.Len() > 0 {
		if candidate := s.queue.Front().Value.(*entry); candidate.used.Swap(false) {
			s.queue.MoveToBack(candidate.element)
		} else {
			c.removeLocked(candidate)
		}
	}
	c.entries[e.key], e.element = e, s.queue.PushBack(e)
	s.size += e.size()
}

// setSpelling replaces the entry with the given key, if there is one, by a copy with another shared spelling.
func (c *cache) setSpelling(key, spelling string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	old := c.entries[key]
	if old == nil || old.listing.Quantities.SalesLimit == nil {
		return
	}

	e := &entry{listing: old.listing, expires: old.expires, probedAt: old.probedAt, key: key, segment: old.segment, element: old.element}
	e.listing.SharedSpelling = spelling
	e.used.Store(true)

	c.entries[key], e.element.Value = e, e
	e.segment.size += e.size() - old.size()
}

func (c *cache) removeLocked(e *entry) {
	delete(c.entries, e.key)
	e.segment.queue.Remove(e.element)
	e.segment.size -= e.size()
}

// usage returns the number of entries and their estimated size in bytes.
func (c *cache) usage() (entries, size int) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	for i := range c.segments {
		size += c.segments[i].size
	}
	return len(c.entries), size
}

package rules

import (
	"maps"
	"slices"
	"sync"
)

// sortedSKUs holds the keys of a catalog's sales limits. They are sorted on first use, because most catalogs are never listed.
type sortedSKUs struct {
	once sync.Once
	skus []string
}

// LimitedSKUs returns, in ascending order, the first n canonical SKUs that have a sales limit and are greater than after. Only the
// first call reads all limits. c may be nil.
func (c *Catalogue) LimitedSKUs(after string, n int) []string {
	if c == nil || c.limited == nil {
		return nil
	}
	c.limited.once.Do(func() { c.limited.skus = slices.Sorted(maps.Keys(c.salesLimits)) })
	start, found := slices.BinarySearch(c.limited.skus, after)
	if found {
		start++
	}
	rest := c.limited.skus[start:]
	return slices.Clone(rest[:min(max(n, 0), len(rest))])
}

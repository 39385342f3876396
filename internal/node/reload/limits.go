package reload

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"cartd/cart/rules"
	"cartd/internal/catalog"
)

// Limits describes the sales limits of the products file that is in use.
type Limits struct {
	// Summary is equal for files with the same limits. Nodes compare it across releases, so its form must never change.
	Summary string
	// Lifted names the products that have had a limit since the start, and are now for sale without one. It may be empty.
	Lifted string
	// Removed is like Lifted, for the products that are no longer for sale.
	Removed string
	// Kept is like Lifted, for the products that keep their earlier limits, because the file has lost the whole column.
	Kept string
}

// Limits returns the state of the sales limits. w must come from [Catalog].
func (w *Watch) Limits() Limits { return *w.limits.current.Load() }

// limitTracker follows the sales limits through the versions of a products file.
type limitTracker struct {
	current atomic.Pointer[Limits]
	lost    map[string]*lostLimit // by the SKUs whose limit is no longer in the file
}

// lostLimit is the last limit that the file had for a SKU.
type lostLimit struct {
	limit   int64
	unclear bool // the limit may only stand in for a cell that could not be read, and so is not kept
	lifted  bool // the product has since been for sale without a limit
}

// noteLosses records the limits of before, which may be nil, that after omits. It returns the SKUs of those that are not for sale.
func (t *limitTracker) noteLosses(before, after *rules.Catalogue) (newlyRemoved []string) {
	if t.lost == nil {
		t.lost = make(map[string]*lostLimit)
	}
	for sku, limit := range before.SalesLimits() {
		_, limited := after.SalesLimit(sku)
		if limited || t.lost[sku] != nil {
			continue
		}

		t.lost[sku] = &lostLimit{limit: limit, unclear: limit == 0 && !isForSale(before, sku)}
		if !isForSale(after, sku) {
			newlyRemoved = append(newlyRemoved, sku)
		}
	}
	return newlyRemoved
}

// update decides on the lost limits for a new version of the file, and reports whether that has lifted one. If the file lacks the
// whole column, as a new export does, update adds the limits of its products to the report's catalog.
func (t *limitTracker) update(report *catalog.Report) (newlyLifted bool) {
	after := report.Catalogue
	lacksColumn := len(t.lost) > 0 && report.LacksLimitColumn()
	var withdrawn map[string]bool
	if lacksColumn {
		withdrawn = report.WithdrawnSKUs()
	}

	var lifted, removed, kept []string
	for sku, lost := range t.lost {
		_, limited := after.SalesLimit(sku)
		forSale := isForSale(after, sku)
		listed := forSale || withdrawn[sku]
		switch {
		case limited:
			delete(t.lost, sku)
		case lacksColumn && listed && !lost.lifted && !lost.unclear:
			after.LimitSales(sku, lost.limit)
			kept = append(kept, sku)
		case forSale:
			lifted = append(lifted, sku)
			newlyLifted = newlyLifted || !lost.lifted
			lost.lifted = true
		case !lost.lifted:
			removed = append(removed, sku)
		}
	}

	t.current.Store(&Limits{Summary: summarizeLimits(after), Lifted: NameSKUs(lifted), Removed: NameSKUs(removed), Kept: NameSKUs(kept)})
	return newlyLifted
}

// reviewLimits logs the sales limits that a new version of the file omits, and adds those that stay to the report's catalog, which
// must not be in use yet.
func (f *catalogFile) reviewLimits(before *rules.Catalogue, report *catalog.Report) {
	after := report.Catalogue
	removed := f.limits.noteLosses(before, after)
	lifted := f.limits.update(report)
	limits := f.limits.current.Load()
	removed = slices.DeleteFunc(removed, func(sku string) bool {
		_, kept := after.SalesLimit(sku)
		return kept
	})

	if lifted {
		f.log.Warn("products have lost their sales limit, and are now sold without one; unless this is intended, restore their sales_limit",
			"file", f.File, "skus", limits.Lifted)
	}
	if limits.Kept != "" {
		f.log.Warn("the products file has lost the column sales_limit; keeping the limits until the node restarts; "+
			"restore the column, and leave a cell empty to lift its limit", "file", f.File, "skus", limits.Kept)
	}
	if len(removed) > 0 {
		f.log.Warn("limited products were removed from the file; if a back end or --keep-prices still sells them, restore their sales_limit",
			"file", f.File, "skus", NameSKUs(removed), "kept_until_restart", f.KeepLimits)
	}

	if !f.KeepLimits {
		return
	}
	for sku, limit := range before.SalesLimits() {
		if _, limited := after.SalesLimit(sku); !limited && !isForSale(after, sku) {
			after.LimitSales(sku, limit)
		}
	}
}

func isForSale(c *rules.Catalogue, sku string) bool {
	_, found := c.Find(sku, "", time.Time{})
	return found
}

func summarizeLimits(c *rules.Catalogue) string {
	var count, digest uint32
	for sku, limit := range c.SalesLimits() {
		sum := sha256.Sum256(fmt.Appendf(nil, "%d %s", limit, sku))
		digest += binary.BigEndian.Uint32(sum[:]) // a sum does not depend on the order
		count++
	}
	if count == 0 {
		return "none"
	}
	return fmt.Sprintf("%d (digest %08x)", count, digest)
}

// NameSKUs sorts skus, and returns the first few for a message.
func NameSKUs(skus []string) string {
	const maxNamed = 5
	slices.Sort(skus)
	if len(skus) <= maxNamed {
		return strings.Join(skus, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(skus[:maxNamed], ", "), len(skus)-maxNamed)
}

package backend

import (
	"fmt"
	"sync"
)

// limitedItem is an item of a catalog response that has a sales limit.
type limitedItem struct {
	sku        string
	hasOptions bool
}

// maxReviewed bounds the SKUs for which the client remembers a lost limit.
const maxReviewed = 10_000

// limitReview finds sales limits that are valid, but probably do not do what the shop expects.
type limitReview struct {
	mu sync.Mutex

	// Each kind of warning keeps its first example, because one mistake in an endpoint affects all products.
	aboutSpelling, aboutOptions string
}

// check returns the warnings that are new because of the items.
func (r *limitReview) check(items []limitedItem) (warnings []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, item := range items {
		if item.hasOptions && r.aboutOptions == "" {
			r.aboutOptions = fmt.Sprintf("%q has a sales_limit for one choice of options, but all options of a SKU share one count; "+
				"give each variant with its own stock its own SKU", item.sku)
			warnings = append(warnings, r.aboutOptions)
		}
	}
	return warnings
}

// checkSpellings returns a warning, if it is new, about two spellings under which the shop lists one limited product.
func (r *limitReview) checkSpellings(plain, other string) (warnings []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.aboutSpelling != "" {
		return nil
	}
	r.aboutSpelling = fmt.Sprintf("%q and %q seem to be one product, so they share one count, but another spelling may get a count of its own; "+
		"list an item only if the request has the shop's own spelling", plain, other)
	return []string{r.aboutSpelling}
}

func (c *Catalog) warnOfLimits(warnings []string) {
	for _, warning := range warnings {
		c.endpoint.log.Warn("a sales limit from the catalog endpoint may not work as intended", "warning", warning)
	}
}

// LimitWarnings describes the sales limits in the responses so far that may oversell or undersell.
func (c *Catalog) LimitWarnings() (warnings []string) {
	r := &c.limits
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, warning := range []string{r.aboutSpelling, r.aboutOptions} {
		if warning != "" {
			warnings = append(warnings, warning)
		}
	}
	return warnings
}

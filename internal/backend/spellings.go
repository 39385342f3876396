package backend

import (
	"context"
	"strings"
	"sync"
	"time"
	"unicode"

	"cartd/cart/rules"
)

// spellings finds limited products that the shop lists under several spellings of their SKU, because its database ignores
// case. The ledger counts each spelling separately, so each could sell the whole limit.
//
// The responses do not show which spelling is the shop's own. Refusing all but the first would let one shopper take a
// product off sale, so the later ones are sold, and count toward the first as well.
type spellings struct {
	mu       sync.Mutex
	byFolded map[string]spelling // by the lowercase SKU; starts afresh after maxReviewed SKUs
}

// spelling is the first spelling of a limited SKU.
type spelling struct {
	sku         string
	ignoresCase bool      // the shop lists the same product under other spellings
	probedAt    time.Time // when ignoresCase was determined
}

// reprobeAfter bounds the probes that made-up spellings cause, and the time until a corrected endpoint is noticed.
const reprobeAfter = time.Minute

// first returns the first spelling of sku, which is sku itself if it is new.
func (s *spellings) first(sku string) spelling {
	s.mu.Lock()
	defer s.mu.Unlock()
	folded := strings.ToLower(sku)
	if first, known := s.byFolded[folded]; known {
		return first
	}
	if s.byFolded == nil || len(s.byFolded) >= maxReviewed {
		s.byFolded = make(map[string]spelling)
	}
	s.byFolded[folded] = spelling{sku: sku}
	return s.byFolded[folded]
}

func (s *spellings) update(first spelling) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.byFolded[strings.ToLower(first.sku)] = first
}

// firstSpelling returns [rules.Listing.FirstSpelling] for the listing of an item. It may ask the shop.
func (c *Catalog) firstSpelling(ctx context.Context, currency string, item rules.Item, listing rules.Listing) string {
	if listing.Quantities.SalesLimit == nil {
		return ""
	}
	first := c.spellings.first(item.SKU)
	if first.sku == item.SKU {
		return ""
	}

	if time.Since(first.probedAt) >= reprobeAfter {
		if same, ok := c.isSameProduct(ctx, currency, item, listing, first.sku); ok {
			first.ignoresCase = same
			first.probedAt = time.Now()
			c.spellings.update(first)
		}
	}
	if !first.ignoresCase {
		return ""
	}
	c.warnOfLimits(c.limits.checkSpellings(first.sku, item.SKU))
	return first.sku
}

// isSameProduct reports whether item and the SKU other are one product, and not two whose SKUs differ only in case. ok is
// false if the shop does not respond.
//
// Only a shop that ignores case lists a third spelling too. A SKU with one letter has none, so the listings are compared.
func (c *Catalog) isSameProduct(ctx context.Context, currency string, item rules.Item, listing rules.Listing, other string) (same, ok bool) {
	if third := thirdSpelling(item.SKU, other); third != "" {
		found, ok := c.probe(ctx, currency, rules.Item{SKU: third, Options: item.Options})
		return found.Quantities.SalesLimit != nil, ok
	}
	found, ok := c.probe(ctx, currency, rules.Item{SKU: other, Options: item.Options})
	return sameTerms(found, listing) && strings.EqualFold(titleOf(found), titleOf(listing)), ok
}

// probe asks the shop for an item. It records no failure, because some healthy shops fail a request for an unknown SKU.
func (c *Catalog) probe(ctx context.Context, currency string, item rules.Item) (_ rules.Listing, ok bool) {
	items := []rules.Item{item}
	body, failure := c.endpoint.post(ctx, c.endpoint.client, encodeLookup(currency, items))
	if failure != nil {
		return rules.Listing{}, false
	}
	response, _ := decodeLookup(body, currency, items) // an item with an error is not listed
	if response.results == nil {
		return rules.Listing{}, false
	}
	return response.results[0].listing, true
}

// thirdSpelling returns sku with one letter in the other case, such that it also differs from other. It returns "" if
// that is impossible.
func thirdSpelling(sku, other string) string {
	for i, letter := range sku {
		flipped := unicode.ToUpper(letter)
		if flipped == letter {
			flipped = unicode.ToLower(letter)
		}
		third := sku[:i] + string(flipped) + sku[i+len(string(letter)):]
		if third != sku && third != other {
			return third
		}
	}
	return ""
}

func titleOf(l rules.Listing) string {
	if l.Title == nil {
		return ""
	}
	return *l.Title
}

package backend

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"cartd/cart/rules"
)

const (
	defaultTTL = time.Minute
	maxTTL     = 24 * time.Hour
)

// encodeLookup returns the body of a request to the catalog endpoint.
func encodeLookup(currency string, items []rules.Item) []byte {
	type item struct {
		SKU     string            `json:"sku"`
		Options map[string]string `json:"options"`
	}
	request := struct {
		Type     string `json:"type"`
		Currency string `json:"currency"`
		Items    []item `json:"items"`
	}{"catalog.lookup", currency, make([]item, len(items))}
	for i, it := range items {
		request.Items[i] = item{it.SKU, make(map[string]string, len(it.Options))}
		for _, o := range it.Options {
			request.Items[i].Options[o.Name] = o.Value
		}
	}
	body, _ := json.Marshal(request) // strings always encode
	return body
}

// catalogResponse is a decoded response of the catalog endpoint.
type catalogResponse struct {
	results []result // one for each requested item; nil if the whole response is unusable
	ttl     time.Duration
	warning *Error // the first fault that cost no item its result

	ignoredLimit *Error        // about the first foreign sales_limit; decodeLookup adds it to warning
	limited      []limitedItem // of the requested SKUs, with any options
}

// result is what a response says about one requested item.
type result struct {
	listing rules.Listing
	err     *Error
	match   match
}

// match ranks how well an item of a response fits a requested item.
type match int

const (
	noMatch match = iota
	anyOptions
	sameOptions
)

// decodeLookup decodes the response to a request for items, whose SKUs are normalized.
//
// Shoppers share requests, so a fault in one product fails only the items that it matches. decodeLookup then returns the
// first such error together with all results.
func decodeLookup(body []byte, currency string, items []rules.Item) (catalogResponse, *Error) {
	var top struct {
		Items    json.RawMessage `json:"items"`
		TTL      *float64        `json:"ttl"`
		Currency *string         `json:"currency"`
	}
	if err := decodeBody(body, &top); err != nil {
		return catalogResponse{}, err
	}
	if top.Items == nil { // an error object with status 200 must not withdraw every product
		return catalogResponse{}, invalidf("/items is missing; if nothing is for sale, send an empty array")
	}
	products, err := elements("/items", top.Items)
	if err := cmp.Or(err, checkCurrency("", top.Currency, currency)); err != nil {
		return catalogResponse{}, err
	}
	r := catalogResponse{results: make([]result, len(items)), ttl: defaultTTL}
	if top.TTL != nil {
		if *top.TTL < 0 {
			return catalogResponse{}, invalidf("/ttl must not be negative")
		}
		r.ttl = time.Duration(min(*top.TTL, maxTTL.Seconds()) * float64(time.Second))
	}
	var stray *Error // about the first product whose SKU was not requested
	for i, raw := range products {
		pointer := fmt.Sprint("/items/", i)
		sku, requested, err := r.apply(pointer, raw, currency, items)
		if err != nil {
			return catalogResponse{}, err
		}
		if !requested && stray == nil {
			stray = invalidf("%s has the SKU %.64q, which was not requested; list an item only if a request has exactly its SKU",
				pointer, sku)
		}
	}
	var first *Error
	for i := range r.results {
		// A response with other SKUs may belong to another request, so its omissions prove nothing.
		if r.results[i].match == noMatch {
			r.results[i].err = stray
		}
		first = cmp.Or(first, r.results[i].err)
	}
	if first == nil {
		r.warning = cmp.Or(r.warning, stray)
	}
	r.warning = joinWarnings(r.ignoredLimit, r.warning)
	return r, first
}

// apply records one product of a response as the result of the items that it matches. It reports whether any item has the
// product's SKU. It returns an error if it cannot tell which items the product matches.
func (r *catalogResponse) apply(
	pointer string, raw json.RawMessage, currency string, items []rules.Item,
) (sku string, requested bool, _ *Error) {
	var id struct {
		SKU     string          `json:"sku"`
		Options json.RawMessage `json:"options"`
		Limit   json.RawMessage `json:"sales_limit"`
	}
	if err := decodeAt(pointer, raw, &id); err != nil {
		return "", false, err
	}
	if id.SKU == "" {
		return "", false, invalidf("%s/sku is missing", pointer)
	}
	sku = normalized(rules.Item{SKU: id.SKU}).SKU
	options, err := decodePairs(pointer+"/options", id.Options)
	if err != nil {
		return "", false, err
	}
	found := result{match: sameOptions}
	if isNull(id.Options) {
		found.match = anyOptions
	}
	decoded := false
	for i, item := range items {
		requested = requested || item.SKU == sku
		had := &r.results[i]
		if item.SKU != sku || found.match < had.match {
			continue
		}
		if found.match == sameOptions && !slices.Equal(options, item.Options) {
			continue
		}
		if !decoded {
			found.listing, found.err = r.decodeListing(pointer, raw, currency)
			if found.err != nil {
				found.err = invalidf("SKU %.64q: %v", sku, found.err)
			}
			found.listing.AnyOptions = found.match == anyOptions
			decoded = true
		}
		switch {
		case found.match > had.match:
			*had = found
		case had.err != nil: // keep the first error
		case found.err != nil || !sameTerms(found.listing, had.listing):
			had.err = invalidf("%s repeats the SKU %.64q and its options with another price or quantity rule", pointer, sku)
		}
	}
	if requested && !isNull(id.Limit) && !isForeignLimit(id.Limit) {
		r.limited = append(r.limited, limitedItem{sku: sku, hasOptions: len(options) > 0})
	}
	return sku, requested, nil
}

// sameTerms reports whether two listings have the same price and quantity rule.
func sameTerms(a, b rules.Listing) bool {
	x, y := a.Quantities, b.Quantities
	sameLimits := sameLimit(x.Max, y.Max) && sameLimit(x.SalesLimit, y.SalesLimit)
	return a.UnitPrice == b.UnitPrice && x.Min == y.Min && x.Step == y.Step && sameLimits
}

func sameLimit(a, b *int64) bool {
	if a == nil || b == nil {
		return a == b
	}
	return *a == *b
}

// decodeListing decodes one product. It drops a title or an image that a cart cannot store, with a warning, because the
// product can be sold without them.
func (r *catalogResponse) decodeListing(pointer string, raw json.RawMessage, currency string) (rules.Listing, *Error) {
	var p struct {
		UnitPrice *int64  `json:"unit_price"`
		Currency  *string `json:"currency"`
		Title     string  `json:"title"`
		ImageURL  string  `json:"image_url"`
		Min       int64   `json:"min_quantity"`
		Max       *int64  `json:"max_quantity"`
		Step      int64   `json:"quantity_step"`

		Limit json.RawMessage `json:"sales_limit"`
	}
	if err := decodeAt(pointer, raw, &p); err != nil {
		return rules.Listing{}, err
	}
	if p.UnitPrice == nil {
		return rules.Listing{}, invalidf("%s/unit_price is missing; leave out an item that is not for sale", pointer)
	}
	if err := checkCurrency(pointer, p.Currency, currency); err != nil {
		return rules.Listing{}, err
	}
	if p.Max != nil {
		p.Max = new(max(*p.Max, 0)) // shop systems count oversold stock as negative
	}
	limit, err := r.decodeSalesLimit(pointer+"/sales_limit", p.Limit)
	if err != nil {
		return rules.Listing{}, err
	}
	quantities := rules.QuantityRule{Min: p.Min, Max: p.Max, Step: p.Step, SalesLimit: limit}
	l := rules.Listing{ForSale: true, UnitPrice: *p.UnitPrice, Quantities: quantities}
	if err := l.Check(); err != nil {
		return rules.Listing{}, invalidf("%s: %s", pointer, detailOf(err))
	}
	setText := func(field **string, text string) {
		if text == "" {
			return
		}
		*field = &text
		if err := l.Check(); err != nil {
			*field, r.warning = nil, cmp.Or(r.warning, invalidf("%s: %s", pointer, detailOf(err)))
		}
	}
	setText(&l.Title, p.Title)
	setText(&l.ImageURL, p.ImageURL)
	return l, nil
}

// decodeSalesLimit returns nil if the value is absent or foreign.
func (r *catalogResponse) decodeSalesLimit(pointer string, value json.RawMessage) (limit *int64, err *Error) {
	switch {
	case isNull(value):
	case isForeignLimit(value):
		r.ignoredLimit = cmp.Or(r.ignoredLimit, invalidf("%s is not a number of units, so the product is sold without a limit", pointer))
	default:
		err = decodeAt(pointer, value, &limit)
	}
	return limit, err
}

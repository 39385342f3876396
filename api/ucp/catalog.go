package ucp

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"cartd/cart/rules"
)

// The limits of catalog requests.
const (
	defaultPage = 10
	maxPage     = 100 // UCP lets a business shorten a page
	maxQuery    = 256 // bytes
	maxWords    = 10
	maxIDs      = 100
)

var noResults = warning("no_results", "No title or SKU contains every word as it is spelled, including plurals, accents and punctuation. "+
	"Try fewer or shorter words, or an empty query to list all products.")

// catalogRequest is the body of any catalog operation.
type catalogRequest struct {
	Query      string         `json:"query"`
	IDs        []string       `json:"ids"`
	ID         string         `json:"id"`
	Context    requestContext `json:"context"`
	Filters    object         `json:"filters"`
	Pagination struct {
		Cursor string   `json:"cursor"`
		Limit  *float64 `json:"limit"`
	} `json:"pagination"`
}

// response returns the start of the response to q.
func (q *catalogRequest) response(call *Call, messages ...message) object {
	response := object{"ucp": envelopeOf(call)}
	if len(q.Filters) > 0 {
		messages = append(messages, warning("filters_ignored", "This shop does not support filters, so they were not applied."))
	}
	if len(messages) > 0 {
		response["messages"] = messages
	}
	return response
}

func (s *Service) search(ctx context.Context, call *Call) (any, error) {
	var q catalogRequest
	if err := decode(call.Body, &q); err != nil {
		return nil, err
	}
	limit := *cmp.Or(q.Pagination.Limit, new(float64(defaultPage)))
	from, err := strconv.Atoi(cmp.Or(q.Pagination.Cursor, "0"))
	switch {
	case len(q.Query) > maxQuery || len(strings.Fields(q.Query)) > maxWords:
		return nil, invalid("the query must have at most %d bytes and %d words", maxQuery, maxWords)
	case limit < 1:
		return nil, invalid("the field pagination.limit must be at least 1")
	case err != nil || from < 0:
		return nil, invalid("the field pagination.cursor must be the cursor of an earlier response")
	}
	catalog, currency := s.catalog(), s.currencyFor(q.Context)
	skus, more, err := s.searcher.find(ctx, catalog, currency, q.Query, from, int(min(limit, maxPage)))
	if err != nil {
		return nil, err
	}
	pagination := object{"has_next_page": more >= 0}
	if more >= 0 {
		pagination["cursor"] = strconv.Itoa(more)
	}
	var hints []message
	matchesNothing := len(skus) == 0 && from == 0 && more < 0
	if matchesNothing && q.Query != "" {
		hints = append(hints, noResults)
	}
	response := q.response(call, hints...)
	response["products"] = s.products(ctx, catalog, currency, skus, nil)
	response["pagination"] = pagination
	return response, nil
}

func (s *Service) lookup(ctx context.Context, call *Call) (any, error) {
	var q catalogRequest
	if err := decode(call.Body, &q); err != nil {
		return nil, err
	}
	if len(q.IDs) == 0 {
		return nil, invalid("the field ids must have 1 to %d ids", maxIDs)
	}
	if len(q.IDs) > maxIDs {
		return nil, &Failure{http.StatusBadRequest, codeTooLarge, fmt.Sprintf("A lookup takes at most %d ids. Split it up.", maxIDs)}
	}

	inputs := inputsBySKU(q.IDs)
	addInputs := func(variant object, sku string) { variant["inputs"] = inputs[sku] }
	response := q.response(call)
	response["products"] = s.products(ctx, s.catalog(), s.currencyFor(q.Context), q.IDs, addInputs)
	return response, nil
}

// inputsBySKU returns one entry for each distinct id, under the SKU that the id spells.
func inputsBySKU(ids []string) map[string][]object {
	inputs := make(map[string][]object)
	for i, id := range ids {
		if slices.Contains(ids[:i], id) {
			continue
		}
		sku := rules.CanonicalSKU(id)
		inputs[sku] = append(inputs[sku], object{"id": id, "match": "exact"})
	}
	return inputs
}

func (s *Service) product(ctx context.Context, call *Call) (any, error) {
	var q catalogRequest
	if err := decode(call.Body, &q); err != nil {
		return nil, err
	}
	if q.ID == "" {
		return nil, invalid("the field id is required")
	}
	found := s.products(ctx, s.catalog(), s.currencyFor(q.Context), []string{q.ID}, nil)
	if len(found) == 0 {
		return nil, refusal{{Code: "not_found", Content: "The shop has no such product."}}
	}
	response := q.response(call)
	response["product"] = found[0]
	return response, nil
}

// products returns the listed products among ids, each once. If extend is not nil, it is called with the variant of each.
func (s *Service) products(ctx context.Context, c *rules.Catalogue, currency string, ids []string, extend func(variant object, sku string)) []object {
	products := []object{}
	var skus []string
	var variants []object
	now := s.carts.Moment().Time
	for _, id := range ids {
		sku := rules.CanonicalSKU(id)
		d, _ := c.Find(sku, currency, now)
		if d == nil || c.Unlisted(sku) || slices.Contains(skus, sku) {
			continue
		}
		product, variant := s.describe(sku, d)
		if extend != nil {
			extend(variant, sku)
		}
		products = append(products, product)
		variants = append(variants, variant)
		skus = append(skus, sku)
	}
	for i, supply := range s.quotes.Availability(ctx, currency, skus) {
		unavailable := supply.Status == rules.SupplySoldOut || supply.Status == rules.SupplyNotForSale
		variants[i]["availability"] = object{"available": !unavailable}
	}
	return products
}

// describe returns the product for a SKU, and its only variant.
func (s *Service) describe(sku string, d *rules.Details) (product, variant object) {
	title := sku
	if d.Title != nil && *d.Title != "" {
		title = *d.Title
	}
	description := object{"plain": title}
	price := object{"amount": d.UnitPrice.Amount, "currency": d.UnitPrice.Currency}
	variant = object{"id": sku, "sku": sku, "title": title, "description": description, "price": price}
	product = object{
		"id": sku, "title": title, "description": description, "price_range": object{"min": price, "max": price},
		"variants": []object{variant},
	}
	if image := s.imageURL(*cmp.Or(d.ImageURL, new(""))); image != "" {
		product["media"] = []object{{"type": "image", "url": image}}
	}
	return product, variant
}

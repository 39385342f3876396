package api

import (
	"encoding/base64"
	"encoding/json"
	"net/http"

	"cartd/api/client"
	"cartd/cart/quote"
	"cartd/cart/rules"
)

var errLimitsUnanswered = &rules.Error{Reason: quote.Unavailable, Detail: "the shop's catalog endpoint does not respond; retry later"}

// listSalesLimits returns the limits and the usage of the named products, or of a page of those in the products file.
func (s *Server) listSalesLimits(w http.ResponseWriter, r *http.Request) {
	list, err := s.salesLimits(r)
	if err != nil {
		s.fail(w, r, err)
		return
	}
	body, _ := json.Marshal(list) // it has only strings and integers
	writeJSON(w, r, http.StatusOK, body)
}

func (s *Server) salesLimits(r *http.Request) (*client.SalesLimitList, error) {
	q, err := s.limitsQueryOf(r)
	if err != nil {
		return nil, err
	}
	if s.checkouts == nil {
		return nil, errNoLedger
	}
	list := &client.SalesLimitList{Items: []client.SalesLimit{}, CatalogEndpoint: s.service.HasLiveCatalog()}
	if len(q.skus) == 0 {
		q.skus, list.NextCursor = s.limitedSKUs(q.after, q.limit)
	}
	ctx, cancel := s.deadline(r)
	defer cancel()
	products := s.quotes.Products(ctx, q.currency, q.skus)
	usages, err := s.checkouts.ProductUsages(ctx, q.skus)
	if err != nil {
		return nil, err
	}
	for i, p := range products {
		if p.Status == rules.SupplyUnknown {
			return nil, errLimitsUnanswered
		}
		usage := usages[q.skus[i]]
		item := client.SalesLimit{SKU: q.skus[i], Sold: usage.Sold, Pending: usage.Pending}
		if p.Limited {
			item.Limit = new(p.SalesLimit)
			item.Left = new(max(p.SalesLimit-usage.Sold-usage.Pending, 0))
		}
		list.Items = append(list.Items, item)
	}
	return list, nil
}

type limitsQuery struct {
	skus     []string // canonical
	currency string
	after    string // the last SKU of the previous page
	limit    int
}

func (s *Server) limitsQueryOf(r *http.Request) (limitsQuery, error) {
	parameters := parseQuery(r, "sku", "currency", "cursor", "limit")
	skus := parameters.Values["sku"]
	if len(skus) > maxSKUs {
		return limitsQuery{}, errTooManySKUs
	}
	parameters.checkSKUs(skus)
	after, err := base64.RawURLEncoding.DecodeString(parameters.Get("cursor"))
	if err != nil {
		return limitsQuery{}, errCursor
	}
	q := limitsQuery{skus: canonicalSKUs(skus), currency: parameters.Get("currency"), after: string(after), limit: parameters.limit()}
	asksShop := len(skus) > 0 && s.service.HasLiveCatalog()
	if asksShop || q.currency != "" {
		parameters.checkCurrency(q.currency)
	}
	return q, parameters.finish()
}

// limitedSKUs returns a page of the limited SKUs of the products file, and the cursor of the next page, if any.
func (s *Server) limitedSKUs(after string, limit int) (skus []string, cursor *string) {
	skus = s.service.Prices().LimitedSKUs(after, limit+1)
	if len(skus) <= limit {
		return skus, nil
	}
	return skus[:limit], new(base64.RawURLEncoding.EncodeToString([]byte(skus[limit-1])))
}

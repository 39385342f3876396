package api

import (
	"hash/maphash"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"cartd/cart/rules"
)

// maxSKUs is the most SKUs that one request may name.
const maxSKUs = 100

var cacheBriefly = []string{"public, max-age=1"}

// A crowd sends the same few queries, so their responses are reused.
const (
	reuseFor       = 100 * time.Millisecond
	maxReusedQuery = 4 << 10 // bytes
)

// recentAvailability holds the latest responses, by the hash of their query.
type recentAvailability [256]atomic.Pointer[availabilityResponse]

var querySeed = maphash.MakeSeed()

type availabilityResponse struct {
	rendering
	query string
	at    time.Time
	sales int64 // by this node until then; another one outdates the response
}

// getAvailability returns the status of each product. The response is the same for all callers.
func (s *Server) getAvailability(w http.ResponseWriter, r *http.Request) {
	var sales int64
	if s.checkouts != nil {
		sales = s.checkouts.Stats().Completed
	}
	query := r.URL.RawQuery
	slot := &s.availability[maphash.String(querySeed, query)%uint64(len(s.availability))]
	out := slot.Load()
	reusable := out != nil && out.query == query && out.sales == sales && time.Since(out.at) < reuseFor
	if !reusable {
		out = &availabilityResponse{query: query, at: time.Now(), sales: sales}
		if err := s.renderAvailability(r, &out.rendering); err != nil {
			s.fail(w, r, err)
			return
		}
		if len(query) <= maxReusedQuery && r.Context().Err() == nil { // a canceled request did not wait for its statuses
			slot.Store(out)
		}
	}
	w.Header()["Cache-Control"] = cacheBriefly
	out.send(w, r, http.StatusOK)
}

func (s *Server) renderAvailability(r *http.Request, out *rendering) error {
	currency, skus, err := availabilityQueryOf(r)
	if err != nil {
		return err
	}
	b := append(make([]byte, 0, 64*len(skus)), `{"items":[`...)
	for i, p := range s.quotes.Availability(r.Context(), currency, canonicalSKUs(skus)) {
		if i > 0 {
			b = append(b, ',')
		}
		b = appendString(append(b, `{"sku":`...), skus[i])
		b = append(appendString(append(b, `,"status":`...), string(p.Status)), '}')
	}
	out.setBody(append(b, "]}\n"...))
	out.length = lengthOf(out.body)
	return nil
}

// availabilityQueryOf returns the currency and the SKUs of r. Both are required, so it can ignore unknown parameters.
func availabilityQueryOf(r *http.Request) (currency string, skus []string, _ error) {
	for pair := range strings.SplitSeq(r.URL.RawQuery, "&") {
		name, escaped, _ := strings.Cut(pair, "=")
		value, err := url.QueryUnescape(escaped)
		switch {
		case err != nil:
			return "", nil, &problem{kind: malformedRequest, detail: "the query string is malformed"}
		case name == "sku":
			skus = append(skus, value)
		case name == "currency" && currency == "":
			currency = value
		case name == "currency":
			return "", nil, &problem{kind: malformedRequest, detail: "the parameter currency must not be repeated"}
		}
		if len(skus) > maxSKUs {
			return "", nil, errTooManySKUs
		}
	}
	var q query
	q.checkCurrency(currency)
	q.checkSKUs(skus)
	if len(skus) == 0 {
		q.invalid("sku", "given at least once")
	}
	return currency, skus, q.finish()
}

var errTooManySKUs = &rules.Error{
	Reason: rules.Invalid, Pointer: "/sku",
	Detail: "a request can name at most " + strconv.Itoa(maxSKUs) + " SKUs; send several requests",
}

func (q *query) checkCurrency(currency string) {
	if rules.CheckCurrency(currency) != nil {
		q.invalid("currency", "an ISO 4217 code, such as EUR")
	}
}

func (q *query) checkSKUs(skus []string) {
	for _, sku := range skus {
		if violation := rules.IdentifierViolation(rules.CanonicalSKU(sku), rules.MaxSKU); violation != "" {
			q.fieldErrors.Add("/sku", "the parameter sku "+violation)
			return
		}
	}
}

func canonicalSKUs(skus []string) []string {
	canonical := make([]string, len(skus))
	for i, sku := range skus {
		canonical[i] = rules.CanonicalSKU(sku)
	}
	return canonical
}

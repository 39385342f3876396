package status

import (
	"fmt"
	"time"

	"cartd/cart"
)

// The flags that set the shop's endpoints.
const (
	CatalogURL = "catalog-url"
	QuoteURL   = "quote-url"
)

// recentFailure is how long a failed request to the shop is reported. A node calls the shop only for shoppers, so it may
// not notice a recovery.
const recentFailure = time.Minute

// Pricing is the status of a node's quotes and of its requests to the shop. The counters run since startup.
type Pricing struct {
	Quotes        uint64 `json:"quotes"`        // for display and for checkouts
	CachedQuotes  uint64 `json:"cached_quotes"` // those that reused a response of the shop
	Unavailable   uint64 `json:"unavailable"`   // those without a total, because the shop did not respond
	RepricedLines uint64 `json:"repriced_lines"`

	Endpoints []Endpoint    `json:"endpoints,omitempty"`
	Cache     *CatalogCache `json:"catalog_cache,omitempty"` // nil without a catalog endpoint
	Sample    bool          `json:"sample,omitempty"`        // the endpoints are those of the built-in shop
	Mismatch  string        `json:"mismatch,omitempty"`      // set if another node has an endpoint that this node lacks

	LimitNotes []string `json:"limit_notes,omitempty"` // why a sales limit may not apply
	KeptLimits string   `json:"kept_limits,omitempty"` // names the products whose limits are from an earlier products file
	NotSold    string   `json:"not_sold,omitempty"`    // counts the products in the file that cannot be bought, by reason
}

// Endpoint is the status of the requests to one of the shop's endpoints.
type Endpoint struct {
	Name     string           `json:"name"` // catalog, quote or payment
	Requests int64            `json:"requests"`
	Seconds  float64          `json:"seconds"` // total duration of the requests
	Errors   map[string]int64 `json:"errors"`  // failed requests, by cause
	Shed     int64            `json:"shed"`    // calls that failed without a request, because too many were waiting

	LastError    string    `json:"last_error,omitempty"`
	LastErrorAt  time.Time `json:"last_error_at,omitzero"`
	FailingSince time.Time `json:"failing_since,omitzero"` // zero if the latest request succeeded
	LastHeld     time.Time `json:"last_held,omitzero"`     // when a display quote was last shed under a lowered limit

	// For the quote endpoint only.
	Concurrency      int       `json:"concurrency,omitempty"`       // the current limit on display quotes in flight
	FixedConcurrency bool      `json:"fixed_concurrency,omitempty"` // set by --quote-concurrency
	LastBusy         time.Time `json:"last_busy,omitzero"`          // of the latest 429 or 503 that was part of a lasting series

	Latencies cart.Latencies `json:"-"`
}

// consequence says what a failure of the endpoint means for shoppers.
func (e Endpoint) consequence() string {
	if e.Name == PaymentEndpoint {
		return "shoppers may be unable to pay"
	}
	return "checkouts may not open"
}

// CatalogCache is the status of the cache of the catalog endpoint.
type CatalogCache struct {
	Hits    int64 `json:"hits"`
	Expired int64 `json:"expired"`
	Misses  int64 `json:"misses"`
	Entries int   `json:"entries"`
	Bytes   int   `json:"bytes"`
}

func (all *findings) pricing(doc *Document) {
	p := doc.Pricing
	if p == nil {
		return
	}
	if p.Mismatch != "" { // OK, so that it does not block the rolling restart that ends it
		all.add(OK, "shop", "checkouts do not open: %s", p.Mismatch)
	}
	if p.NotSold != "" { // OK, because most shops have such products
		all.add(OK, "products", "products that cannot be bought: %s; cartd products check gives examples", p.NotSold)
	}
	if p.KeptLimits != "" {
		all.add(AtRisk, "limits", "the products file has lost the column sales_limit, so a restart would lift the limits of %s; "+
			"restore the column; an empty cell lifts a limit", p.KeptLimits)
	}
	for _, note := range p.LimitNotes { // OK, because it may be intended
		all.add(OK, "limits", "%s", note)
	}
	for _, e := range p.Endpoints {
		all.quoteCapacity(doc, e)
		switch {
		case e.LastError == "" || doc.since(e.LastErrorAt) > recentFailure:
		case !p.Sample && !e.FailingSince.IsZero() && e.LastErrorAt.Sub(e.FailingSince) >= transientLimit:
			all.add(AtRisk, "shop", "%s endpoint failing for %s, so %s: %s", e.Name, doc.age(e.FailingSince), e.consequence(), e.LastError)
		default:
			all.add(OK, "shop", "%s request failed %s ago: %s", e.Name, doc.age(e.LastErrorAt), e.LastError)
		}
	}
}

// quoteCapacity adds notes about a back end that cannot take all quotes. They are OK, because restarting a node does no harm.
func (all *findings) quoteCapacity(doc *Document, e Endpoint) {
	isRecent := func(t time.Time) bool { return !t.IsZero() && doc.since(t) <= recentFailure }

	if isRecent(e.LastHeld) {
		all.add(OK, "shop", "the shop's back end is the bottleneck, so some carts show no total, and buyers go first; "+
			"give it more workers, or speed up its quote endpoint%s", e.describeLimit())
	}
	if isRecent(e.LastBusy) {
		all.add(OK, "shop", "the quote endpoint keeps answering 429 or 503; if it is overloaded, "+
			"set a lower --quote-concurrency, so that buyers go first%s", e.describeLimit())
	}
}

// describeLimit returns the end of a note, with the limit on display quotes.
func (e Endpoint) describeLimit() string {
	switch {
	case e.Concurrency == 0: // releases before 0.8.0 still link, and do not report it
		return ""
	case e.FixedConcurrency:
		return fmt.Sprintf(" (limit on quotes in flight: %d, fixed by --quote-concurrency)", e.Concurrency)
	}
	return fmt.Sprintf(" (limit on quotes in flight: %d, adaptive)", e.Concurrency)
}

package status

import (
	"fmt"
	"io"
)

// writePricing prints one line with the totals of each of the shop's endpoints that any node has, and one for payments.
func writePricing(w io.Writer, up []Reading) {
	type totals struct {
		configured       bool
		requests, failed int64
		seconds          float64
		hits, lookups    int64
	}
	var catalog, quote totals
	var payments Payments
	for _, r := range up {
		if c := r.Status.Checkout; c != nil {
			payments.Started += c.Payments.Started
			payments.Completed += c.Payments.Completed
			payments.Failed += c.Payments.Failed
			payments.Pending = max(payments.Pending, c.Payments.Pending) // all nodes count the same ledger
		}
		p := r.Status.Pricing
		if p == nil {
			continue
		}
		quote.hits += int64(p.CachedQuotes)
		quote.lookups += int64(p.Quotes)
		if c := p.Cache; c != nil {
			catalog.hits += c.Hits
			catalog.lookups += c.Hits + c.Expired + c.Misses
		}
		for _, e := range p.Endpoints {
			t := &quote
			if e.Name == "catalog" {
				t = &catalog
			}
			t.configured = t.configured || !p.Sample || e.Requests > 0
			t.requests, t.seconds = t.requests+e.Requests, t.seconds+e.Seconds
			for _, n := range e.Errors {
				t.failed += n
			}
		}
	}
	write := func(name string, t totals) {
		if !t.configured {
			return
		}
		fmt.Fprintf(w, "%s endpoint: %d requests, %d failed", name, t.requests, t.failed)
		if t.requests > 0 {
			fmt.Fprintf(w, ", %s on average", InWords(seconds(t.seconds/float64(t.requests))))
		}
		if t.lookups > 0 {
			fmt.Fprintf(w, "; %d%% cache hits", 100*t.hits/t.lookups)
		}
		fmt.Fprintln(w)
	}
	write("catalog", catalog)
	write("quote", quote)
	if payments != (Payments{}) {
		fmt.Fprintf(w, "payment attempts: %d started, %d completed, %d failed; %d pending\n",
			payments.Started, payments.Completed, payments.Failed, payments.Pending)
	}
}

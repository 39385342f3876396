package status

import (
	"strings"
	"testing"
	"time"
)

// failing gives the node a quote endpoint that has been failing since the first time, and last failed at the second.
func failing(doc *Document, since, last time.Duration) *Pricing {
	doc.Pricing = &Pricing{Endpoints: []Endpoint{{Name: "quote", LastError: "status 502", FailingSince: doc.Time.Add(-since), LastErrorAt: doc.Time.Add(-last)}}}
	return doc.Pricing
}

func TestJudgePricing(t *testing.T) {
	for name, test := range map[string]struct {
		change func(*Document)
		level  Level
		want   string
	}{
		"outage":      {func(d *Document) { failing(d, 40*time.Second, 0) }, AtRisk, "quote endpoint failing for 40s, so checkouts may not open: status 502"},
		"one failure": {func(d *Document) { failing(d, 40*time.Second, 40*time.Second) }, OK, "quote request failed 40s ago: status 502"},
		"recovered":   {func(d *Document) { failing(d, 0, time.Second).Endpoints[0].FailingSince = time.Time{} }, OK, "quote request failed 1s ago"},
		"idle since":  {func(d *Document) { failing(d, time.Hour, 2*time.Minute) }, OK, ""},
		"sample shop": {func(d *Document) { failing(d, time.Hour, 0).Sample = true }, OK, "quote request failed"},
		"mismatch":    {func(d *Document) { d.Pricing = &Pricing{Mismatch: "why"} }, OK, "checkouts do not open: why"},
		"kept limits": {func(d *Document) { d.Pricing = &Pricing{KeptLimits: "SHOE"} }, AtRisk, "the products file has lost the column"},
		"overdue":     {func(d *Document) { d.Checkout = &Checkout{Payments: Payments{Overdue: 2}} }, OK, "attempts still pending after their checkout expired: 2"},
	} {
		doc := healthy()
		test.change(doc)
		var got Finding
		if all := Judge(doc); len(all) > 0 {
			got = all[0]
		}
		if got.Level != test.level || !strings.HasPrefix(got.Says, test.want) || (got.Says == "") != (test.want == "") {
			t.Errorf("%s: got %+v, want %v and %q", name, got, test.level, test.want)
		}
	}
}

func TestSummaryAddsUpEndpoints(t *testing.T) {
	doc := healthy()
	doc.Pricing = &Pricing{
		Endpoints: []Endpoint{{Name: "catalog", Requests: 10, Seconds: 0.5, Errors: map[string]int64{"timeout": 1, "status": 2}}, {Name: "quote"}},
		Cache:     &CatalogCache{Hits: 30, Expired: 4, Misses: 6},
	}
	doc.Checkout = &Checkout{Payments: Payments{Started: 4, Completed: 2, Failed: 1, Pending: 2}}
	var b strings.Builder
	writePricing(&b, []Reading{{Status: doc}, {Status: doc}, {Status: healthy()}})
	const want = "catalog endpoint: 20 requests, 6 failed, 50ms on average; 75% cache hits\nquote endpoint: 0 requests, 0 failed\n" +
		"payment attempts: 8 started, 4 completed, 2 failed; 2 pending\n"
	if b.String() != want {
		t.Errorf("got\n%swant\n%s", &b, want)
	}
}

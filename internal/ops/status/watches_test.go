package status

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func TestWatchFindings(t *testing.T) {
	now := healthy().Time
	refunds := []Refund{
		{Checkout: "first", Attempt: 2, Reference: "cs_1", Withheld: true},
		{Checkout: "owed", Attempt: 1, Reference: "cs_2"},
		{Checkout: "second", Attempt: 1, Reference: "cs_3", Withheld: true},
	}
	hourAgo := now.Add(-time.Hour)
	const (
		accepted = "ok: being processed by the provider: 1"
		withheld = "ok: withheld, because they may have paid for orders"
		first    = `ok: withheld: checkout first, attempt 2, reference "cs_1"`
		second   = `ok: withheld: checkout second, attempt 1, reference "cs_3"`
	)
	for name, c := range map[string]struct {
		watches Watches
		want    []string
	}{
		"no endpoint":     {Watches{}, nil},
		"live":            {Watches{HasEndpoint: true, Live: 3}, nil},
		"live, unchecked": {Watches{Live: 3}, []string{"ok: watched payments: 3; this node cannot end them, because it lacks --payment-url"}},
		"a new refund":    {Watches{HasEndpoint: true, Owed: 1, OldestOwed: now.Add(-time.Minute)}, nil},
		"a late refund":   {Watches{HasEndpoint: true, Owed: 2, OldestOwed: now.Add(-7 * time.Minute)}, []string{"at risk: owed to shoppers: 2"}},
		"withheld":        {Watches{HasEndpoint: true, Withheld: 2, Refunds: refunds}, []string{withheld, first, second}},
		"accepted":        {Watches{Owed: 1, OldestOwed: hourAgo, Processing: 1}, []string{accepted}},
		"accepted and new": {
			Watches{Owed: 2, OldestOwed: hourAgo, Processing: 1, OldestUnaccepted: now.Add(-time.Minute)},
			[]string{accepted},
		},
		"accepted and late": {
			Watches{Owed: 3, OldestOwed: hourAgo, Processing: 1, OldestUnaccepted: now.Add(-7 * time.Minute)},
			[]string{"at risk: owed to shoppers: 2, the oldest for 7", accepted},
		},
		"advice": {
			Watches{HasEndpoint: true, Withheld: 1, Refunds: refunds[:1]},
			[]string{withheld + ": 1; refund each at the provider, unless this payment paid for one of your orders", first},
		},
		"many withheld": {
			Watches{HasEndpoint: true, Withheld: 9, Refunds: refunds},
			[]string{withheld, first, second, "ok: withheld, but not listed here: 7"},
		},
	} {
		doc := healthy()
		doc.Checkout = &Checkout{Watches: c.watches}
		got := Judge(doc)
		if !slices.EqualFunc(got, c.want, func(f Finding, want string) bool { return strings.HasPrefix(f.Level.String()+": "+f.Says, want) }) {
			t.Errorf("%s: got %v, want %q", name, got, c.want)
		}
	}
}

func TestSlowPaymentsAreNotOverdue(t *testing.T) {
	doc := healthy()
	doc.Checkout = &Checkout{Payments: Payments{Overdue: 2, Slow: 2}}
	if got := Judge(doc); len(got) > 0 {
		t.Errorf("got %v with only slow payments", got)
	}
	doc.Checkout.Payments.Overdue++
	if got := Judge(doc); len(got) != 1 || !strings.HasSuffix(got[0].Says, "expired: 1") {
		t.Errorf("got %v with one other payment", got)
	}
}

func TestPaymentEndpointIsReportedApart(t *testing.T) {
	doc := healthy()
	doc.Pricing = &Pricing{Endpoints: []Endpoint{{
		Name: PaymentEndpoint, Requests: 4, Errors: map[string]int64{"status": 3},
		LastError: "status 500", LastErrorAt: doc.Time, FailingSince: doc.Time.Add(-time.Minute),
	}}}
	if got := Judge(doc); len(got) != 1 || got[0].Level != AtRisk || !strings.Contains(got[0].Says, "so shoppers may be unable to pay") {
		t.Errorf("got %v", got)
	}
	var out strings.Builder
	writePricing(&out, []Reading{{Status: doc}})
	if got := out.String(); !strings.HasPrefix(got, "payment endpoint: 4 requests, 3 failed") || strings.Contains(got, "quote") {
		t.Errorf("got the summary %q", got)
	}
}

package status

import (
	"slices"
	"testing"
	"time"
)

func TestDroppedOrdersAreNoted(t *testing.T) {
	doc := healthy()
	doc.Checkout = new(Checkout)
	if got := Judge(doc); len(got) > 0 {
		t.Errorf("got %v without dropped orders", got)
	}

	doc.Checkout.Webhooks.DroppedOrders = Orders{Count: 3, Oldest: doc.Time.Add(-100 * time.Millisecond)}
	want := Finding{Level: OK, About: "webhooks", Says: "paid orders dropped after a 410: 3; " +
		"see cartd checkouts list --completed-from 2026-03-01T11:59:59Z, or resend the ids in the log"}
	if got := Judge(doc); !slices.Equal(got, []Finding{want}) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestWebhookFindings(t *testing.T) {
	recent := healthy().Time.Add(-time.Minute)
	for says, webhooks := range map[string]Webhooks{
		"": {Unsent: 2, OldestUnsent: recent, Failed: 4}, // as release 0.6.0 reports failures
		"failed and waiting for a retry: 1 (status 403); see cartd webhooks list": {
			Unsent: 2, OldestUnsent: recent, Retrying: 1, RetryCause: "status 403",
		},
		"paid orders answered with a web page: 2; check that they arrived: " +
			"see cartd checkouts list --completed-from 2026-03-01T11:59:00Z, or resend the ids in the log": {
			UnconfirmedOrders: Orders{Count: 2, Oldest: recent},
		},
	} {
		doc := healthy()
		doc.Checkout = &Checkout{Webhooks: webhooks}
		var want []Finding
		if says != "" {
			want = []Finding{{Level: OK, About: "webhooks", Says: says}}
		}
		if got := Judge(doc); !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	}
}

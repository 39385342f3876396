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

	doc.Checkout.Webhooks.DroppedOrders = DroppedOrders{Count: 3, Oldest: doc.Time.Add(-100 * time.Millisecond)}
	want := Finding{Level: OK, About: "webhooks", Says: "paid orders dropped after a 410: 3; " +
		"see cartd checkouts list --completed-from 2026-03-01T11:59:59Z, or resend the ids in the log"}
	if got := Judge(doc); !slices.Equal(got, []Finding{want}) {
		t.Errorf("got %v, want %v", got, want)
	}
}

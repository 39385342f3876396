package handbook

import (
	"fmt"
	"net/http"
	"path"
	"time"

	"cartd/test/internal/harness"
)

// refundsFail is the drill for the refunds of the payment endpoint.
func refundsFail(in *incident) {
	endpoint := harness.StartPaymentEndpoint(in.t)
	s := in.site(2, append(endpoint.Args(), "--drain-time", "0s")...)
	in.start(s)
	p := s.Machines[0].Process
	startPayment := func() (checkout string) {
		const priced = `{"currency":"EUR","line_items":[{"sku":"MUG","unit_price":{"amount":1400,"currency":"EUR"}}]}`
		cart := "/v1/carts/" + p.MustDo("POST", "/v1/carts", priced).Cart.ID
		harness.Await(in.t, "a checkout opens", func() bool {
			opened := p.OfferAll(cart)
			checkout = "/v1/checkouts/" + opened.Cart.ID
			return opened.Status < http.StatusBadRequest
		})
		postUntil(p, http.StatusOK, checkout+"/pay", "")
		return checkout
	}
	payCanceledCheckout := func() string {
		checkout := startPayment()
		endpoint.Report("cancel", "paid")
		postUntil(p, http.StatusOK, checkout+"/cancel", "")
		return checkout
	}

	in.goToSection("A refund fails")
	endpoint.Report("refund", "")
	checkout := payCanceledCheckout()
	in.awaitText(func() string { return string(p.Must("POST", checkout+"/settle", "").Body) }, "status 500")
	in.awaitOutput(p.Output, "cannot refund a payment")
	s.SQL("UPDATE cartd_ledger_watches SET refund_since = refund_since - 3600000")
	in.awaitStatus("owed to shoppers")
	in.awaitFiring("CartdRefundFailing")
	endpoint.Report("refund", "processing")
	postUntil(p, http.StatusOK, checkout+"/settle", "")
	in.awaitStatus("being processed by the provider")
	in.awaitOK()
	in.awaitCleared("CartdRefundFailing")
	endpoint.Report("refund", "failed")
	postUntil(p, http.StatusOK, checkout+"/settle", "")
	in.awaitNoRefunds(s)

	in.goToSection("A refund is withheld")
	refunds := endpoint.Calls("refund")
	checkout = payCanceledCheckout()
	// This row records that a loss was accepted after the attempt started.
	s.SQL(fmt.Sprintf("INSERT INTO cartd_ledger_searches (region, through) VALUES ('cartd:accepted', %d)", time.Now().UnixMilli()))
	postUntil(p, http.StatusOK, checkout+"/settle", "")
	in.awaitStatus("withheld, because they may have paid for orders")
	in.awaitText(in.status, "checkout "+path.Base(checkout)+`, attempt 1, reference "cs_1"`)
	if got := endpoint.Calls("refund"); got != refunds {
		in.t.Errorf("got %d calls for a withheld refund", got-refunds)
	}
	in.awaitFiring("CartdRefundWithheld")
	endpoint.Report("cancel", "failed") // staff have refunded it
	in.awaitNoRefunds(s)

	// The drill ends with no alert firing, although this debit is overdue.
	for _, action := range []string{"create", "status", "cancel"} {
		endpoint.Report(action, "processing")
	}
	startPayment()
	s.SQL("UPDATE cartd_ledger_reservations SET expires_at = started_at")
	harness.Await(in.t, "the debit is overdue", func() bool { return s.Machines[0].Status().Checkout.Payments.Overdue == 1 })
}

// awaitNoRefunds waits until no node reports an open refund. It makes the watches due, instead of waiting for their schedule.
func (in *incident) awaitNoRefunds(s *harness.Site) {
	in.t.Helper()
	harness.Await(in.t, "no refund is open", func() bool {
		s.SQL("UPDATE cartd_ledger_watches SET due_at = 1, quiet_since = 1 WHERE due_at IS NOT NULL")
		var open int64
		for _, m := range s.Machines { // the counts of one node may predate the refund
			watches := m.Status().Checkout.Watches
			open += watches.Owed + watches.Withheld
		}
		return open == 0
	})
}

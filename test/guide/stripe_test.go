//go:build release && unix

package guide

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"cartd/api/client"
	"cartd/internal/testutil"
	"cartd/test/internal/harness"
)

const (
	stripeWebhookSecret = "whsec_fake"
	completed           = "checkout.session.completed"
)

var paid = session{status: "complete", intent: "succeeded"}

// stripeShop is the project of docs/stripe.md.
type stripeShop struct {
	*project
	stripe *fakeStripe
}

// TestStripe follows both pages, with Stripe's own library and a recent Django.
func TestStripe(t *testing.T) {
	s := stripeShop{newDjangoProject(t, testutil.PinnedTool(t, "django-python"), firstShopGuide, stripeGuide), startFakeStripe(t)}
	s.start()
	s.stop()
	s.useFake()
	s.start()
	s.wantPurchase()

	// The page's last step adds Stripe's webhook.
	s.stop()
	s.start()
	s.wantAllFollowed()
	s.wantOrderFromWebhook()
	s.wantWorkerReleased()
	s.wantSilentStripeAbandoned()
	s.wantRefund()
	s.wantUnknownPaymentsLogged()
	s.wantAmounts()
	s.wantStates()
	s.wantFreeOrder()
	if orders := s.orders(); len(orders) != 3 {
		t.Errorf("got the orders %+v, want 3", orders)
	}
	s.run("(set -a; . cartd-setup/etc/cartd.env; cartd check)")
}

// useFake makes Stripe's library send its requests to the fake.
func (s stripeShop) useFake() {
	const settings = "mysite/settings.py"
	s.write(settings, s.read(settings)+fmt.Sprintf("import stripe\nstripe.api_base = %q\n", s.stripe.url))
}

func (s stripeShop) wantPurchase() {
	guest := s.guest()
	if got := guest.expect("unpaid", "pay", "{}"); got.Message == nil || *got.Message != "Please accept the terms." {
		s.t.Errorf("without the terms: got %+v", got)
	}
	replaced := *guest.expect("action-required", "pay", `{"fields":{"terms":"old"}}`).URL
	page := guest.pay()
	if got := s.stripe.get(replaced).status; got != "expired" {
		s.t.Errorf("the replaced page is %s, want it expired", got)
	}
	created := s.stripe.get(page)
	returns := created.form.Get("success_url") == guest.returnURL() && created.form.Get("cancel_url") == guest.returnURL()
	if !returns || created.amount != mugTotal {
		s.t.Errorf("the session was created with %v", created.form)
	}
	guest.expect("action-required", "settle", "")
	s.stripe.set(page, paid)
	guest.expect("completed", "settle", "")
	s.awaitOrder(guest.checkout)
}

// wantOrderFromWebhook has a shopper pay and never return.
func (s stripeShop) wantOrderFromWebhook() {
	guest := s.guest()
	page := guest.pay()
	metadata := fmt.Sprintf(`{"cartd_checkout":%q}`, s.stripe.get(page).form.Get("metadata[cartd_checkout]"))

	s.stripe.set(page, session{down: true})
	s.wantEvent(http.StatusInternalServerError, stripeWebhookSecret, completed, metadata)
	s.stripe.set(page, paid)
	s.wantEvent(http.StatusBadRequest, "whsec_other", completed, metadata)
	s.wantEvent(http.StatusOK, stripeWebhookSecret, completed, "{}")
	s.wantEvent(http.StatusOK, stripeWebhookSecret, completed, `{"cartd_checkout":"AAAAAAAAAAAAAAAAAAAAAA"}`)
	s.wantEvent(http.StatusOK, stripeWebhookSecret, "customer.created", "null")
	s.wantEvent(http.StatusOK, stripeWebhookSecret, completed, metadata)

	read := harness.Expect(s.t, http.StatusOK, s.node, "GET", "/v1/checkouts/"+guest.checkout, "", guest.as...)
	if harness.Decode[client.Checkout](s.t, read).State != "completed" {
		s.t.Errorf("after Stripe's webhook, the checkout is %s", read.Body)
	}
	s.awaitOrder(guest.checkout)
}

// wantWorkerReleased sends an event while the payment endpoint cannot respond, as when webhooks occupy all workers.
func (s stripeShop) wantWorkerReleased() {
	guest := s.guest()
	s.stripe.set(guest.pay(), paid)
	metadata := fmt.Sprintf(`{"cartd_checkout":%q}`, guest.checkout)

	s.stripe.whileStalled(func() {
		// A webhook that waits until the node gives up returns 500.
		if got := s.sendEvent(stripeWebhookSecret, completed, metadata); got != http.StatusServiceUnavailable {
			s.t.Errorf("while the payment endpoint is stalled: got %d, want 503", got)
		}
	})
	s.awaitOrder(guest.checkout)
	s.wantEvent(http.StatusOK, stripeWebhookSecret, completed, metadata)
}

// wantSilentStripeAbandoned needs the endpoint's response while Stripe gives none. With the library's defaults, the request times out.
func (s stripeShop) wantSilentStripeAbandoned() {
	reference := s.create(mugTotal, "EUR").Reference

	s.stripe.whileStalled(func() {
		if got := s.act("status", reference); got != "error" {
			s.t.Errorf("while Stripe is silent: got the state %q, want an error", got)
		}
	})
}

// wantUnknownPaymentsLogged reports payments whose checkout or attempt the ledger does not have, as after a restore.
func (s stripeShop) wantUnknownPaymentsLogged() {
	const lost = "AAAAAAAAAAAAAAAAAAAAAQ"
	paidSession := func() string {
		id := s.create(mugTotal, "EUR").Reference
		s.stripe.set(id, paid)
		return id
	}
	guest := s.guest()
	replaced := *guest.expect("action-required", "pay", `{"fields":{"terms":"old"}}`).URL
	for name, c := range map[string]struct {
		checkout, session, status string
		logged                    bool
	}{
		"lost checkout":      {lost, paidSession(), "paid", true},
		"lost first attempt": {s.guest().checkout, paidSession(), "paid", true},
		"lost later attempt": {guest.checkout, paidSession(), "paid", true},
		"lost, but unpaid":   {lost, s.create(mugTotal, "EUR").Reference, "unpaid", false},
		"earlier attempt":    {guest.checkout, path.Base(replaced), "paid", false},
		"latest attempt":     {guest.checkout, path.Base(guest.pay()), "paid", false},
	} {
		metadataAndMore := fmt.Sprintf(`{"cartd_checkout":%q},"id":%q,"payment_status":%q`, c.checkout, c.session, c.status)
		s.wantEvent(http.StatusOK, stripeWebhookSecret, completed, metadataAndMore)
		logged := strings.Contains(s.read("django.log"), "payment "+c.session+" of checkout "+c.checkout)
		if refunds := s.stripe.get(c.session).refunds; logged != c.logged || len(refunds) > 0 {
			s.t.Errorf("%s: logged: %t, refunds: %v", name, logged, refunds)
		}
	}
}

// wantEvent requires a status for an event. Like Stripe, it repeats the event after a 503, which a slow machine can cause.
func (s stripeShop) wantEvent(want int, secret, kind, metadata string) {
	s.t.Helper()
	const maxDeliveries = 5
	var got int
	for range maxDeliveries {
		got = s.sendEvent(secret, kind, metadata)
		if got != http.StatusServiceUnavailable {
			break
		}
	}
	if got != want {
		s.t.Errorf("%s with %s: got %d, want %d", kind, metadata, got, want)
	}
}

// sendEvent sends a webhook as Stripe would, and returns the status.
func (s stripeShop) sendEvent(secret, kind, metadata string) int {
	body := fmt.Sprintf(`{"object":"event","type":%q,"data":{"object":{"metadata":%s}}}`, kind, metadata)
	now := time.Now().Unix()
	mac := hmac.New(sha256.New, []byte(secret))
	mac.Write(fmt.Appendf(nil, "%d.%s", now, body))
	header := http.Header{"Stripe-Signature": {fmt.Sprintf("t=%d,v1=%x", now, mac.Sum(nil))}}
	status, _ := s.send("/stripe/webhook", body, header)
	return status
}

// wantRefund has a payment succeed after staff have canceled its checkout.
func (s stripeShop) wantRefund() {
	guest := s.guest()
	page := guest.pay()
	s.stripe.set(page, session{status: "complete", intent: "processing"})
	guest.expect("processing", "settle", "")
	guest.withKey().post("cancel", "")
	s.stripe.set(page, paid)
	// A scheduled check may overlap these. Stripe then rejects the second refund, and the node asks again.
	for range 2 {
		harness.Expect(s.t, http.StatusOK, s.node, "POST", "/v1/checkouts/"+guest.checkout+"/settle", "", guest.withKey().as...)
	}
	if got := s.stripe.get(page).refunds; !slices.Equal(got, []refund{{mugTotal, "succeeded"}}) {
		s.t.Errorf("got the refunds %v, want one of the total", got)
	}
}

func (s stripeShop) create(amount int64, currency string) reply {
	return s.ask(object{
		"action": "create", "checkout_id": "ID", "fields": object{"terms": "on"},
		"checkout": object{"total": object{"amount": amount, "currency": currency}},
	})
}

func (s stripeShop) act(action, reference string) string {
	return s.ask(object{"action": action, "checkout_id": "ID", "reference": reference}).State
}

func (s stripeShop) wantAmounts() {
	const refused = 0
	for _, c := range []struct {
		currency     string
		amount, want int64
	}{
		{"EUR", 1400, 1400},
		{"JPY", 500, 500},
		{"HUF", 1045, 1045},
		{"KWD", 5120, 5120},
		{"ISK", 12_900, 1_290_000},
		{"UGX", 5000, 500_000},
		{"MGA", 500_000, 5000},
		{"KWD", 5124, refused},
		{"MGA", 500_020, refused},
		{"MGA", 20, refused},
		{"EUR", smallestTotal - 1, refused},
		{"EUR", largestTotal + 1, refused},
	} {
		got := s.create(c.amount, c.currency)
		if c.want == refused || got.State != "open" {
			if c.want != refused || got.State != "failed" || got.Message == "" {
				s.t.Errorf("%d %s: got %+v", c.amount, c.currency, got)
			}
			continue
		}
		created := s.stripe.get(got.Reference)
		if created.amount != c.want || created.form.Get("line_items[0][price_data][currency]") != strings.ToLower(c.currency) {
			s.t.Errorf("%d %s: the session was created with %v, want the amount %d", c.amount, c.currency, created.form, c.want)
		}
	}
	if got := s.create(1400, "XTS"); got.State != "error" {
		s.t.Errorf("with a currency that Stripe rejects: got %+v, want an error", got)
	}
}

func (s stripeShop) wantStates() {
	const total = 1000
	paidWith := func(newRefund string, refunds ...refund) session {
		return session{status: "complete", intent: "succeeded", newRefund: newRefund, refunds: refunds}
	}
	for name, c := range map[string]struct {
		session session
		want    string // after status, cancel, refund and another refund
		refunds int    // in the end
	}{
		"untouched":         {session{status: "open"}, "open failed failed failed", 0},
		"declined card":     {session{status: "open", intent: "requires_payment_method"}, "open failed failed failed", 0},
		"expired":           {session{status: "expired"}, "failed failed failed failed", 0},
		"debit in progress": {session{status: "complete", intent: "processing"}, "processing processing processing processing", 0},
		"unpaid voucher":    {session{status: "complete", intent: "requires_action"}, "processing processing processing processing", 0},
		"failed debit":      {session{status: "complete", intent: "requires_payment_method"}, "failed failed failed failed", 0},
		"paid":              {paid, "paid paid failed failed", 1},
		"slow refund":       {paidWith("pending"), "paid paid processing processing", 1},
		"rejected refund":   {paidWith("rejected"), "paid paid error error", 0},
		"failed refund":     {paidWith("", refund{total, "failed"}), "paid paid failed failed", 2},
		"partly refunded":   {paidWith("", refund{300, "succeeded"}), "paid paid failed failed", 2},
		"refunded by staff": {paidWith("", refund{total, "succeeded"}), "failed failed failed failed", 1},
		"Stripe is down":    {session{down: true}, "error error error error", 0},
	} {
		id := s.create(total, "EUR").Reference
		s.stripe.set(id, c.session)
		var states []string
		for _, action := range []string{"status", "cancel", "refund", "refund"} {
			states = append(states, s.act(action, id))
		}
		if got, refunds := strings.Join(states, " "), s.stripe.get(id).refunds; got != c.want || len(refunds) != c.refunds {
			s.t.Errorf("%s: got %q and the refunds %v, want %q and %d refunds", name, got, refunds, c.want, c.refunds)
		}
	}
	// A key of another account, or of test mode, finds no session. That must not count as a failed payment.
	if got := s.act("cancel", "cs_unknown"); got != "error" {
		s.t.Errorf("an unknown session is %s, want an error", got)
	}
}

// wantFreeOrder also requires "failed" after a cancellation. With "paid", the node would ask for a refund again and again.
func (s stripeShop) wantFreeOrder() {
	created := s.create(0, "EUR")
	got := []string{created.State, s.act("status", created.Reference), s.act("cancel", created.Reference), s.act("refund", created.Reference)}
	if want := []string{"paid", "paid", "failed", "failed"}; !slices.Equal(got, want) {
		s.t.Errorf("a total of zero: got %v, want %v", got, want)
	}
}

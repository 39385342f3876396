//go:build release && unix

package guide

import (
	"net/http"
	"net/url"
	"os/exec"
	"strings"
	"testing"
	"time"

	"cartd/internal/testutil"
	"cartd/test/internal/harness"
)

// debianPython is the interpreter that has Debian's packages. Another one may come first on the PATH.
const debianPython = "/usr/bin/python3"

// TestFirstShop follows the page with its test bank, on the oldest Django that a reader is likely to have.
func TestFirstShop(t *testing.T) {
	if err := exec.Command(debianPython, "-c", "import django, jwt").Run(); err != nil {
		testutil.Missing(t, "python3-django and python3-jwt are not installed")
	}
	testFirstShop(t, newDjangoProject(t, debianPython, firstShopGuide))
}

func TestRails(t *testing.T) {
	testFirstShop(t, newRailsProject(t))
}

func testFirstShop(t *testing.T, p *project) {
	p.start()
	_, page := submit(t, http.DefaultClient, p.url, nil)
	for _, want := range []string{`src="` + p.node.API + `/cartd.js"`, `name="cartd-jwt" content=""`, "<cartd-cart pay "} {
		if !strings.Contains(page, want) {
			t.Errorf("a guest's page lacks %s:\n%s", want, page)
		}
	}

	guest := p.guest()
	guest.pressAtBank(guest.pay(), "decline")
	guest.expect("unpaid", "settle", "")
	guest.pressAtBank(guest.pay(), "pay")
	guest.expect("completed", "settle", "")
	if order := p.awaitOrder(guest.checkout); order.Total.Amount != mugTotal || order.CustomerID != nil {
		t.Errorf("the guest's order is %+v", order)
	}

	ada := p.customer()
	ada.pressAtBank(ada.pay(), "pay")
	ada.expect("completed", "settle", "")
	if order := p.awaitOrder(ada.checkout); order.CustomerID == nil || *order.CustomerID != "1" {
		t.Errorf("the customer's order is %+v", order)
	}

	wantLatePaymentRefunded(p)
	wantSignaturesChecked(p)
	wantQuotes(p)
	orders := p.orders()
	if len(orders) != 2 {
		t.Errorf("got the orders %+v, want those of the guest and the customer", orders)
	}
	for number := range orders {
		p.wantEmails(1, "Subject: Order "+number)
	}
	p.wantEmails(2, "To: ada@shop.example")
	wantConfirmedOnce(p)
	p.followThrough("cartd check")
	p.wantAllFollowed()
}

func (s shopper) pressAtBank(page, button string) {
	s.t.Helper()
	submit(s.t, http.DefaultClient, page, nil)
	if arrived, _ := submit(s.t, http.DefaultClient, page, url.Values{button: {""}}); arrived != s.returnURL() {
		s.t.Errorf("the bank sent the shopper to %s, want %s", arrived, s.returnURL())
	}
}

// wantLatePaymentRefunded has staff cancel a checkout that is paid, before the node has heard of the payment.
func wantLatePaymentRefunded(p *project) {
	late := p.guest()
	late.pressAtBank(late.pay(), "pay")
	status := map[string]any{"action": "status", "checkout_id": late.checkout, "idempotency_key": "cartd_" + late.checkout + "_1"}
	late.withKey().post("cancel", "")
	late.withKey().expect("closed", "settle", "")
	// Only a refund turns a payment of the test bank from paid to failed.
	if got := p.ask(status); got.State != "failed" {
		p.t.Errorf("the late payment is %s, want it refunded", got.State)
	}
}

// wantQuotes changes one detail of a complete cart at a time, as a caller of the API can.
func wantQuotes(p *project) {
	for change, want := range map[string]struct {
		total   int64
		refusal string // the code of the quote's error
	}{
		`{"shipping_option":"express"}`:                         {1400 + 1200, ""},
		`{"shipping_option":null}`:                              {1400, "shipping_missing"},
		`{"shipping_option":"free"}`:                            {1400, "shipping_missing"},
		`{"email":null}`:                                        {1400, "address_missing"},
		`{"shipping_address":{"line1":"Rue 1","country":"FR"}}`: {1400, "address_missing"},
	} {
		created := harness.Expect(p.t, http.StatusCreated, p.node, "POST", "/v1/carts", `{"currency":"EUR"}`)
		cart, as := "/v1/carts/"+created.Cart.ID, []string{"Cart-Token", created.Cart.Token}
		harness.Expect(p.t, http.StatusOK, p.node, "POST", cart+"/line-items", `{"sku":"MUG"}`, as...)
		harness.Expect(p.t, http.StatusOK, p.node, "PATCH", cart, delivery, as...)
		seen := harness.Expect(p.t, http.StatusOK, p.node, "PATCH", cart, change, as...)
		as = append(as, "Cart-Context", seen.Header.Get("Cart-Context"))
		opened := p.node.Must("POST", cart+"/checkout", harness.ExpectedTotal(want.total), as...)
		wantStatus := http.StatusCreated
		if want.refusal != "" {
			wantStatus = http.StatusConflict
		}
		if opened.Status != wantStatus || !strings.Contains(string(opened.Body), want.refusal) {
			p.t.Errorf("%s: got %d %s, want %d %s", change, opened.Status, opened.Body, wantStatus, want.refusal)
		}
	}
}

func wantSignaturesChecked(p *project) {
	t, secret := p.t, p.secret("CARTD_WEBHOOK_SECRET")
	body := `{"type":"checkout.completed","action":"check","cart":{},"data":{"id":"unsigned"}}`
	for _, path := range []string{"/cartd/quote", "/cartd/payment", "/cartd/webhook"} {
		for name, header := range map[string]http.Header{
			"no signature":   {},
			"another secret": signature(t, harness.NewWebhookSecret(), time.Now(), body),
			"another body":   signature(t, secret, time.Now(), "{}"),
			"an old request": signature(t, secret, time.Now().Add(-time.Hour), body),
		} {
			if status, _ := p.send(path, body, header); status != http.StatusUnauthorized {
				t.Errorf("%s with %s: got %d, want 401", path, name, status)
			}
		}
	}
	rotating := signature(t, secret, time.Now(), body)
	rotating.Set("Webhook-Signature", "v1,AAAA "+rotating.Get("Webhook-Signature"))
	if status, text := p.send("/cartd/payment", body, rotating); status != http.StatusOK || text != "{}" {
		t.Errorf("with two signatures: got %d %s, want 200 {}", status, text)
	}
}

package sampleshop

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"

	"cartd/api/client"
	"cartd/api/shop"
)

func createPayment(s *Shop, cents int64, returnURL string) shop.PaymentResponse {
	return s.pay(shop.PaymentRequest{
		Action: shop.ActionCreate, CheckoutID: "ID", Amount: "18.90", Fields: map[string]string{returnField: returnURL},
		Checkout: &client.Checkout{Total: &client.Money{Amount: cents, Currency: "EUR"}},
	})
}

// visit requests a page of the bank, and submits the choice unless it is empty.
func visit(s *Shop, reference, choice string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(http.MethodGet, BankPath+reference, nil)
	if choice != "" {
		r = httptest.NewRequest(http.MethodPost, BankPath+reference, strings.NewReader("choice="+choice))
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	w := httptest.NewRecorder()
	s.ServeBank(w, r)
	return w
}

func TestBank(t *testing.T) {
	// A step is a choice on the page, an action of the endpoint, or a wait.
	for steps, want := range map[string]shop.PaymentState{
		"status":                   shop.PaymentOpen,
		"pay status":               shop.PaymentPaid,
		"pay decline cancel":       shop.PaymentPaid,
		"pay refund status":        shop.PaymentFailed,
		"decline pay status":       shop.PaymentFailed,
		"cancel pay status":        shop.PaymentFailed,
		"late cancel":              shop.PaymentProcessing,
		"late cancel wait status":  shop.PaymentPaid,
		"nonsense nonsense status": shop.PaymentOpen,
	} {
		synctest.Test(t, func(t *testing.T) {
			s := new(Shop)
			reference := createPayment(s, 1890, "").Reference
			var got shop.PaymentResponse
			for step := range strings.FieldsSeq(steps) {
				switch step {
				case "status", "cancel", "refund":
					got = s.pay(shop.PaymentRequest{Action: shop.Action(step), Reference: reference})
				case "wait":
					synctest.Sleep(LateDelay)
				default:
					visit(s, reference, step)
				}
			}
			if got.State != want || (got.OrderID != "") != (want == shop.PaymentPaid) {
				t.Errorf("%s: got %+v, want %s", steps, got, want)
			}
		})
	}
}

func TestBankReturnsToItsOwnSite(t *testing.T) {
	s := new(Shop)
	for returnURL, want := range map[string]string{
		"http://shop.test:8080/elements?language=de&cartd_checkout=old": "/elements?cartd_checkout=ID&language=de",
		"http://shop.test:8080//other.example/":                         "/other.example/?cartd_checkout=ID",
		`http://shop.test:8080/\other.example/"`:                        "/%5Cother.example/%22?cartd_checkout=ID",
	} {
		created := createPayment(s, 1890, returnURL)
		if created.URL != "http://shop.test:8080"+BankPath+created.Reference {
			t.Errorf("%s: got the page %s", returnURL, created.URL)
		}
		if page := visit(s, created.Reference, "").Body.String(); !strings.Contains(page, "18.90 EUR") || !strings.Contains(page, "Pay late") {
			t.Errorf("got the page\n%s", page)
		}
		if got := visit(s, created.Reference, "pay").Header().Get("Location"); got != want {
			t.Errorf("%s: got a redirect to %s, want %s", returnURL, got, want)
		}
	}
	if got := createPayment(s, 1890, "javascript://x/%0aalert(1)"); got.State != shop.PaymentFailed {
		t.Errorf("got %+v for a script", got)
	}
}

func TestBankForgetsOldPayments(t *testing.T) {
	s := new(Shop)
	oldest := createPayment(s, 0, "")
	if oldest.State != shop.PaymentPaid || oldest.OrderID == "" {
		t.Errorf("a total of zero: got %+v", oldest)
	}
	for range maxPayments {
		createPayment(s, 1890, "")
	}
	got := s.pay(shop.PaymentRequest{Action: shop.ActionStatus, Reference: oldest.Reference})
	if page := visit(s, oldest.Reference, "pay"); got.State != shop.PaymentFailed || page.Code != http.StatusNotFound {
		t.Errorf("got %+v, and a page with status %d", got, page.Code)
	}
}

func TestBankLeavesRealPaymentsAlone(t *testing.T) {
	got, err := new(Shop).servePayment(t.Context(), shop.PaymentRequest{Action: shop.ActionCancel, Reference: "cs_live_1"})
	if err == nil {
		t.Errorf("got %+v, want an error", got)
	}
}

func TestBankRepeatsNoOrderIDAfterARestart(t *testing.T) {
	before := createPayment(new(Shop), 0, "")
	after := createPayment(new(Shop), 0, "")
	if before.OrderID == after.OrderID {
		t.Errorf("both orders have the id %q", after.OrderID)
	}
}

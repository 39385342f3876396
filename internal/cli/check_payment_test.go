package cli

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"cartd/api/client"
	"cartd/internal/sampleshop"
	"cartd/internal/testutil/filetest"
)

// withWebhook is the flag that --payment-url needs. The command check never calls it.
const withWebhook = " --webhook-url https://shop.example/webhook"

func TestPaymentsNeedAWebhook(t *testing.T) {
	secret := "whsec_" + keygen(t)
	const payment = "--payment-url https://shop.example/pay"
	checkShop(t, secret, "--offline "+payment, 2, "--payment-url needs --webhook-url")
	checkShop(t, secret, "--offline "+payment+withWebhook, 0, "\nok\n")
	checkShop(t, secret, "--offline --dev "+payment, 0, "\nok\n")

	_, err := ParseServeFlags(strings.Fields(payment), []string{"CARTD_WEBHOOK_SECRET=" + secret, "CARTD_WEBHOOK_URL="})
	if !errors.Is(err, errNoWebhookForPayments) {
		t.Errorf("serve with an empty CARTD_WEBHOOK_URL: got %v, want %v", err, errNoWebhookForPayments)
	}
}

func TestCheckCallsPaymentEndpoint(t *testing.T) {
	shop, err := sampleshop.Start()
	if err != nil {
		t.Fatal(err)
	}
	defer shop.Close()
	flag := "--payment-url " + shop.PaymentURL() + withWebhook
	checkShop(t, shop.Secret(), flag, 0, "rejects a wrong one", "without --quote-url", "\nok\n")
	checkShop(t, "whsec_"+keygen(t), flag, 1, "check that it has the secret of --webhook-secret-file")
	checkShop(t, "whsec_"+keygen(t), flag+" --offline", 0, "without --quote-url", "\nok\n")

	var out strings.Builder
	args := "check --quote-url " + shop.QuoteURL() + " " + flag
	code := Run(t.Context(), append(strings.Fields(args), "--webhook-secret-file", filetest.New(t, shop.Secret())), nil, &out, &out)
	if code != 0 || strings.Contains(out.String(), "warning") {
		t.Errorf("a complete setup: got exit code %d and\n%s", code, &out)
	}
}

func TestCheckFindsMissingSignatureCheck(t *testing.T) {
	for second, want := range map[int]string{
		http.StatusOK:                  "the endpoint accepts a wrong signature",
		http.StatusInternalServerError: "must get a 4xx status, but the endpoint returned status 500",
	} {
		var calls atomic.Int64
		shop := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if body, _ := io.ReadAll(r.Body); string(body) != `{"type":"payment","action":"check"}` {
				t.Errorf("got the request %s", body)
			}
			if calls.Add(1) == 2 {
				w.WriteHeader(second)
			}
			_, _ = io.WriteString(w, "[]") // PHP's empty object
		}))
		checkShop(t, "whsec_"+keygen(t), "--payment-url "+shop.URL+withWebhook, 1, want)
		shop.Close()
	}
}

func TestPaymentURLIsValidated(t *testing.T) {
	secret := "whsec_" + keygen(t)
	checkShop(t, secret, "--offline --payment-url http://shop.example/pay", 2, "--payment-url is neither an https URL nor a loopback URL")
	checkShop(t, secret, "--offline --payment-url http://shop.example/pay --allow-http shop.example"+withWebhook, 0, "ok")
	checkShop(t, secret, "--offline --payment-url https://shop.example/pay --cluster-key-file "+filetest.New(t, keygen(t)), 2,
		"--payment-url needs --ledger-url")
	checkShop(t, secret, "--daily-payments -1", 2, "--daily-payments is -1")
	checkShop(t, secret, "--daily-payments 5 --dev", 2, "contradict")

	var out strings.Builder
	code := Run(t.Context(), []string{"check", "--offline", "--payment-url", "https://shop.example/pay"}, nil, &out, &out)
	if code != 2 || !strings.Contains(out.String(), "--payment-url needs --webhook-secret-file") {
		t.Errorf("without a secret: got exit code %d and\n%s", code, &out)
	}
}

func TestManagedAttemptsAreMarked(t *testing.T) {
	p := client.Payment{Attempt: 2, State: client.PaymentStatePending}
	if got := describeAttempt(p); got != "attempt 2, pending" {
		t.Errorf("a back end's attempt: got %q", got)
	}
	p.Managed = new(true)
	if got := describeAttempt(p); got != "attempt 2, pending, managed by cartd" {
		t.Errorf("a managed attempt: got %q", got)
	}
}

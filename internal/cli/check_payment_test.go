package cli

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"cartd/api"
	"cartd/internal/sampleshop"
	"cartd/internal/testutil/filetest"
)

func TestCheckCallsPaymentEndpoint(t *testing.T) {
	shop, err := sampleshop.Start()
	if err != nil {
		t.Fatal(err)
	}
	defer shop.Close()
	flag := "--payment-url " + shop.PaymentURL()
	checkShop(t, shop.Secret(), flag, 0, "rejects a wrong one", "without --webhook-url", "without --quote-url", "\nok\n")
	checkShop(t, "whsec_"+keygen(t), flag, 1, "check that it has the secret of --webhook-secret-file")
	checkShop(t, "whsec_"+keygen(t), flag+" --offline", 0, "without --webhook-url", "\nok\n")

	var out strings.Builder
	args := "check --webhook-url https://shop.example/ --quote-url " + shop.QuoteURL() + " " + flag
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
		checkShop(t, "whsec_"+keygen(t), "--payment-url "+shop.URL, 1, want)
		shop.Close()
	}
}

func TestPaymentURLIsValidated(t *testing.T) {
	secret := "whsec_" + keygen(t)
	checkShop(t, secret, "--offline --payment-url http://shop.example/pay", 2, "--payment-url is neither an https URL nor a loopback URL")
	checkShop(t, secret, "--offline --payment-url http://shop.example/pay --allow-http shop.example", 0, "ok")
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
	p := api.Payment{Attempt: 2, State: api.PaymentStatePending}
	if got := describeAttempt(p); got != "attempt 2, pending" {
		t.Errorf("a back end's attempt: got %q", got)
	}
	p.Managed = new(true)
	if got := describeAttempt(p); got != "attempt 2, pending, managed by cartd" {
		t.Errorf("a managed attempt: got %q", got)
	}
}

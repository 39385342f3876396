package cli

import (
	"strings"
	"testing"

	"cartd/internal/sampleshop"
	"cartd/internal/testutil/filetest"
)

func TestCheckSaysWhatItDidNotTest(t *testing.T) {
	shop, err := sampleshop.Start()
	if err != nil {
		t.Fatal(err)
	}
	defer shop.Close()
	check := "check --webhook-secret-file " + filetest.New(t, shop.Secret()) + " "
	payment := "--payment-url " + shop.PaymentURL() + withWebhook
	quote := "--quote-url " + shop.QuoteURL()
	login := "--jwt-issuer shop --jwt-secret-file " + filetest.New(t, keygen(t))
	for _, test := range []struct {
		args string
		want []string // besides the ports
	}{
		{"", nil},
		{"--offline", nil},
		{payment, []string{"creating, canceling or refunding a payment", "--webhook-url"}},
		{quote, []string{"a quote with an address"}},
		{"--offline " + payment + " " + quote, []string{"the shop's endpoints", "--webhook-url"}},
		{"--webhook-url " + shop.QuoteURL(), []string{"--webhook-url"}},
		{login, []string{"customers' tokens"}},
	} {
		code, stdout, stderr := cartd(t, strings.Fields(check+test.args)...)
		if code != 0 || strings.Contains(stdout, "not tested") || strings.Count(stderr, "not tested: ") != len(test.want)+1 {
			t.Errorf("%s: got exit code %d, the output\n%sand on standard error\n%s", test.args, code, stdout, stderr)
		}
		for _, want := range append(test.want, "ports") {
			if !strings.Contains(stderr, "not tested: "+want) {
				t.Errorf("%s: %q is missing from:\n%s", test.args, want, stderr)
			}
		}
	}
}

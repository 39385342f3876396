package cli

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestEraseCommands(t *testing.T) {
	const id = "p3Xk0mJ1RZ6uYw8dTq2LbA"
	for _, test := range []struct {
		args, effect, request, output string
		code                          int
	}{
		{"customers erase ada", "erased", "DELETE /v1/customers/ada", "ada is erased", 0},
		{"customers erase ada", "nothing-found", "DELETE /v1/customers/ada", "no cart or checkout was found", 0},
		{"checkouts erase --erase-options " + id, "", "POST /v1/checkouts/" + id + "/erase?erase_options=true", "is erased", 0},
	} {
		var request string
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			request = r.Method + " " + r.RequestURI
			if r.Method == http.MethodDelete {
				w.Header().Set("Cart-Erasure", test.effect)
				w.WriteHeader(http.StatusNoContent)
				return
			}
			fmt.Fprint(w, "{}")
		}))
		code, stdout, stderr := cartd(t, strings.Fields(test.args+" --url "+server.URL)...)
		server.Close()
		if code != test.code || request != test.request || !strings.Contains(stdout+stderr, test.output) {
			t.Errorf("%s: sent %s and exited with %d: %s%s", test.args, request, code, stdout, stderr)
		}
	}
}

func TestPreviewOfACustomersErasure(t *testing.T) {
	const export = `{"checkouts":[{"id":"own"}],"uncertain_checkout_ids":["doubtful"],"undelivered_checkout_ids":["unsent"]}`
	for flags, stdoutHas := range map[string]string{"--dry-run": "own", "": "except for what may be another person's: doubtful"} {
		erased := false
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodGet {
				fmt.Fprint(w, export)
				return
			}
			erased = true
			w.Header().Set("Cart-Uncertain", "doubtful")
			w.WriteHeader(http.StatusNoContent)
		}))
		code, stdout, stderr := cartd(t, strings.Fields("customers erase ada --url "+server.URL+" "+flags)...)
		server.Close()
		warned := strings.Contains(stderr, "cartd checkouts show doubtful") && strings.Contains(stderr, "unsent")
		if code != 0 || erased != (flags == "") || !warned || !strings.Contains(stdout, stdoutHas) {
			t.Errorf("%q: erased: %t, exit code %d: %s%s", flags, erased, code, stdout, stderr)
		}
	}
}

func TestCustomerCommandsNameTheIDsOfLaterMerges(t *testing.T) {
	for _, test := range []struct {
		command, stdout string
		reports         string // the methods whose responses have the header
	}{
		{"export old", "{}\n", "GET"},
		{"erase old --dry-run", "", "GET"},
		{"erase old", "old is erased\n", "GET DELETE"},
		{"erase old", "old is erased\n", "GET"}, // the DELETE was a retry
		{"erase old", "old is erased\n", "DELETE"},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if strings.Contains(test.reports, r.Method) {
				w.Header().Set("Cart-Merged-Into", "middle, auth0%7Cada")
			}
			if r.Method == http.MethodGet {
				fmt.Fprint(w, "{}")
				return
			}
			w.WriteHeader(http.StatusNoContent)
		}))
		code, stdout, stderr := cartd(t, strings.Fields("customers "+test.command+" --url "+server.URL)...)
		server.Close()
		warnings := strings.Count(stderr, "\n  middle\n  auth0|ada\n")
		if code != 0 || warnings != 1 || !strings.HasSuffix(stdout, test.stdout) {
			t.Errorf("%+v: exit code %d: %s%s", test, code, stdout, stderr)
		}
	}
}

func TestErasureWarnsOfPendingPayments(t *testing.T) {
	const warning = "its order arrives without the email and addresses:\n  debit\n"
	for _, command := range []string{"customers erase --dry-run", "customers erase", "guests erase --yes"} {
		for state, warns := range map[string]bool{"pending": true, "failed": false, "completed": false} {
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.Method == http.MethodDelete {
					w.WriteHeader(http.StatusNoContent)
					return
				}
				fmt.Fprintf(w, `{"checkouts":[{"id":"unpaid"},{"id":"debit","payment":{"state":%q}}]}`, state)
			}))
			var stdout, stderr bytes.Buffer
			args := strings.Fields(command + " a@shop.example --url " + server.URL)
			code := runWithStreams(t.Context(), args, nil, nil, &stdout, &stderr)
			server.Close()

			if code != 0 || strings.Contains(stderr.String(), warning) != warns {
				t.Errorf("%s with a %s payment: got exit code %d and\n%s", command, state, code, &stderr)
			}
		}
	}
}

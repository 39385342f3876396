package cli

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestGuests(t *testing.T) {
	const (
		found   = `{"carts":[{"id":"c1","shipping_address":{"line1":"Ada\nRoad"}}],"checkouts":[{"payment":{"state":"pending"}}]}`
		erasure = "email=a%2Bb%40shop.example"
	)
	for _, test := range []struct {
		name, args, answer, export string
		code                       int
		erased, stdout, stderr     string
	}{
		{"confirmed", "erase", "Y\n", found, 0, erasure, "is erased", `Ada\nRoad`},
		{"declined", "erase", "\n", found, 1, "", "", "payment pending"},
		{"no terminal", "erase", "", found, 1, "", "", "--yes"},
		{"script", "erase --yes --erase-options", "", found, 0, erasure + "&erase_options=true", "is erased", "c1"},
		{"no match", "erase", "", `{}`, 0, "", "", "no guest"},
		{"unknown route", "erase --yes", "", "", 1, "", "", "too old"},
		{"uncertain", "erase", "n\n", `{"carts":[{}],"uncertain_checkout_ids":["u1"]}`, 1, "", "", "cartd checkouts show u1"},
		{"only uncertain", "erase", "", `{"uncertain_cart_ids":["c2"]}`, 0, "", "", "cartd carts show c2"},
		{"same address", "erase", "n\n", `{"carts":[{}],"same_address_checkout_ids":["s1"]}`, 1, "", "", "cartd checkouts show s1"},
		{"undelivered", "erase", "n\n", `{"checkouts":[{}],"undelivered_checkout_ids":["u2"]}`, 1, "", "", "addresses:\n  u2\n\nErase"},
		{"export", "export", "yes\n", found, 0, "", `"id": "c1"`, "c1"},
		{"export declined", "export", "n\n", found, 1, "", "", "c1"},
	} {
		t.Run(test.name, func(t *testing.T) {
			var erased string
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				switch {
				case r.Method == http.MethodDelete:
					erased = r.URL.RawQuery
					w.WriteHeader(http.StatusNoContent)
				case test.export == "":
					http.Error(w, `{"type":"/problems/not-found"}`, http.StatusNotFound)
				default:
					fmt.Fprint(w, test.export)
				}
			}))
			var stdout, stderr bytes.Buffer
			args := strings.Fields("guests " + test.args + " a+b@shop.example --url " + server.URL)
			code := runWithStreams(t.Context(), args, nil, strings.NewReader(test.answer), &stdout, &stderr)
			server.Close()
			printed := strings.Contains(stdout.String(), test.stdout) && strings.Contains(stderr.String(), test.stderr)
			silent := stdout.Len() == 0
			if code != test.code || erased != test.erased || !printed || silent != (test.stdout == "") {
				t.Errorf("got exit code %d, the erasure %q, and\n%s%s", code, erased, &stdout, &stderr)
			}
		})
	}
}

func TestErasureNamesWhatStaysUncertain(t *testing.T) {
	const export = `{"carts":[{}],"uncertain_checkout_ids":["u1","u2"],"uncertain_cart_ids":["c1"]}`
	for header, want := range map[string]string{
		"":            "",
		"u1, c1":      "  cartd checkouts erase u1\n  DELETE /v1/carts/c1 (this also erases all checkouts of that cart, so check them first)\n",
		"opened-late": "  cartd checkouts erase opened-late\n",
		"u1, ...":     "  cartd checkouts erase u1\n  cartd checkouts erase u2\n  DELETE /v1/carts/c1 (this also erases all checkouts of that cart, so check them first)\n",
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodDelete {
				w.Header().Set("Cart-Uncertain", header)
				w.WriteHeader(http.StatusNoContent)
				return
			}
			fmt.Fprint(w, export)
		}))
		var stdout, stderr bytes.Buffer
		code := runWithStreams(t.Context(), []string{"guests", "erase", "--yes", "a@shop.example", "--url", server.URL}, nil, nil, &stdout, &stderr)
		server.Close()
		_, notice, _ := strings.Cut(stderr.String(), "were not erased")
		_, got, _ := strings.Cut(notice, ":\n")
		if code != 0 || stdout.String() != "a@shop.example is erased\n" || got != want {
			t.Errorf("%q: got exit code %d and\n%s%s\nwant the advice\n%s", header, code, &stdout, &stderr, want)
		}
	}
}

func TestIncompleteErasureSaysWhatIsDone(t *testing.T) {
	for _, status := range []int{http.StatusConflict, http.StatusNoContent} { // a node of 0.12.0 responds with 204
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodGet {
				fmt.Fprint(w, `{"carts":[{}]}`)
				return
			}
			w.Header().Set("Cart-Unsearched-Regions", "asia")
			w.Header().Set("Cart-Erasure", "erased")
			w.Header().Set("Cart-Options-Kept", "kept-checkout")
			w.WriteHeader(status)
			fmt.Fprint(w, `{"type":"/problems/erasure-incomplete"}`)
		}))
		var stdout, stderr bytes.Buffer
		code := runWithStreams(t.Context(), []string{"guests", "erase", "--yes", "a@shop.example", "--url", server.URL}, nil, nil, &stdout, &stderr)
		server.Close()

		for _, want := range []string{"asia", "kept-checkout", "the matches above are erased", "repeat it"} {
			if code != 1 || stdout.Len() > 0 || !strings.Contains(stderr.String(), want) {
				t.Errorf("status %d: got exit code %d and\n%s%s\nwant %q", status, code, &stdout, &stderr, want)
			}
		}
	}
}

func TestListOfCartsNamesUnsearchedRegionsOnce(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cart-Unsearched-Regions", "asia")
		if r.URL.Query().Get("cursor") == "" {
			fmt.Fprint(w, `{"carts":[],"next_cursor":"next"}`)
			return
		}
		fmt.Fprint(w, `{"carts":[]}`)
	}))
	defer server.Close()

	var stdout, stderr bytes.Buffer
	code := runWithStreams(t.Context(), []string{"carts", "list", "--url", server.URL}, nil, nil, &stdout, &stderr)
	if code != 0 || strings.Count(stderr.String(), "asia") != 1 {
		t.Errorf("got exit code %d and\n%s%s", code, &stdout, &stderr)
	}
}

func TestGuestCommandsNameUnsearchedRegions(t *testing.T) {
	const found = `{"carts":[{}]}`
	for _, test := range []struct {
		command, export string
		behindAt        string // the method whose response has the header
		warns           bool
	}{
		{"erase", `{}`, "GET", true},
		{"erase", found, "DELETE", true},
		{"erase", found, "GET", false}, // the erasure searched again
		{"export", `{}`, "GET", true},
		{"export", found, "GET", true},
		{"export", found, "", false},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == test.behindAt {
				w.Header().Set("Cart-Unsearched-Regions", "asia, us")
			}
			if r.Method == http.MethodDelete {
				w.WriteHeader(http.StatusNoContent)
				return
			}
			fmt.Fprint(w, test.export)
		}))
		var stdout, stderr bytes.Buffer
		args := []string{"guests", test.command, "--yes", "a@shop.example", "--url", server.URL}
		code := runWithStreams(t.Context(), args, nil, nil, &stdout, &stderr)
		server.Close()
		warned := strings.Contains(stderr.String(), "Repeat the command") && strings.Contains(stderr.String(), "asia, us")
		incomplete := test.command == "erase" && test.warns
		claimsErasure := strings.Contains(stdout.String(), "is erased")
		if incomplete && claimsErasure {
			t.Errorf("%+v: an incomplete erasure printed %s", test, &stdout)
		}
		if (code == 1) != incomplete || warned != test.warns || strings.Contains(stdout.String(), "asia") {
			t.Errorf("%+v: got exit code %d and\n%s%s", test, code, &stdout, &stderr)
		}
	}
}

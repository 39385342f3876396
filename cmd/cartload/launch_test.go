package main

import (
	"fmt"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"
)

// startOverseller serves a shop that has a limit of 2, but sells to everyone, and counts nothing. It loses
// the responses to completions, so only a cancellation reveals a sale.
func startOverseller(t *testing.T) string {
	return serve(t, http.HandlerFunc(oversell))
}

func oversell(w http.ResponseWriter, r *http.Request) {
	switch path.Base(r.URL.Path) {
	case "sales-limits":
		fmt.Fprintf(w, `{"items":[{%s}]}`, map[string]string{"SHOE": `"limit":2`, "GONE": `"limit":2,"sold":2`}[r.FormValue("sku")])
	case "complete":
		w.WriteHeader(http.StatusBadGateway)
	case "cancel":
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(http.StatusConflict)
		fmt.Fprint(w, `{"type":"/problems/checkout-closed"}`)
	default:
		fmt.Fprint(w, `{"id":"x","attempt":1}`)
	}
}

func TestLaunchExitCodes(t *testing.T) {
	file := filepath.Join(t.TempDir(), "launch.json")
	common := append(strings.Fields("launch -d 0 --pay-time 0 --retry-for 0 --decline 0 --abandon 0 --json"), file, startOverseller(t))
	for _, c := range []struct {
		args string
		code int
		text string
	}{
		{"--yes", exitUsage, "--sku must name"},
		{"--sku SHOE", exitUsage, "real sales"},
		{"--sku SHOE --yes --decline 10", exitUsage, "shares such as 0.1"},
		{"--sku SHOE --yes --details []", exitUsage, "a JSON object"},
		{"--sku SHOE --yes --buyers 0.5", exitUsage, "need --elements"},
		{"--sku SHOE --yes --elements --buyers 0", exitUsage, "a share above 0"},
		{"--sku SHOE --yes --elements --think-time -1s", exitUsage, "must not be negative"},
		{"--sku SHOE --yes --elements --think-time 0 --shoppers 8", exitOK, "2 for 2 buyers"},
		{"--sku MUG --yes", exitFailed, "has no sales limit"},
		{"--sku GONE --yes", exitFailed, "already sold out"},
		{"--sku SHOE --yes --shoppers 2", exitOK, "2 completed"},
		{"--sku SHOE --yes --shoppers 3", exitWrong, "3 units of SHOE were sold, but its limit is 2"},
	} {
		var out strings.Builder
		if code := run(t.Context(), append(common, strings.Fields(c.args)...), &out, &out); code != c.code || !strings.Contains(out.String(), c.text) {
			t.Errorf("%s: got exit code %d and\n%swant %d and %q", c.args, code, &out, c.code, c.text)
		}
	}

	run(t.Context(), []string{"report", file, "-o", file + ".html"}, t.Output(), t.Output())
	page, err := os.ReadFile(file + ".html")
	for _, want := range []string{"3 shoppers for 2 units of SHOE", "oversold", "Units sold", ">completion</span>"} {
		if !strings.Contains(string(page), want) {
			t.Errorf("the report lacks %q: %v", want, err)
		}
	}
}

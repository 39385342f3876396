package main

import (
	"bytes"
	"os"
	"regexp"
	"strings"
	"testing"

	"cartd/internal/cartload/result"
)

func TestReport(t *testing.T) {
	path := writeResult(t, 1, 90, 10, func(r *result.Result) {
		r.Targets = []string{`http://a/"><script>`}
		r.Timeline[3] = result.Second{Until: 4, Took: 1, Failed: 100, Histogram: r.Timeline[3].Histogram} // a second in which every request failed
	})
	var out, stderr bytes.Buffer
	if code := run(t.Context(), []string{"report", path}, &out, &stderr); code != exitOK || out.Len() > 0 {
		t.Fatalf("exit code %d: %s%s", code, &out, &stderr)
	}
	written := strings.TrimSuffix(path, ".json") + ".html"
	if got, want := stderr.String(), "wrote "+written+"\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	content, err := os.ReadFile(written)
	if err != nil {
		t.Fatal(err)
	}
	page := string(content)
	for _, want := range []string{"<h1>100 per second for 1m30s, 0 connections, 0 carts</h1>", "<pre>requests", ">10 ms</text>", ">99.9 %</text>", ">1m20s</text>"} {
		if !strings.Contains(page, want) {
			t.Errorf("no %s", want)
		}
	}
	lines := regexp.MustCompile(`points="([^"]*)"`).FindAllStringSubmatch(page, -1)
	if len(lines) != 7 {
		t.Fatalf("%d lines", len(lines))
	}
	for i, want := range []int{89, 89, 89, 89, 90, 90} {
		if n := len(strings.Fields(lines[i][1])); n != want {
			t.Errorf("line %d has %d points", i, n)
		}
	}
	for _, never := range []string{"<script", "<link", "src=", "@import", "url(", "NaN", "Inf", "ZgotmplZ"} {
		if strings.Contains(page, never) {
			t.Errorf("page contains %s", never)
		}
	}
	if code := run(t.Context(), []string{"report", "-o", t.TempDir(), path}, &out, &out); code != exitFailed {
		t.Errorf("exit code %d for a file that cannot be written", code)
	}
}

// A result of version 0.7.0 does not say that its unequal carts were never compared with the history.
func TestReportOfAnOlderVerification(t *testing.T) {
	path := writeResult(t, 1, 2, 10, func(r *result.Result) {
		r.Verification = &result.Verification{Carts: 12, Unequal: 12, Lag: new(result.Convergence)}
	})
	page, err := renderFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{`lost +- +not checked`, `carts that differ +12 `, `convergence lag +- +not measured`} {
		if !regexp.MustCompile(want).Match(page) {
			t.Errorf("no %q in %s", want, page)
		}
	}
}

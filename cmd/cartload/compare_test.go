package main

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/HdrHistogram/hdrhistogram-go"

	"cartd/internal/cartload/result"
	"cartd/internal/cartload/usage"
)

// writeResult writes the result of a simulated run with a mean latency of ms milliseconds, and returns its path.
func writeResult(t *testing.T, seed uint64, seconds int, ms float64, change func(*result.Result)) string {
	t.Helper()
	random := rand.New(rand.NewPCG(seed, 0))
	r := &result.Result{
		Stages: []string{fmt.Sprintf("100:100:%ds", seconds)}, Seconds: float64(seconds), Requests: int64(100 * seconds),
		Arrivals: "constant", Answered: int64(100 * seconds), Processes: usage.Processes{{PerRequest: 30}, {PerRequest: 200 * ms}},
	}
	for i := range seconds {
		h := hdrhistogram.New(1, 1e9, 3)
		for range 100 {
			_ = h.RecordValue(int64(random.ExpFloat64() * ms * 1000))
		}
		encoded, err := h.Encode(hdrhistogram.V2CompressedEncodingCookieBase)
		if err != nil {
			t.Fatal(err)
		}
		r.Timeline = append(r.Timeline, result.Second{Until: float64(i + 1), Took: 1, Answered: 100, Latency: result.Summarize(h), Histogram: string(encoded)})
	}
	if change != nil {
		change(r)
	}
	path := filepath.Join(t.TempDir(), "result.json")
	if err := writeJSON(path, r); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestCompareResults(t *testing.T) {
	a, same, slower := writeResult(t, 1, 100, 10, nil), writeResult(t, 2, 70, 10, nil), writeResult(t, 3, 100, 13, nil)
	for _, test := range []struct{ b, p50, p99 string }{
		{same, "may be chance", "may be chance"}, {slower, "differs", "differs"},
	} {
		var out bytes.Buffer
		if code := run(t.Context(), []string{"compare", a, test.b}, &out, &out); code != exitOK {
			t.Fatalf("exit code %d: %s", code, &out)
		}
		for _, want := range []string{`p50, ms .* ` + test.p50, `p99, ms .* ` + test.p99, `successes per second .* \+0\.0 % .* may be chance`, `of the generator +30\.0 +30\.0 +\+0\.0 %`} {
			if !regexp.MustCompile(want).Match(out.Bytes()) {
				t.Errorf("no %q in\n%s", want, &out)
			}
		}
	}
}

func TestIncomparableResults(t *testing.T) {
	a := writeResult(t, 1, 3, 10, nil)
	var out bytes.Buffer
	if code := run(t.Context(), []string{"compare", a, writeResult(t, 1, 3, 10, func(r *result.Result) { r.Connections = 7 })}, &out, &out); code != exitOK || !strings.Contains(out.String(), "not the same") {
		t.Errorf("exit code %d: %s", code, &out)
	}
	garbage := filepath.Join(t.TempDir(), "garbage.json")
	if err := os.WriteFile(garbage, []byte("{}"), 0o666); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct{ b, want string }{
		{garbage, "is not the result of a run"},
		{garbage + "x", "no such file"},
		{writeResult(t, 1, 3, 10, func(r *result.Result) { r.Closed = true }), "open-loop run with a closed-loop run"},
		{writeResult(t, 1, 3, 10, func(r *result.Result) { r.Timeline[1].Histogram = "AAAA" }), "second 2"},
	} {
		var stderr bytes.Buffer
		if code := run(t.Context(), []string{"compare", a, test.b}, io.Discard, &stderr); code != exitFailed || !strings.Contains(stderr.String(), test.want) {
			t.Errorf("exit code %d: %s", code, &stderr)
		}
	}
}

func TestSidesByName(t *testing.T) {
	for names, want := range map[string]int{
		"a b": 1, "1 2 3 4": 2, "a b c d": 2, "a b c": 0, "v1-1.json v1-2.json v1-10.json v2-1.json": 3, "v1/1.json v2/1.json v2/2.json": 1,
	} {
		if got := firstNew(strings.Fields(names)); got != want {
			t.Errorf("%s: %d", names, got)
		}
	}
}

package main

import (
	"encoding/csv"
	"encoding/json"
	"math"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"cartd/internal/cartload/meter"
	"cartd/internal/cartload/result"
	"cartd/internal/testutil"
)

// Each log format must match the timeline in the run's result.
func TestLogs(t *testing.T) {
	testutil.SkipUnlessLong(t)
	url := startCartd(t, func(next http.Handler) http.Handler { return next })
	base := filepath.Join(t.TempDir(), "load")
	args := append(asTwoTargets(url), "--verify", "--carts", "10", "--duration", "2500ms")
	for _, format := range []string{".ndjson", ".csv", ".hlog"} {
		args = append(args, "--log", base+format)
	}
	code, r, printed := runLoad(t.Context(), t, args...)
	if code != exitOK || len(r.Timeline) != 3 {
		t.Fatalf("exit code %d, %d seconds: %s", code, len(r.Timeline), printed)
	}
	var logged [3]*os.File
	for i, format := range []string{".ndjson", ".csv", ".hlog"} {
		file, err := os.Open(base + format)
		if err != nil {
			t.Fatal(err)
		}
		defer file.Close()
		logged[i] = file
	}

	lines := json.NewDecoder(logged[0])
	for n, s := range r.Timeline {
		var i meter.Interval
		if err := lines.Decode(&i); err != nil {
			t.Fatal(err)
		}
		if i.Answered != s.Answered || i.Failed != s.Failed || i.Seconds != s.Took || i.Latency != s.Latency || *i.Convergence != *s.Convergence {
			t.Errorf("second %d: %+v, want %+v", n, i, s)
		}
		if off := i.Time.Sub(r.Started.Add(sinceStart(s))).Abs(); off > time.Microsecond {
			t.Errorf("second %d began %v off", n, off)
		}
	}
	if lines.More() {
		t.Error("extra lines in the NDJSON log")
	}

	rows, err := csv.NewReader(logged[1]).ReadAll()
	if err != nil || len(rows) != len(r.Timeline)+1 {
		t.Fatalf("%d rows, %v", len(rows), err)
	}
	for n, s := range r.Timeline {
		for column, want := range map[string]float64{
			"answered": float64(s.Answered), "seconds": s.Took, "p99_ms": s.Latency.P99, "max_ms": s.Latency.Max, "lag_count": float64(s.Convergence.Count), "lag_p50_ms": s.Convergence.P50,
		} {
			if got, err := strconv.ParseFloat(rows[n+1][slices.Index(rows[0], column)], 64); err != nil || got != want {
				t.Errorf("second %d: %s is %v, want %v", n, column, got, want)
			}
		}
	}

	// An HdrHistogram log is in nanoseconds. Each second has a latency line followed by a lag line.
	histograms := hdrhistogram.NewHistogramLogReader(logged[2])
	for n, s := range r.Timeline {
		for _, want := range []struct {
			tag string
			result.Latency
		}{{"", s.Latency}, {"convergence-lag", *s.Convergence}} {
			h, err := histograms.NextIntervalHistogram()
			if err != nil || h == nil {
				t.Fatalf("second %d: %v", n, err)
			}
			began := r.Started.Add(sinceStart(s))
			if h.Tag() != want.tag || h.TotalCount() != want.Count || time.UnixMilli(h.StartTimeMs()).Sub(began).Abs() > 2*time.Millisecond {
				t.Errorf("second %d: tag %q, %d latencies from %v, want %+v from %v", n, h.Tag(), h.TotalCount(), time.UnixMilli(h.StartTimeMs()), want, began)
			}
			if p99 := float64(h.ValueAtPercentile(99)) / 1e6; math.Abs(p99-want.P99) > want.P99/500 {
				t.Errorf("second %d: p99 is %v ms, want %v", n, p99, want.P99)
			}
		}
	}
	if h, err := histograms.NextIntervalHistogram(); h != nil || err != nil {
		t.Errorf("extra intervals in the HdrHistogram log: %v", err)
	}
}

// sinceStart returns the offset of a second's start from the start of the run.
func sinceStart(s result.Second) time.Duration {
	return time.Duration((s.Until - s.Took) * float64(time.Second))
}

func TestLogThatCannotBeWritten(t *testing.T) {
	shop, url := startRecordingServer(t)
	code, _, printed := runLoad(t.Context(), t, "--target", url, "--log", filepath.Join(t.TempDir(), "no", "load.csv"))
	if code != exitFailed || !strings.Contains(printed, "no such file") || len(shop.requests) > 0 {
		t.Errorf("exit code %d: %s", code, printed)
	}
	if _, err := os.Stat("/dev/full"); err != nil {
		return
	}
	full := filepath.Join(t.TempDir(), "full.csv")
	if err := os.Symlink("/dev/full", full); err != nil {
		t.Fatal(err)
	}
	code, r, printed := runLoad(t.Context(), t, "--target", url, "--log", full, "--duration", "100ms", "--carts", "5")
	if code != exitFailed || r.Answered == 0 || !strings.Contains(printed, "no space left") {
		t.Errorf("exit code %d: %s", code, printed)
	}
}

//go:build e2e

package browser

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"cartd/internal/cartload/driver"
	"cartd/internal/cartload/report"
	"cartd/internal/cartload/result"
	"cartd/test/internal/harness"
)

// TestLoadReport opens cartload's reports of a run and of a launch. Both have long names without spaces.
func TestLoadReport(t *testing.T) {
	chromium := findChromium(t)
	readSources(t)

	histogram := driver.NewHistogram()
	for i := range 100_000 {
		driver.Record(histogram, time.Duration(i+1)*time.Microsecond)
	}
	latencies := result.NewDistribution(histogram)
	long := strings.Repeat("LONG_NAME_", 8)
	targets := []string{"https://" + long + ".example"}

	run := &result.Result{
		Targets: targets, Stages: []string{"1000:1000:100s"}, Seconds: 100, DueSeconds: 100,
		Requests: 100_000, Answered: 100_000, Rate: 1000, All: latencies,
		Setup:        result.Setup{"durability-asked": "default", "mix": "browse=70,add=20,set=5,remove=4,clear=1", "machine": long},
		Verification: &result.Verification{Lag: &result.Convergence{FromAnswer: latencies, FromSend: latencies}},
	}
	for second := range 100 {
		run.Timeline = append(run.Timeline, result.Second{Until: float64(second + 1), Took: 1, Answered: 1000, Latency: latencies.Latency})
	}
	launch := &result.Launch{SKU: long, Targets: targets, Seconds: 20, Shoppers: 500, Limit: 3, Sales: []float64{1, 2, 4}}
	for _, name := range []string{"cart", "quote", "address", "opening", "attempt", "completion"} {
		launch.Steps = append(launch.Steps, result.LaunchStep{Name: name, Distribution: latencies})
	}

	dir := t.TempDir()
	page, err := report.HTML([]*result.Result{run, run})
	harness.NoError(t, err)
	harness.NoError(t, os.WriteFile(filepath.Join(dir, "run.html"), page, 0o600))
	page, err = report.Launch(launch)
	harness.NoError(t, err)
	harness.NoError(t, os.WriteFile(filepath.Join(dir, "launch.html"), page, 0o600))

	runTests(t, "report", "CHROMIUM="+chromium, "REPORT_DIR="+dir)
}

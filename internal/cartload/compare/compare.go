// Package compare tests whether two sets of runs differ significantly. Each side is divided into samples (sample.go).
// The variance of each metric (metric.go) across these samples gives a Welch confidence interval (welch.go). A
// threshold turns an interval into a ruling (threshold.go).
package compare

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"cartd/internal/cartload/display"
	"cartd/internal/cartload/result"
)

// alpha is the family-wise significance level: the probability that equal runs appear to differ in at least one metric.
const alpha = 0.05

// Comparison holds the differences between old and new runs.
type Comparison struct {
	Warnings []string // differences between the runs' setups, and runs that stopped early
	Changes  []Change

	before, after side
}

// Change is the difference in one metric.
type Change struct {
	metric
	Old, New  float64
	Low, High float64 // confidence interval for New − Old
	Needs     string  // the data needed to compute the interval; empty if there is enough
}

// Differs reports whether the change is statistically significant.
func (c Change) Differs() bool { return c.Needs == "" && (c.Low > 0 || c.High < 0) }

// Runs compares two sides on the standard metrics and on any others that the thresholds name. Each side must have at
// least one run.
func Runs(before, after []*result.Result, thresholds []Threshold) (*Comparison, error) {
	all := slices.Concat(before, after)
	if slices.ContainsFunc(all, func(r *result.Result) bool { return r.Closed != all[0].Closed }) {
		return nil, result.ErrOpenAndClosed
	}
	c := &Comparison{Warnings: result.Differences(all), before: newSide(before), after: newSide(after)}
	if loads := result.Distinct(all, (*result.Result).Load); len(loads) > 1 {
		c.Warnings = append(c.Warnings, "load: "+strings.Join(loads, " | "))
	}
	for _, why := range result.Distinct(all, func(r *result.Result) string { return r.Stopped }) {
		if why != "" {
			c.Warnings = append(c.Warnings, "a run stopped early: "+why)
		}
	}
	metrics := []metric{
		rateMetric, errorMetric, percentileMetric(50), percentileMetric(90), percentileMetric(99), percentileMetric(99.9), cpuMetric,
	}
	for _, t := range thresholds {
		if !slices.ContainsFunc(metrics, func(m metric) bool { return m.name == t.name }) {
			metrics = slices.Insert(metrics, len(metrics)-1, t.metric)
		}
	}
	for _, m := range metrics {
		c.Changes = append(c.Changes, c.changeOf(m, 1-alpha/float64(len(metrics)))) // Bonferroni correction
	}
	return c, nil
}

func (c *Comparison) changeOf(m metric, confidence float64) Change {
	before, a := m.estimate(c.before)
	after, b := m.estimate(c.after)
	change := Change{metric: m, Old: before, New: after}
	switch few := min(a.samples, b.samples) < minSamples; {
	case few && m.name == cpuMetric.name:
		change.Needs = fmt.Sprintf("%d runs per side, with servers on this machine or given with --admin", minSamples)
	case few:
		change.Needs = fmt.Sprintf("%d runs or %[1]d seconds per side", minSamples)
	case min(c.before.requests(), c.after.requests()) < m.minRequests:
		change.Needs = display.Thousands(int64(m.minRequests)) + " requests per side"
	default:
		change.Low, change.High = welch(a, b, confidence)
		if m.logScale {
			change.Low, change.High = before*math.Expm1(change.Low), before*math.Expm1(change.High)
		}
	}
	return change
}

package result

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"

	"cartd/internal/cartload/display"
	"cartd/internal/cartload/endpoint"
)

// Print writes the result as text tables.
func (r *Result) Print(w io.Writer) error {
	var b bytes.Buffer
	if r.Stopped != "" {
		fmt.Fprintf(&b, "stopped early: %s\n", r.Stopped)
	}
	r.printTotals(&b)
	if note := RateNote(r); note != "" {
		b.WriteString("\n" + note)
	}
	fmt.Fprintln(&b, "\nlatency in ms, "+r.Since())
	printLatencies(&b, slices.DeleteFunc(r.rows(), r.isRedundant), r.Failed() > 0)
	printAdvice(&b, display.Breakdown(r.Problems))
	if r.Verification != nil {
		b.WriteString("\nverification during the load\n")
		r.Verification.write(&b)
	}
	if r.Replay != nil {
		b.WriteString("\nreplayed\n")
		stopped := r.Stopped != ""
		r.Replay.write(&b, stopped)
	}
	_, err := b.WriteTo(w)
	return err
}

// Brief summarizes the result in one line.
func (r *Result) Brief() string {
	text := fmt.Sprintf("%.1f successes per second, p50 %.2f ms, p99 %.2f ms, %s failed",
		r.Rate, r.All.P50, r.All.P99, display.Thousands(r.Failed()))
	if len(r.Problems) > 0 {
		text += " (" + display.Breakdown(r.Problems) + ")"
	}
	return text
}

func (r *Result) printTotals(b *bytes.Buffer) {
	var t display.Table
	how := fmt.Sprintf("in %.1f s over %d connections, %s carts", r.DueSeconds, r.Connections, display.Thousands(int64(r.Carts)))
	if r.Seed > 0 {
		how += fmt.Sprintf(", seed %d", r.Seed)
	}
	rate := fmt.Sprintf("%.1f per second", r.Rate)
	if tail := r.Seconds - r.DueSeconds; tail >= 0.1 {
		rate += fmt.Sprintf("; the last request ended %.1f s later", tail)
	}
	t.Add("requests", display.Thousands(r.Requests), how)
	t.Add("answered", display.Thousands(r.Answered), rate)
	t.Add("failed", display.Thousands(display.Sum(r.Problems)), display.Breakdown(r.Problems))
	advice := ""
	if r.Dropped > 0 {
		advice = "no connection was free in time: raise --connections or lower the rate"
	}
	t.Add("dropped", display.Thousands(r.Dropped), advice)
	for i, p := range r.Processes {
		name := "generator"
		if i > 0 {
			name = p.Label()
		}
		if p.Unknown != "" {
			t.Add(name, "unknown", p.Unknown)
			continue
		}
		t.Add(name, fmt.Sprintf("%.0f µs", p.PerRequest),
			fmt.Sprintf("CPU per request, %.2f of a core; %d MB", p.CPUSeconds/r.Seconds, p.Memory>>20))
	}
	for _, v := range r.Verdicts {
		t.Add(v.Condition, v.Measured, map[bool]string{true: "holds", false: "does not hold"}[v.Held])
	}
	b.WriteString(t.Left())
}

// latencyRow is one row of the latency table. Its by and name values also appear in CSV files, so they must stay
// stable.
type latencyRow struct {
	by, name string
	Group
}

// phase is the by value of rows that show one part of every request's latency, instead of a group of requests.
const phase = "phase"

func (r *Result) rows() (rows []latencyRow) {
	for _, name := range KindNames {
		if g, ok := r.Latency[name]; ok {
			rows = append(rows, latencyRow{"kind", name, g})
		}
	}
	for _, name := range slices.Sorted(maps.Keys(r.ByTarget)) {
		rows = append(rows, latencyRow{"target", name, r.ByTarget[name]})
	}
	for _, name := range slices.Sorted(maps.Keys(r.ByRegion)) {
		rows = append(rows, latencyRow{"region", name, r.ByRegion[name]})
	}
	measured := func(by, name string, d Distribution, failed int64) {
		if d.Count > 0 {
			rows = append(rows, latencyRow{by, name, Group{d, failed}})
		}
	}
	measured("total", "all", r.All, r.Failed())
	measured("outcome", "answered", r.Successes, 0)
	measured("outcome", "errors", r.Failures, r.Failed())
	if !r.Closed {
		measured(phase, "from the sending", r.FromSend, 0)
		measured(phase, "waited for a connection", r.Queued, 0)
		measured(phase, "sent late by", r.Lag, 0)
	}
	return rows
}

// isRedundant reports whether a row would only repeat the row for all requests.
func (r *Result) isRedundant(row latencyRow) bool {
	switch row.by {
	case "target":
		return len(r.ByTarget) == 1
	case "region":
		return len(r.ByRegion) == 1
	case "outcome":
		return r.Failed() == 0
	}
	return false
}

func printLatencies(b *bytes.Buffer, rows []latencyRow, withFailures bool) {
	t := display.Table{{"", "count", "p50", "p90", "p99", "p99.9", "max"}}
	if withFailures {
		t[0] = append(t[0], "failed")
	}
	for _, row := range rows {
		cells := append([]string{row.name, display.Thousands(row.Count)}, row.cells(2)...)
		if withFailures && row.by != phase {
			cells = append(cells, display.Thousands(row.Failed))
		}
		t.Add(cells...)
	}
	b.WriteString(t.Right())
}

func (l Latency) cells(decimals int) (cells []string) {
	for _, ms := range []float64{l.P50, l.P90, l.P99, l.P999, l.Max} {
		cells = append(cells, strconv.FormatFloat(ms, 'f', decimals, 64))
	}
	return cells
}

// Records returns the latency table as CSV records, with a header.
func (r *Result) Records() [][]string {
	records := [][]string{{"by", "name", "count", "failed", "answered_per_second", "p50_ms", "p90_ms", "p99_ms", "p999_ms", "max_ms"}}
	for _, row := range r.rows() {
		var failed, rate string
		if row.by != phase {
			failed, rate = fmt.Sprint(row.Failed), fmt.Sprintf("%.3f", float64(row.Count-row.Failed)/r.DueSeconds)
		}
		records = append(records, append([]string{row.by, row.name, fmt.Sprint(row.Count), failed, rate}, row.cells(3)...))
	}
	return records
}

func printAdvice(b *bytes.Buffer, rejections string) {
	if text := endpoint.Advice(rejections); text != "" {
		fmt.Fprintln(b, "\nrejected: "+text)
	}
}

// maxShown limits the mismatches, failures and findings that a report lists.
const maxShown = 20

// First returns the leading elements of s that a report lists. The result is never nil, so that it encodes as a JSON
// array.
func First[T any](s []T) []T {
	return append([]T{}, s[:min(len(s), maxShown)]...)
}

// printFirst prints the items in shown under a title, one per line. all is the total number of items.
func printFirst[T any](b *bytes.Buffer, title string, shown []T, all int) {
	if len(shown) == 0 {
		return
	}
	if len(shown) < all {
		title += fmt.Sprintf(", the first %d of %s", len(shown), display.Thousands(int64(all)))
	}
	fmt.Fprintf(b, "\n%s:\n", title)
	for _, s := range shown {
		fmt.Fprintf(b, "  %v\n", s)
	}
}

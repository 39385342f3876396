package compare

import (
	"fmt"
	"math"
	"strings"

	"cartd/internal/cartload/display"
)

// String formats the warnings, the table of changes, and notes on missing data.
func (c *Comparison) String() string {
	var b strings.Builder
	if len(c.Warnings) > 0 {
		fmt.Fprintf(&b, "warning: the runs' setups are not the same\n  %s\n\n", strings.Join(c.Warnings, "\n  "))
	}
	t := display.Table{{"", "old", "new", "difference", "95 % confidence", ""}}
	var lacks []string
	lacking := make(map[string][]string) // metric names for each entry of lacks
	for _, change := range c.Changes {
		if math.IsNaN(change.Old + change.New) {
			continue
		}
		interval, said := change.amount(change.Low)+" to "+change.amount(change.High), "may be chance"
		switch {
		case change.Needs != "":
			interval, said = "", "too little data"
			if lacking[change.Needs] == nil {
				lacks = append(lacks, change.Needs)
			}
			lacking[change.Needs] = append(lacking[change.Needs], change.name)
		case change.Differs():
			said = "differs"
		}
		t.Add(change.label, fmt.Sprintf("%.2f", change.Old), fmt.Sprintf("%.2f", change.New),
			change.amount(change.New-change.Old), interval, said)
	}
	if change := (Change{Old: c.before.generatorCPU(), New: c.after.generatorCPU()}); change.Old > 0 && change.New > 0 {
		t.Add("CPU of the generator", fmt.Sprintf("%.1f", change.Old), fmt.Sprintf("%.1f", change.New), change.amount(change.New-change.Old))
	}
	b.WriteString(t.Right() + "\n")
	for _, what := range lacks {
		fmt.Fprintf(&b, "Comparing %s needs %s.\n", strings.Join(lacking[what], ", "), what)
	}
	if min(len(c.before.runs), len(c.after.runs)) < minSamples {
		b.WriteString("With fewer than 3 runs per side, the intervals are rough. For narrower ones, use: cartload run OLD --against NEW\n")
	}
	return b.String()
}

// amount formats a difference as a percentage of the old value. It formats the absolute difference if the old value is
// 0 or the metric is itself a percentage.
func (c Change) amount(difference float64) string {
	if c.Old == 0 || c.name == errorMetric.name {
		return fmt.Sprintf("%+.2f", difference)
	}
	return fmt.Sprintf("%+.1f %%", 100*difference/c.Old)
}

func (s side) generatorCPU() (mean float64) {
	for _, r := range s.runs {
		mean += r.processes.Generator() / float64(len(s.runs))
	}
	return mean
}

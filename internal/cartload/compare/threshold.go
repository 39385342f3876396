package compare

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// ThresholdHelp gives example thresholds for help and error messages.
const ThresholdHelp = "p99>+10% or p99>+2ms (any percentile), rate<-5%, cpu>+10%, err>+0.1% (of all requests)"

// Threshold is a limit on the change of a metric, such as p99>+10%.
type Threshold struct {
	metric
	text      string
	direction float64 // 1 limits an increase, -1 a decrease
	limit     float64 // never negative
	relative  bool    // limit is a percentage of the old value, not in the metric's unit
}

var thresholdSyntax = regexp.MustCompile(`^(rate|err|cpu|p(\d\d?(?:\.\d{1,6})?))(>=?\+?|<=?-)(\d+(?:\.\d+)?)(%|[µum]?s)$`)

// ParseThresholds parses thresholds. Each text may hold several, separated by commas.
func ParseThresholds(texts []string) (all []Threshold, err error) {
	for _, text := range texts {
		for part := range strings.SplitSeq(strings.ReplaceAll(text, " ", ""), ",") {
			t, ok := parseThreshold(part)
			if !ok {
				return nil, fmt.Errorf("%q is not a change like %s", part, ThresholdHelp)
			}
			all = append(all, t)
		}
	}
	return all, nil
}

func parseThreshold(text string) (Threshold, bool) {
	m := thresholdSyntax.FindStringSubmatch(text)
	if m == nil {
		return Threshold{}, false
	}
	name, percent, sign, number, unit := m[1], m[2], m[3], m[4], m[5]
	t := Threshold{text: text, direction: 1, relative: unit == "%" && name != errorMetric.name}
	if sign[0] == '<' {
		t.direction = -1
	}
	t.metric = map[string]metric{"rate": rateMetric, "err": errorMetric, "cpu": cpuMetric}[name]
	if p, err := strconv.ParseFloat(percent, 64); err == nil {
		t.metric = percentileMetric(p)
	}
	if unit == "%" {
		limit, err := strconv.ParseFloat(number, 64)
		t.limit = limit
		return t, err == nil
	}
	d, err := time.ParseDuration(number + unit)
	t.limit = d.Seconds() * 1000
	// Require a sign, because p99>20ms would read like an absolute limit.
	return t, err == nil && percent != "" && strings.ContainsAny(sign, "+-")
}

// Ruling is the result of checking a comparison against a threshold. Larger values are worse.
type Ruling int

// The possible rulings.
const (
	Passed    Ruling = iota
	Undecided        // there is too little data
	Exceeded         // the change is significant and beyond the threshold
)

// Judge returns the ruling for t and an explanation. t must be one of the thresholds passed to [Runs].
func (c *Comparison) Judge(t Threshold) (Ruling, string) {
	change := c.Changes[slices.IndexFunc(c.Changes, func(change Change) bool { return change.name == t.name })]
	limit := t.limit
	if t.relative {
		limit *= change.Old / 100
	}
	beyond := func(difference float64) bool { return difference*t.direction > limit }
	was := fmt.Sprintf("changed from %.2f to %.2f (%s)", change.Old, change.New, change.amount(change.New-change.Old))
	switch {
	case change.Needs != "":
		return Undecided, t.text + ": too little data: needs " + change.Needs
	case beyond(change.New-change.Old) && change.Differs():
		return Exceeded, t.text + ": " + was
	case beyond(change.Low) || beyond(change.High):
		return Passed, t.text + " is neither confirmed nor ruled out: " + was + "; run more rounds to decide"
	}
	return Passed, t.text + " is ruled out: " + was
}

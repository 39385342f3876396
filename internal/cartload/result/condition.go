package result

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"

	"cartd/internal/cartload/driver"
)

// Examples for those who write conditions.
const (
	ConditionHelp = "p99<20ms (any percentile), max<1s, err<0.1%, rate>=1k"
	LagHelp       = "lag.p99<100ms (any percentile), lag.max<1s"
)

// Condition is what a result has to hold, as p99<20ms.
type Condition struct {
	Text    string
	Lag     bool    // it is of the convergence lag, and not of latencies
	metric  string  // p, max, err or rate
	percent float64 // of p
	sign    string
	limit   float64 // ms, of p and max; a share, of err; a second, of rate
}

var conditionSyntax = regexp.MustCompile(`^(?:(lag\.)?(?:(p)(\d+(?:\.\d+)?)|(max))|(err|rate))(<=|>=|<|>)(.+)$`)

// ParseConditions reads conditions with commas between them.
func ParseConditions(text string) (all []Condition, err error) {
	for part := range strings.SplitSeq(text, ",") {
		part = strings.ReplaceAll(part, " ", "")
		m := conditionSyntax.FindStringSubmatch(part)
		if m == nil {
			return nil, fmt.Errorf("%q is not a condition: %s", part, ConditionHelp)
		}
		lag, p, percent, limit := m[1], m[2], m[3], m[7]
		c := Condition{Text: part, Lag: lag != "", metric: p + m[4] + m[5], sign: m[6]}
		switch c.metric {
		case "p":
			if c.percent, err = strconv.ParseFloat(percent, 64); err != nil || c.percent > 100 {
				return nil, fmt.Errorf("%q: invalid percentile %s", part, percent)
			}
			fallthrough
		case "max":
			var d time.Duration
			if d, err = time.ParseDuration(limit); err != nil {
				return nil, fmt.Errorf("%q: %q is not a duration such as 20ms", part, limit)
			}
			c.limit = d.Seconds() * 1000
		case "err":
			number, isPercent := strings.CutSuffix(limit, "%")
			if c.limit, err = strconv.ParseFloat(number, 64); err != nil || !isPercent || !(c.limit >= 0 && c.limit <= 100) {
				return nil, fmt.Errorf("%q: %q is not a percentage such as 0.1%%", part, limit)
			}
			c.limit /= 100
		case "rate":
			if c.limit, err = driver.ParseRate(limit); err != nil {
				return nil, fmt.Errorf("%q: %w", part, err)
			}
		}
		all = append(all, c)
	}
	return all, nil
}

// Verdict is what became of a condition.
type Verdict struct {
	Condition string `json:"condition"`
	Measured  string `json:"measured"`
	Held      bool   `json:"held"`
}

func (v Verdict) String() string { return v.Condition + ": measured " + v.Measured }

// judge compares a result with a condition. What was not measured holds none.
func (c Condition) judge(r *Result) Verdict {
	measured, all := r.Requests, r.All.Values()
	if c.Lag {
		measured = 0
		if r.Verification != nil && r.Verification.Lag != nil {
			all = r.Verification.Lag.FromAnswer.Values()
			measured = all.TotalCount()
		}
	}
	v := Verdict{Condition: c.Text}
	if measured == 0 {
		v.Measured = "not measured: there were none"
		return v
	}
	var n float64
	switch c.metric {
	case "p":
		n = Percentile(all, c.percent)
		v.Measured = fmt.Sprintf("%.2f ms", n)
	case "max":
		n = float64(all.Max()) / 1000
		v.Measured = fmt.Sprintf("%.2f ms", n)
	case "err":
		n = float64(r.Failed()) / float64(max(1, r.Requests))
		v.Measured = fmt.Sprintf("%.3g%%", n*100)
	case "rate":
		n = r.Rate
		v.Measured = fmt.Sprintf("%.1f a second", n)
	}
	v.Held = c.holds(n) && c.Text != r.Lost
	return v
}

func (c Condition) holds(n float64) bool {
	switch c.sign {
	case "<":
		return n < c.limit
	case "<=":
		return n <= c.limit
	case ">":
		return n > c.limit
	}
	return n >= c.limit
}

// Judge adds the verdicts on conditions to a result.
func (r *Result) Judge(conditions []Condition) {
	for _, c := range conditions {
		r.Verdicts = append(r.Verdicts, c.judge(r))
	}
}

// Lost reports whether a load will break the condition even if all its other requests are answered well and at once. It has most
// requests at most, which may be infinite, and they are due over so many seconds at least.
func (c Condition) Lost(soFar *driver.Tally, maxRequests, seconds float64) bool {
	if isCeiling := c.sign[0] == '<'; c.Lag || isCeiling == (c.metric == "rate") {
		return false // the rest of the load can always make up for these
	}
	failed := float64(soFar.Failed())
	switch c.metric {
	case "err":
		return failed > 0 && (c.limit == 0 || !c.holds(failed/maxRequests))
	case "rate":
		return !c.holds((maxRequests - failed) / seconds)
	case "max":
		return !c.holds(float64(soFar.All().Max()) / 1000)
	}
	if math.IsInf(maxRequests, 1) {
		return false
	}
	best := soFar.All()
	_ = best.RecordValues(1, max(0, int64(maxRequests)-best.TotalCount())) // it is in range
	return !c.holds(Percentile(best, c.percent))
}

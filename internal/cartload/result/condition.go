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

// Example conditions for help and error messages.
const (
	ConditionHelp = "p99<20ms (any percentile), max<1s, err<0.1%, rate>=1k"
	LagHelp       = "lag.p99<100ms (any percentile), lag.max<1s"
)

// Condition is a requirement on a result, such as p99<20ms.
type Condition struct {
	Text    string
	Lag     bool    // applies to the convergence lag instead of request latency
	metric  string  // "p", "max", "err" or "rate"
	percent float64 // the percentile, if metric is "p"
	sign    string
	limit   float64 // milliseconds for p and max, a fraction for err, and requests per second for rate
}

var conditionSyntax = regexp.MustCompile(`^(?:(lag\.)?(?:(p)(\d+(?:\.\d+)?)|(max))|(err|rate))(<=|>=|<|>)(.+)$`)

// ParseConditions parses a comma-separated list of conditions.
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
			c.percent, err = strconv.ParseFloat(percent, 64)
			if err != nil || c.percent > 100 {
				return nil, fmt.Errorf("%q: invalid percentile %s", part, percent)
			}
			fallthrough
		case "max":
			var d time.Duration
			d, err = time.ParseDuration(limit)
			if err != nil {
				return nil, fmt.Errorf("%q: %q is not a duration such as 20ms", part, limit)
			}
			c.limit = d.Seconds() * 1000
		case "err":
			number, isPercent := strings.CutSuffix(limit, "%")
			c.limit, err = strconv.ParseFloat(number, 64)
			inRange := c.limit >= 0 && c.limit <= 100 // false for NaN
			if err != nil || !isPercent || !inRange {
				return nil, fmt.Errorf("%q: %q is not a percentage such as 0.1%%", part, limit)
			}
			c.limit /= 100
		case "rate":
			c.limit, err = driver.ParseRate(limit)
			if err != nil {
				return nil, fmt.Errorf("%q: %w", part, err)
			}
		}
		all = append(all, c)
	}
	return all, nil
}

// Verdict records whether a condition held, and the measured value.
type Verdict struct {
	Condition string `json:"condition"`
	Measured  string `json:"measured"`
	Held      bool   `json:"held"`
}

func (v Verdict) String() string { return v.Condition + ": measured " + v.Measured }

// judge evaluates the condition on r. A condition fails if there are no measurements for it.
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

// Judge evaluates the conditions and appends their verdicts to r.
func (r *Result) Judge(conditions []Condition) {
	for _, c := range conditions {
		r.Verdicts = append(r.Verdicts, c.judge(r))
	}
}

// Lost reports whether the condition will fail even if all remaining requests succeed instantly. maxRequests is an
// upper bound on the load's total requests, and may be infinite. seconds is a lower bound on its duration.
func (c Condition) Lost(soFar *driver.Tally, maxRequests, seconds float64) bool {
	if isCeiling := c.sign[0] == '<'; c.Lag || isCeiling == (c.metric == "rate") {
		return false // the remaining requests can always still satisfy these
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
	_ = best.RecordValues(1, max(0, int64(maxRequests)-best.TotalCount())) // 1 is within the histogram's range
	return !c.holds(Percentile(best, c.percent))
}

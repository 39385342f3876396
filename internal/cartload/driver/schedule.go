package driver

import (
	"fmt"
	"iter"
	"math"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"
)

// Stage is a period in which the request rate changes linearly from one value to another.
type Stage struct {
	From, To float64 // requests per second
	For      time.Duration
}

// String returns the stage in the format that ParseStages accepts.
func (s Stage) String() string { return fmt.Sprintf("%v:%v:%v", s.From, s.To, s.For) }

// MaxRate is the highest allowed rate, in requests per second.
const MaxRate = 10_000_000

// ParseStages parses comma-separated stages of the form FROM:TO:DURATION, such as 0:1k:30s,1k:1k:1m.
func ParseStages(text string) (stages []Stage, err error) {
	for part := range strings.SplitSeq(text, ",") {
		fields := strings.Split(part, ":")
		if len(fields) != 3 {
			return nil, fmt.Errorf("stage %q is not FROM:TO:DURATION, such as 0:1k:30s", part)
		}
		var s Stage
		s.From, err = ParseRate(fields[0])
		if err != nil {
			return nil, fmt.Errorf("stage %q: %w", part, err)
		}
		s.To, err = ParseRate(fields[1])
		if err != nil {
			return nil, fmt.Errorf("stage %q: %w", part, err)
		}
		s.For, err = time.ParseDuration(fields[2])
		if err != nil || s.For <= 0 {
			return nil, fmt.Errorf("stage %q: %q is not a duration above 0, such as 30s", part, fields[2])
		}
		stages = append(stages, s)
	}
	return stages, nil
}

// ParseNumber parses a number with an optional suffix k (thousands) or m (millions), such as 200, 1.5k or 2M.
func ParseNumber(text string) (float64, error) {
	text = strings.ToLower(strings.TrimSpace(text))
	// Use an exponent instead of multiplying, because 1.001 × 1000 is not 1001 in floating point.
	if number, ok := strings.CutSuffix(text, "k"); ok {
		text = number + "e3"
	} else if number, ok := strings.CutSuffix(text, "m"); ok {
		text = number + "e6"
	}
	return strconv.ParseFloat(text, 64)
}

// ParseRate parses a rate such as 200, 0.5, 1.5k, 1k/s or 600/m, and returns it in requests per second.
func ParseRate(text string) (float64, error) {
	number, unit, per := strings.Cut(text, "/")
	rate, err := ParseNumber(number)
	if per {
		rate /= map[string]float64{"s": 1, "m": 60, "min": 60, "h": 3600}[unit] // an unknown unit divides by zero, which fails the range check
	}
	inRange := rate >= 0 && rate <= MaxRate // false for NaN
	if err != nil || !inRange {
		return 0, fmt.Errorf("%q is not a rate from 0 to %d per second, such as 200 or 1.5k", text, MaxRate)
	}
	return rate, nil
}

// expected returns the expected number of requests in the stage.
func (s Stage) expected() float64 { return (s.From + s.To) / 2 * s.For.Seconds() }

// at returns the offset within the stage at which n requests have become due. It solves From·t + (To-From)/For·t²/2 = n
// for t.
func (s Stage) at(n float64) time.Duration {
	if n == 0 {
		return 0
	}
	slope := (s.To - s.From) / s.For.Seconds()
	t := 2 * n / (s.From + math.Sqrt(max(0, s.From*s.From+2*slope*n)))
	return min(s.For, time.Duration(t*float64(time.Second)))
}

// Schedule determines when requests are due.
type Schedule struct {
	Stages  []Stage
	Poisson bool   // use independent random arrivals, like those of many users, instead of even spacing
	Seed    uint64 // seeds the random arrivals
	Count   int64  // number of requests after which the schedule ends; 0 means no limit
}

// Duration returns the total length of the stages.
func (s Schedule) Duration() (d time.Duration) {
	for _, stage := range s.Stages {
		d += stage.For
	}
	return d
}

// Arrivals iterates over the times at which requests are due, as offsets from the start.
func (s Schedule) Arrivals() iter.Seq[time.Duration] {
	return func(yield func(time.Duration) bool) {
		random := rand.New(rand.NewPCG(s.Seed, 0))
		gap := func() float64 { return 1 } // distance to the next arrival, in units of expected requests
		next := 0.0
		if s.Poisson {
			gap = random.ExpFloat64
			next = gap()
		}
		var began time.Duration
		var n int64
		for _, stage := range s.Stages {
			for ; next < stage.expected(); next += gap() {
				n++
				if !yield(began+stage.at(next)) || n == s.Count {
					return
				}
			}
			next -= stage.expected()
			began += stage.For
		}
	}
}

// First returns the schedule cut to its first n requests. It ends when the next request would be due.
func (s Schedule) First(n int64) Schedule {
	left := s.Duration()
	var before int64
	for at := range s.Arrivals() {
		if before == n {
			left = at
			break
		}
		before++
	}
	first := Schedule{Poisson: s.Poisson, Seed: s.Seed, Count: n}
	for _, stage := range s.Stages {
		if left <= 0 {
			break
		}
		if left < stage.For {
			stage.To = stage.From + (stage.To-stage.From)*left.Seconds()/stage.For.Seconds()
			stage.For = left
		}
		first.Stages = append(first.Stages, stage)
		left -= stage.For
	}
	return first
}

// MaxRequests returns an upper bound on the number of requests. Poisson arrivals exceed it about once in a billion
// runs.
func (s Schedule) MaxRequests() float64 {
	if s.Count > 0 {
		return float64(s.Count)
	}
	var n float64
	for _, stage := range s.Stages {
		n += stage.expected()
	}
	if s.Poisson {
		n += 6*math.Sqrt(n) + 6
	}
	return math.Ceil(n)
}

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

// Stage is a time in which the rate of requests goes evenly from one value to another.
type Stage struct {
	From, To float64 // requests a second
	For      time.Duration
}

// String is as ParseStages reads it.
func (s Stage) String() string { return fmt.Sprintf("%v:%v:%v", s.From, s.To, s.For) }

// MaxRate is the most requests a second that a stage may have.
const MaxRate = 10_000_000

// ParseStages reads stages as FROM:TO:DURATION, with commas between them: 0:1k:30s,1k:1k:1m.
func ParseStages(text string) (stages []Stage, err error) {
	for part := range strings.SplitSeq(text, ",") {
		fields := strings.Split(part, ":")
		if len(fields) != 3 {
			return nil, fmt.Errorf("stage %q is not FROM:TO:DURATION, such as 0:1k:30s", part)
		}
		var s Stage
		if s.From, err = ParseRate(fields[0]); err != nil {
			return nil, fmt.Errorf("stage %q: %w", part, err)
		}
		if s.To, err = ParseRate(fields[1]); err != nil {
			return nil, fmt.Errorf("stage %q: %w", part, err)
		}
		if s.For, err = time.ParseDuration(fields[2]); err != nil || s.For <= 0 {
			return nil, fmt.Errorf("stage %q: %q is not a duration above 0, such as 30s", part, fields[2])
		}
		stages = append(stages, s)
	}
	return stages, nil
}

// ParseNumber reads a number that may end in k for thousands or m for millions: 200, 1.5k, 2M.
func ParseNumber(text string) (float64, error) {
	text = strings.ToLower(strings.TrimSpace(text))
	// By an exponent, since 1.001 × 1000 is not 1001 in floating point.
	if number, ok := strings.CutSuffix(text, "k"); ok {
		text = number + "e3"
	} else if number, ok := strings.CutSuffix(text, "m"); ok {
		text = number + "e6"
	}
	return strconv.ParseFloat(text, 64)
}

// ParseRate reads requests a second, or in the time after a slash: 200, 0.5, 1.5k, 1k/s, 600/m.
func ParseRate(text string) (float64, error) {
	number, unit, per := strings.Cut(text, "/")
	rate, err := ParseNumber(number)
	if per {
		rate /= map[string]float64{"s": 1, "m": 60, "min": 60, "h": 3600}[unit] // any other unit puts it out of range
	}
	if err != nil || !(rate >= 0 && rate <= MaxRate) { // which NaN is not
		return 0, fmt.Errorf("%q is not a rate from 0 to %d per second, such as 200 or 1.5k", text, MaxRate)
	}
	return rate, nil
}

// expected returns how many requests fall due in the stage.
func (s Stage) expected() float64 { return (s.From + s.To) / 2 * s.For.Seconds() }

// at returns when so many requests have fallen due since the stage began: the t that solves From·t + (To-From)/For·t²/2 = n.
func (s Stage) at(n float64) time.Duration {
	if n == 0 {
		return 0
	}
	slope := (s.To - s.From) / s.For.Seconds()
	t := 2 * n / (s.From + math.Sqrt(max(0, s.From*s.From+2*slope*n)))
	return min(s.For, time.Duration(t*float64(time.Second)))
}

// Schedule says when requests fall due.
type Schedule struct {
	Stages  []Stage
	Poisson bool   // at random times that do not know of each other, as those of many users; else evenly
	Seed    uint64 // of these times
	Count   int64  // of requests, after which it ends; 0: with its stages
}

// Duration returns how long all stages take.
func (s Schedule) Duration() (d time.Duration) {
	for _, stage := range s.Stages {
		d += stage.For
	}
	return d
}

// Arrivals returns when requests fall due, since the beginning.
func (s Schedule) Arrivals() iter.Seq[time.Duration] {
	return func(yield func(time.Duration) bool) {
		random := rand.New(rand.NewPCG(s.Seed, 0))
		gap := func() float64 { return 1 } // to the next request, in requests that are expected meanwhile
		next := 0.0
		if s.Poisson {
			gap = random.ExpFloat64
			next = gap()
		}
		var began time.Duration
		var n int64
		for _, stage := range s.Stages {
			for ; next < stage.expected(); next += gap() {
				if n++; !yield(began+stage.at(next)) || n == s.Count {
					return
				}
			}
			next -= stage.expected()
			began += stage.For
		}
	}
}

// First returns the schedule of the first n requests. It ends when the next one would be due.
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

// Most returns how many requests fall due at most. Random arrivals exceed that once in a billion times.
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

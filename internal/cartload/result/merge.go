package result

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"cartd/internal/cartload/driver"
	"cartd/internal/cartload/usage"
)

// Merge combines the results of generators that ran in parallel. It aligns their timelines by their own clocks, to the
// nearest second. The warnings describe anything that makes the total less reliable.
func Merge(runs []*Result) (total *Result, warnings []string, err error) {
	runs = slices.SortedFunc(slices.Values(runs), func(a, b *Result) int { return a.Started.Compare(b.Started) })
	first := runs[0]
	total = &Result{
		Started: first.Started, Closed: first.Closed, Arrivals: first.Arrivals, Stages: jointStages(runs), Setup: jointSetup(runs),
		Problems: map[string]int64{}, Latency: Groups{}, ByTarget: Groups{}, ByRegion: Groups{},
	}
	for _, d := range Differences(runs) {
		if !strings.HasPrefix(d, "machine:") { // generators are expected to run on different machines
			warnings = append(warnings, "the runs differ in "+d)
		}
	}
	detailed := !slices.ContainsFunc(runs, func(r *Result) bool { return r.FromSend.Histogram == "" })
	if !detailed {
		warnings = append(warnings, "a result from an older cartload has no per-kind histograms, so the merged result has only overall latencies")
	}
	if slices.ContainsFunc(runs, func(r *Result) bool { return r.Verification != nil || r.Replay != nil || r.Verdicts != nil }) {
		warnings = append(warnings, "assertions, verifications and replay checks are not merged: see the individual results")
	}
	for _, r := range runs {
		if r.Closed != first.Closed {
			return nil, nil, ErrOpenAndClosed
		}
		late := r.Started.Sub(first.Started).Round(time.Second)
		if !r.beganWith(first) {
			warnings = append(warnings, fmt.Sprintf("a run started %v after the first, by its own clock: the rate is averaged over the time in which any run was active",
				late))
		}
		total.addTimeline(r, min(late.Seconds(), math.Ceil(total.DueSeconds)))
		total.addCounts(r)
		if detailed {
			total.addLatencies(r)
		}
	}
	total.Rate = float64(total.Answered) / total.DueSeconds
	total.Processes = jointProcesses(runs)
	total.Processes.Divide(total.Answered)
	return total, warnings, nil
}

// ErrOpenAndClosed is returned when open-loop and closed-loop runs are compared or merged.
var ErrOpenAndClosed = errors.New("cannot combine an open-loop run with a closed-loop run: their latencies are not comparable")

func (r *Result) addCounts(other *Result) {
	r.Generators += max(1, other.Generators)
	r.Connections += other.Connections
	r.Carts += other.Carts
	r.Requests += other.Requests
	r.Answered += other.Answered
	r.Dropped += other.Dropped
	r.All = r.All.plus(other.All)
	r.Stopped = cmp.Or(r.Stopped, other.Stopped)
	r.Targets = slices.Compact(slices.Sorted(slices.Values(append(r.Targets, other.Targets...))))
	for problem, n := range other.Problems {
		r.Problems[problem] += n
	}
}

func (r *Result) addLatencies(other *Result) {
	r.Successes, r.Failures = r.Successes.plus(other.Successes), r.Failures.plus(other.Failures)
	r.FromSend = r.FromSend.plus(other.FromSend)
	r.Queued = r.Queued.plus(other.Queued)
	r.Lag = r.Lag.plus(other.Lag)
	for _, pair := range [][2]Groups{{r.Latency, other.Latency}, {r.ByTarget, other.ByTarget}, {r.ByRegion, other.ByRegion}} {
		for name, g := range pair[1] {
			pair[0].Add(name, g)
		}
	}
}

// addTimeline merges the timeline of a run that started late whole seconds after r.
func (r *Result) addTimeline(other *Result, late float64) {
	r.Seconds, r.DueSeconds = max(r.Seconds, late+other.Seconds), max(r.DueSeconds, late+other.DueSeconds)
	for _, s := range other.Timeline {
		began := late + math.Round(s.Until-s.Took)
		i, found := slices.BinarySearchFunc(r.Timeline, began, func(s Second, began float64) int {
			return cmp.Compare(math.Round(s.Until-s.Took), began)
		})
		if !found {
			r.Timeline = slices.Insert(r.Timeline, i, Second{Problems: map[string]int64{}})
		}
		to := &r.Timeline[i]
		to.Took = max(to.Took, s.Took)
		to.Until = began + to.Took
		to.Answered += s.Answered
		to.Failed += s.Failed
		for problem, n := range s.Problems {
			to.Problems[problem] += n
		}
		both := Distribution{Histogram: to.Histogram}.plus(Distribution{Histogram: s.Histogram})
		to.Latency, to.Histogram = both.Latency, both.Histogram
	}
}

// jointStages sums the rates of runs that started together and whose stages have equal lengths. For other runs it
// returns nil.
func jointStages(runs []*Result) (texts []string) {
	joint := runs[0].stages()
	for _, r := range runs[1:] {
		stages := r.stages()
		if !r.beganWith(runs[0]) || !slices.EqualFunc(joint, stages, func(a, b driver.Stage) bool { return a.For == b.For }) {
			return nil
		}
		for i, s := range stages {
			joint[i].From += s.From
			joint[i].To += s.To
		}
	}
	for _, s := range joint {
		texts = append(texts, s.String())
	}
	return texts
}

// beganWith reports whether r started after first by no more than a tenth of r's duration.
func (r *Result) beganWith(first *Result) bool {
	return r.Started.Sub(first.Started).Round(time.Second).Seconds() <= r.DueSeconds/10
}

// jointProcesses sums the generators' resource use and lists the servers. A server that several generators watched
// counts once.
func jointProcesses(runs []*Result) usage.Processes {
	all := usage.Processes{{Name: "cartload"}}
	places := make(map[string]int) // index in all, by server
	for _, r := range runs {
		for i, p := range r.Processes {
			key := p.Label()
			if p.PID != 0 {
				key += r.Setup["machine"]
			}
			switch place, seen := places[key]; {
			case i == 0:
				all[0].CPUSeconds += p.CPUSeconds
				all[0].Memory += p.Memory
				all[0].Unknown = cmp.Or(all[0].Unknown, p.Unknown)
			case !seen:
				places[key] = len(all)
				all = append(all, p)
			case !r.beganWith(runs[0]):
				all[place] = usage.Process{PID: p.PID, Name: p.Name, Unknown: "the generators watched it at different times"}
			case p.CPUSeconds > all[place].CPUSeconds:
				all[place] = p
			}
		}
	}
	return all
}

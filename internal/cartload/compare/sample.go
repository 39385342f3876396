package compare

import (
	"github.com/HdrHistogram/hdrhistogram-go"

	"cartd/internal/cartload/driver"
	"cartd/internal/cartload/result"
	"cartd/internal/cartload/usage"
)

// sample is what a run, or a stretch of one, comes to.
type sample struct {
	answered, failed int64
	seconds          float64
	latency          *hdrhistogram.Histogram
	processes        usage.Processes // of a whole run only
}

const (
	// leastSamples is how many it takes to say how much they scatter.
	minSamples = 3
	// mostStretches is into how many a run is cut. Seconds that follow each other are alike, and long stretches less so.
	maxSegments = 6
	// stretchesWorth is as how many runs all stretches of a side count. They share whatever state machine and servers were in, so
	// counting each would find differences between equal runs.
	segmentsWorth = 2
	// unseenScatter is the share by which equal runs are taken to differ beyond what their stretches show. Without it, runs that are
	// long and steady enough would always differ.
	betweenRunVariation = 0.025
)

// side is the old runs, or the new ones.
type side struct {
	runs           []sample
	samples        []sample // whose scatter shows chance: the runs if there are enough, or else their stretches
	effectiveRuns  float64  // of the samples, in independent runs
	extraVariation float64  // scatter, as a share of the mean
}

func newSide(runs []*result.Result) side {
	var s side
	for _, r := range runs {
		s.runs = append(s.runs, sample{r.Answered, r.Failed(), r.DueSeconds, r.All.Values(), r.Processes})
	}
	if len(runs) >= minSamples {
		s.samples, s.effectiveRuns = s.runs, float64(len(runs))
		return s
	}
	s.effectiveRuns, s.extraVariation = segmentsWorth, betweenRunVariation
	for _, r := range runs {
		s.samples = append(s.samples, segments(r)...)
	}
	return s
}

// stretches cuts a run into parts of whole seconds. What ended after the last request was due belongs to the last part.
func segments(r *result.Result) []sample {
	whole := int(max(1, min(r.DueSeconds, float64(len(r.Timeline)))))
	all := make([]sample, min(whole, maxSegments))
	for i := range all {
		all[i].latency = driver.NewHistogram()
	}
	for i, s := range r.Timeline {
		segment := &all[min(i, whole-1)*len(all)/whole]
		segment.answered += s.Answered
		segment.failed += s.Failed
		segment.seconds += max(0, s.Took-max(0, s.Until-r.DueSeconds))
		segment.latency.Merge(s.Values())
	}
	return all
}

// requests returns how many the side has.
func (s side) requests() (n float64) {
	for _, r := range s.runs {
		n += float64(r.answered + r.failed)
	}
	return n
}

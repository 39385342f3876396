package compare

import (
	"github.com/HdrHistogram/hdrhistogram-go"

	"cartd/internal/cartload/driver"
	"cartd/internal/cartload/result"
	"cartd/internal/cartload/usage"
)

// sample holds the measurements of a run, or of a segment of one.
type sample struct {
	answered, failed int64
	seconds          float64
	latency          *hdrhistogram.Histogram
	processes        usage.Processes // set only for a whole run
}

const (
	// minSamples is the number of samples needed to estimate a variance.
	minSamples = 3
	// maxSegments is the most segments that a run is divided into. Consecutive seconds are correlated, and longer
	// segments less so.
	maxSegments = 6
	// segmentsWorth is the number of independent runs that all segments of a side count as. Segments share the state of
	// the machine and the servers, so counting each as independent would find differences between equal runs.
	segmentsWorth = 2
	// betweenRunVariation is the assumed relative variation between equal runs, beyond the variation between their
	// segments. Without it, two sufficiently long and steady runs would always differ.
	betweenRunVariation = 0.025
)

// side holds either the old or the new runs.
type side struct {
	runs           []sample
	samples        []sample // used to estimate the variance: the runs if there are enough, else their segments
	effectiveRuns  float64  // number of independent runs that the samples count as
	extraVariation float64  // assumed additional variation, as a fraction of the mean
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

// segments divides a run into parts of whole seconds. Requests that finished after the schedule ended belong to the
// last part.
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

// requests returns the total number of requests in the side's runs.
func (s side) requests() (n float64) {
	for _, r := range s.runs {
		n += float64(r.answered + r.failed)
	}
	return n
}

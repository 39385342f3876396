package adaptive

import "time"

// jitterSamples is about how many responses the jitter averages.
const jitterSamples = 16

// baseline describes the responses to one kind of call.
type baseline struct {
	base    time.Duration // the fastest
	latest  time.Duration
	jitter  time.Duration // the mean difference between consecutive ones, which a steady queue does not change
	changes int           // that jitter averages
}

func (b *baseline) add(took time.Duration) {
	change := (took - b.latest).Abs()
	b.changes = min(b.changes+1, jitterSamples)
	b.jitter += (change - b.jitter) / time.Duration(b.changes)

	b.latest = took
	b.base = min(b.base, took)
}

// baselines has an entry for each kind of call that has had a response.
type baselines map[string]baseline

// slowestLatest returns the latest response time of the slowest kind.
func (all baselines) slowestLatest() (took time.Duration) {
	for _, b := range all {
		took = max(took, b.latest)
	}
	return took
}

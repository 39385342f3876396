package adaptive

import "time"

const (
	// How long a cut of the limit has to show an effect.
	trialLength   = 8 * time.Second
	minFirstTrial = 4 * time.Second

	// peerLag is how much later the other nodes may cut their limits. Until then, they keep the server's queue full.
	peerLag = 2 * time.Second
)

// trial tests whether a cut of the limit makes calls faster.
type trial struct {
	first         bool   // the limit began with this cut
	before, after window // the calls that began before and after the cut could take effect
}

// newTrial starts a trial of the cut that w has caused. It takes ownership of w's samples.
func newTrial(now time.Time, w *window) *trial {
	return &trial{before: *w, after: newWindow(now)}
}

func (t *trial) add(now time.Time, s Sample, timedOut bool) {
	if now.Add(-s.Took).Before(t.after.began.Add(peerLag)) {
		t.before.add(now, s, timedOut)
	} else {
		t.after.add(now, s, timedOut)
	}
}

// verdict is the result of a trial.
type verdict struct {
	futile bool
	excess time.Duration // by which the calls after the cut exceeded their bases, on average
}

// judge returns the verdict, if there is enough evidence. It compares calls of the same kind, because a limit changes their mix.
func (t *trial) judge(now time.Time, all baselines) (v verdict, ok bool) {
	var calls int
	var before, after time.Duration // the sum of those calls' excess, without and with the cut
	for kind, d := range t.after.kinds {
		earlier, seen := t.before.kinds[kind]
		if seen && t.before.isTrivial(earlier) {
			continue
		}

		base := all[kind].base
		expected := t.before.excess(all).mean()
		if seen {
			expected = earlier.mean() - base
		}
		calls += d.count
		before += time.Duration(d.count) * expected
		after += d.sum - time.Duration(d.count)*base
	}

	faster := after < before*3/4
	unknown := t.after.timeouts > t.after.samples/4 // a timeout hides how long the call took
	futile := !faster && !unknown

	length := trialLength
	if t.first && futile { // a healthy server should not wait longer than necessary
		length = minFirstTrial
	}
	if calls < minSamples || now.Sub(t.after.began) < length {
		return verdict{}, false
	}
	return verdict{futile: futile, excess: after / time.Duration(calls)}, true
}

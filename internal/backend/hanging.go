package backend

import (
	"slices"
	"time"
)

// A back end can hang for one kind of cart only, such as those with an address while a carrier is down. Their timeouts look like a
// queue, and they would take every permit of the lowered limit. But a queue delays every call, so a call that times out after
// another kind has overtaken it without delay is in no queue that they share. Its kind then gets a track of its own, until it has a
// response again.

// probeAfterTimeouts is how long a kind is not probed after its own call was delayed, in timeouts. It bounds the extra calls to a
// back end that is really full.
const probeAfterTimeouts = 5

// kindState describes the latest calls for one kind of cart.
type kindState struct {
	delayedAt    time.Time // when its latest call ended, if that was slow or timed out
	firstTimeout time.Time // since its latest response

	silent bool // a call that began after the first timeout has timed out too; one round of timeouts is usual when a crowd arrives
	hangs  bool // such a call was overtaken
}

func (q *displayQueue) trackLocked(at progress) *track {
	if q.kinds[at].hangs {
		return q.hanging
	}
	return q.usual
}

// mayProbeLocked reports whether a call may pass the limit and its turn, to find out whether another kind hangs.
func (q *displayQueue) mayProbeLocked(at progress, now time.Time) bool {
	k := q.kinds[at]
	delayedToo := now.Sub(k.delayedAt) < probeAfterTimeouts*q.endpoint.opts.Timeout
	isInFlight := slices.ContainsFunc(q.inFlight, func(p *permit) bool { return p.progress == at })
	if k.hangs || delayedToo || isInFlight {
		return false
	}

	return slices.ContainsFunc(q.inFlight, func(p *permit) bool {
		other := q.kinds[p.progress]
		suspect := other.silent && !other.hangs && !p.overtaken
		return suspect && q.canOvertake(now, p)
	})
}

// canOvertake reports whether a call that begins at the given time meets the same queue as p. Later, that queue may have drained.
func (q *displayQueue) canOvertake(begins time.Time, p *permit) bool {
	return !begins.Before(p.began) && begins.Sub(p.began) < q.endpoint.opts.Timeout/2
}

// noteTimeoutLocked moves a kind to the track for those that hang, if p shows that it does.
func (q *displayQueue) noteTimeoutLocked(p *permit, now time.Time) {
	k := &q.kinds[p.progress]
	k.delayedAt = now
	if k.firstTimeout.IsZero() {
		k.firstTimeout = now
	}

	k.silent = k.silent || !p.began.Before(k.firstTimeout)
	if !k.silent || !p.overtaken {
		return
	}

	k.hangs = true
	if q.hanging == nil {
		// Both tracks start from what is known, because the back end may be full as well.
		q.hanging = &track{limit: q.usual.limit.Clone()}
	}
}

// noteResponseLocked marks the calls that p has overtaken, and returns its kind to the usual track.
func (q *displayQueue) noteResponseLocked(p *permit, now time.Time) {
	_, most := q.trackLocked(p.progress).limit.Expected(p.progress.String())
	prompt := now.Sub(p.began) <= most
	for _, other := range q.inFlight {
		if prompt && other.progress != p.progress && q.canOvertake(p.began, other) {
			other.overtaken = true
		}
	}

	q.kinds[p.progress] = kindState{}
	if !prompt {
		q.kinds[p.progress].delayedAt = now
	}
	if q.hanging == nil || slices.ContainsFunc(q.kinds[:], func(k kindState) bool { return k.hangs }) {
		return
	}

	// The lower limit stays. The kind may have had a queue of its own, such as at a tax service, which must not fill again.
	own, _ := q.hanging.limit.Value(now)
	if usual, _ := q.usual.limit.Value(now); own < usual {
		q.usual.limit = q.hanging.limit
	}
	q.hanging = nil
}

package driver

import (
	"sync"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// Outcome is a worker's report on one request.
type Outcome struct {
	Kind    int    // index of the request's kind
	Target  int    // index of the target that received it
	Problem string // short description of the failure; empty on success
	End     bool   // the worker had no request left; nothing is recorded, and it is not called again
}

// Tally holds the measurements of a set of requests. Latencies are in microseconds with three significant digits,
// measured from the time a request was due. They include failed requests, because users wait for those too.
type Tally struct {
	Kinds     []*hdrhistogram.Histogram // sent requests, indexed by kind
	Targets   []*hdrhistogram.Histogram // sent requests, indexed by target, up to the last target that had a request
	Successes *hdrhistogram.Histogram
	Failures  *hdrhistogram.Histogram // includes dropped requests
	FromSend  *hdrhistogram.Histogram // latency measured from the time of sending
	Queued    *hdrhistogram.Histogram // time spent waiting for a free worker
	Lag       *hdrhistogram.Histogram // the generator's own delay in sending

	Answered                     int64            // successful requests
	Dropped                      int64            // requests not sent because no worker was free in time
	Problems                     map[string]int64 // failures by Outcome.Problem, excluding dropped requests
	FailedByKind, FailedByTarget map[int]int64

	// DueUntil is the latest time at which a request became due or was still waiting for a worker.
	DueUntil time.Time
}

// Longest is the largest latency that a histogram records, in microseconds. Larger values are clamped to it.
const Longest = int64(time.Hour / time.Microsecond)

// NewHistogram returns an empty histogram for latencies in microseconds.
func NewHistogram() *hdrhistogram.Histogram { return hdrhistogram.New(1, Longest, 3) }

// Record adds a latency to a histogram created by [NewHistogram].
func Record(h *hdrhistogram.Histogram, d time.Duration) {
	_ = h.RecordValue(min(max(1, d.Microseconds()), Longest)) // the value is clamped to the valid range
}

func newTally(kinds int) *Tally {
	t := &Tally{
		Successes: NewHistogram(), Failures: NewHistogram(), FromSend: NewHistogram(), Queued: NewHistogram(), Lag: NewHistogram(),
		Problems: make(map[string]int64), FailedByKind: make(map[int]int64), FailedByTarget: make(map[int]int64),
	}
	for range kinds {
		t.Kinds = append(t.Kinds, NewHistogram())
	}
	return t
}

// Target returns the histogram of target i, creating it if necessary.
func (t *Tally) Target(i int) *hdrhistogram.Histogram {
	for len(t.Targets) <= i {
		t.Targets = append(t.Targets, NewHistogram())
	}
	return t.Targets[i]
}

// Add merges u into t. Both must have the same number of kinds.
func (t *Tally) Add(u *Tally) {
	for i, h := range u.Kinds {
		t.Kinds[i].Merge(h)
		t.FailedByKind[i] += u.FailedByKind[i]
	}
	for i, h := range u.Targets {
		t.Target(i).Merge(h)
		t.FailedByTarget[i] += u.FailedByTarget[i]
	}
	t.Successes.Merge(u.Successes)
	t.Failures.Merge(u.Failures)
	t.FromSend.Merge(u.FromSend)
	t.Queued.Merge(u.Queued)
	t.Lag.Merge(u.Lag)
	t.Answered += u.Answered
	t.Dropped += u.Dropped
	for problem, n := range u.Problems {
		t.Problems[problem] += n
	}
	t.DueUntil = later(t.DueUntil, u.DueUntil)
}

// All returns the latencies of all requests. A dropped request counts with the time that it waited.
func (t *Tally) All() *hdrhistogram.Histogram {
	all := NewHistogram()
	all.Merge(t.Successes)
	all.Merge(t.Failures)
	return all
}

// Failed returns the number of requests that failed or were dropped.
func (t *Tally) Failed() int64 { return t.Failures.TotalCount() }

// Requests returns the number of requests that were sent or dropped.
func (t *Tally) Requests() int64 { return t.Answered + t.Failed() }

// wait is the period from when a request was due until it was sent or dropped.
type wait struct {
	due, ended time.Time
	queued     time.Duration // the part of the period in which no worker was free
}

func (t *Tally) waited(w wait) {
	Record(t.Queued, w.queued)
	Record(t.Lag, w.ended.Sub(w.due)-w.queued)
	t.DueUntil = later(t.DueUntil, w.due.Add(w.queued))
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// Recorder accumulates the workers' measurements until [Recorder.Take] collects them.
type Recorder struct {
	kinds int

	mu    sync.Mutex
	tally *Tally
}

// NewRecorder returns a recorder for the given number of request kinds.
func NewRecorder(kinds int) *Recorder { return &Recorder{kinds: kinds, tally: newTally(kinds)} }

// Take returns the measurements since the previous call.
func (r *Recorder) Take() *Tally {
	t := newTally(r.kinds)
	r.mu.Lock()
	defer r.mu.Unlock()
	t, r.tally = r.tally, t
	return t
}

// record records a request that was sent.
func (r *Recorder) record(o Outcome, w wait, settled time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	t, latency := r.tally, settled.Sub(w.due)
	t.waited(w)
	Record(t.Kinds[o.Kind], latency)
	Record(t.Target(o.Target), latency)
	Record(t.FromSend, settled.Sub(w.ended))
	if o.Problem == "" {
		Record(t.Successes, latency)
		t.Answered++
		return
	}
	Record(t.Failures, latency)
	t.Problems[o.Problem]++
	t.FailedByKind[o.Kind]++
	t.FailedByTarget[o.Target]++
}

// drop records a request that was never sent.
func (r *Recorder) drop(w wait) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.tally.waited(w)
	Record(r.tally.Failures, w.ended.Sub(w.due))
	r.tally.Dropped++
}

package driver

import (
	"sync"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// Outcome is what became of a request.
type Outcome struct {
	Kind    int    // of the request
	Target  int    // that it went to, counted from 0
	Problem string // what went wrong, in few words; empty where nothing did
	End     bool   // there was nothing left to request: this counts nowhere, and the worker is not called again
}

// Tally is what was measured of requests. Latencies are in microseconds, to three digits, and count from when a request was due.
// Requests that failed are in them, since somebody waited for these too.
type Tally struct {
	Kinds     []*hdrhistogram.Histogram // of those that were sent, by kind
	Targets   []*hdrhistogram.Histogram // the same by target, up to the last one that had a request
	Successes *hdrhistogram.Histogram
	Failures  *hdrhistogram.Histogram // with those that were dropped
	FromSend  *hdrhistogram.Histogram // from the sending instead
	Queued    *hdrhistogram.Histogram // how long requests waited for a free worker
	Lag       *hdrhistogram.Histogram // how late the generator itself was with them

	Answered                     int64            // well
	Dropped                      int64            // not sent, as no worker was free in time
	Problems                     map[string]int64 // by what went wrong, without those that were dropped
	FailedByKind, FailedByTarget map[int]int64

	// DueUntil is the last moment at which a request fell due, or still waited for a worker.
	DueUntil time.Time
}

// Longest is the greatest latency that is told from greater ones, in microseconds.
const Longest = int64(time.Hour / time.Microsecond)

// NewHistogram returns an empty histogram of latencies in microseconds.
func NewHistogram() *hdrhistogram.Histogram { return hdrhistogram.New(1, Longest, 3) }

// Record enters a latency into a histogram of [NewHistogram].
func Record(h *hdrhistogram.Histogram, d time.Duration) {
	_ = h.RecordValue(min(max(1, d.Microseconds()), Longest)) // it is in range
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

// Target returns the latencies of a target, also of one that had no request.
func (t *Tally) Target(i int) *hdrhistogram.Histogram {
	for len(t.Targets) <= i {
		t.Targets = append(t.Targets, NewHistogram())
	}
	return t.Targets[i]
}

// Add adds what was measured of other requests of the same kinds.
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

// All returns the latencies of all requests; those that were dropped have the time that they waited.
func (t *Tally) All() *hdrhistogram.Histogram {
	all := NewHistogram()
	all.Merge(t.Successes)
	all.Merge(t.Failures)
	return all
}

// Failed returns how many requests went wrong or were dropped.
func (t *Tally) Failed() int64 { return t.Failures.TotalCount() }

// Requests returns how many requests fell due.
func (t *Tally) Requests() int64 { return t.Answered + t.Failed() }

// wait is the time before a request was sent or dropped.
type wait struct {
	due, ended time.Time
	queued     time.Duration // the part of it in which no worker was free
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

// Recorder keeps what workers measure until somebody takes it.
type Recorder struct {
	kinds int

	mu    sync.Mutex
	tally *Tally
}

// NewRecorder returns a recorder of requests of so many kinds.
func NewRecorder(kinds int) *Recorder { return &Recorder{kinds: kinds, tally: newTally(kinds)} }

// Take returns what was measured since the last call.
func (r *Recorder) Take() *Tally {
	t := newTally(r.kinds)
	r.mu.Lock()
	defer r.mu.Unlock()
	t, r.tally = r.tally, t
	return t
}

// keep enters a request that was sent.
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

// drop enters a request that was not sent.
func (r *Recorder) drop(w wait) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.tally.waited(w)
	Record(r.tally.Failures, w.ended.Sub(w.due))
	r.tally.Dropped++
}

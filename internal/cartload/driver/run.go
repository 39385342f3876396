package driver

import (
	"context"
	"errors"
	"iter"
	"sync"
	"sync/atomic"
	"time"

	"cartd/internal/base/retry"
)

// Worker makes one request per call, and is never called concurrently with itself. n numbers the requests of all
// workers, from 0.
type Worker func(n uint64) Outcome

// arrival is a request that has become due.
type arrival struct {
	n       uint64
	due     time.Time
	noticed time.Time // later than due if the generator overslept; that delay is not blamed on busy workers
}

// errEnd is the cancellation cause when no worker has a request left.
var errEnd = errors.New("no requests left")

// Open runs an open-loop load: it hands each request to a worker when it is due. A request that gets no worker within
// maxWait is dropped. Open stops when the arrivals are exhausted, no worker has a request left, or ctx ends. It waits
// for the requests in flight before it returns.
func Open(ctx context.Context, workers []Worker, arrivals iter.Seq[time.Duration], maxWait time.Duration, r *Recorder) error {
	alarm, err := newAlarm()
	if err != nil {
		return err
	}
	defer alarm.close()
	return OpenWith(ctx, workers, arrivals, maxWait, r, alarm.sleep)
}

// alarmWindow is the last part of the wait for a request, which uses the precise alarm instead of a Go timer.
const alarmWindow = 5 * time.Millisecond

// OpenWith is like [Open], but uses sleep instead of a kernel timer, which would ignore a test's fake clock.
func OpenWith(
	ctx context.Context, workers []Worker, arrivals iter.Seq[time.Duration], maxWait time.Duration, r *Recorder,
	sleep func(time.Duration),
) error {
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	due := make(chan arrival)
	var working sync.WaitGroup
	var left atomic.Int64 // workers that still have requests
	left.Store(int64(len(workers)))
	for _, work := range workers {
		working.Go(func() {
			var free time.Time // when this worker finished its last request
			for a := range due {
				w := wait{due: a.due, ended: time.Now(), queued: max(0, free.Sub(a.noticed))}
				if w.ended.Sub(a.due) > maxWait {
					r.drop(w)
					continue
				}
				o := work(a.n)
				if o.End {
					if left.Add(-1) == 0 {
						end(errEnd)
					}
					return
				}
				free = time.Now()
				r.record(o, w, free)
			}
		})
	}
	defer working.Wait()
	defer close(due)
	ended := func() error {
		if err := context.Cause(ctx); !errors.Is(err, errEnd) {
			return err
		}
		return nil
	}
	began := time.Now()
	woke := began
	var n uint64
	for at := range arrivals {
		a := arrival{n: n, due: began.Add(at)}
		n++
		if left := time.Until(a.due); left > 2*alarmWindow {
			retry.Sleep(ctx, left-alarmWindow)
			woke = time.Now()
		}
		if ctx.Err() != nil {
			return ended()
		}
		if left := time.Until(a.due); left > 0 {
			sleep(left)
			woke = time.Now()
		}
		a.noticed = later(a.due, woke)
		select {
		case due <- a:
		case <-ctx.Done():
			return ended()
		}
	}
	return nil
}

// Closed runs a closed-loop load: each worker makes requests back to back until d has passed, it has no request left,
// or ctx ends.
func Closed(ctx context.Context, workers []Worker, d time.Duration, r *Recorder) error {
	var working sync.WaitGroup
	var n atomic.Uint64
	end := time.Now().Add(d)
	for _, work := range workers {
		working.Go(func() {
			for now := time.Now(); now.Before(end) && ctx.Err() == nil; {
				o := work(n.Add(1) - 1)
				if o.End {
					return
				}
				sent := now
				now = time.Now()
				r.record(o, wait{due: sent, ended: sent}, now)
			}
		})
	}
	working.Wait()
	return context.Cause(ctx)
}

// Sleep sleeps for d. It overshoots by only a few microseconds, whereas Go's timers can overshoot by a millisecond.
func Sleep(d time.Duration) {
	alarm, err := newAlarm()
	if err != nil {
		time.Sleep(d)
		return
	}
	defer alarm.close()
	alarm.sleep(d)
}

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

// Worker makes a request, and is called for one at a time. n counts them from 0 on, over all workers.
type Worker func(n uint64) Outcome

// arrival is a request that is due.
type arrival struct {
	n       uint64
	due     time.Time
	noticed time.Time // later than due if the generator overslept, which is no fault of busy workers
}

// errEnd is why a load ends whose workers have nothing left to request.
var errEnd = errors.New("no requests left")

// Open has workers make requests when they fall due, and returns when all were answered or dropped, or no worker has any left,
// or when ctx has ended and those under way were answered. A request that no worker was free for within patience is dropped.
func Open(ctx context.Context, workers []Worker, arrivals iter.Seq[time.Duration], maxWait time.Duration, r *Recorder) error {
	alarm, err := newAlarm()
	if err != nil {
		return err
	}
	defer alarm.close()
	return OpenWith(ctx, workers, arrivals, maxWait, r, alarm.sleep)
}

// fine is the time before a request is due that an alarm keeps, and not a timer of the runtime.
const alarmWindow = 5 * time.Millisecond

// OpenWith is [Open] with another way to sleep than by a timer of the kernel, which knows nothing of simulated time.
func OpenWith(ctx context.Context, workers []Worker, arrivals iter.Seq[time.Duration], maxWait time.Duration, r *Recorder, sleep func(time.Duration)) error {
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	due := make(chan arrival)
	var working sync.WaitGroup
	var left atomic.Int64 // workers
	left.Store(int64(len(workers)))
	for _, work := range workers {
		working.Go(func() {
			var free time.Time // since when this worker is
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

// Closed has each worker make one request after the other, for so long, or as long as it has any, or until ctx ends.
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

// Sleep returns after d, later by some microseconds and not by up to a millisecond, as what waits for the runtime's timers.
func Sleep(d time.Duration) {
	alarm, err := newAlarm()
	if err != nil {
		time.Sleep(d)
		return
	}
	defer alarm.close()
	alarm.sleep(d)
}

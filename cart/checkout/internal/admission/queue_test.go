package admission

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/checkout"
)

func TestOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := New(1)
		leave, _ := q.Enter(t.Context())
		var served []int
		var all sync.WaitGroup
		for i, p := range []checkout.Priority{
			checkout.PriorityReport, checkout.PriorityOpening, checkout.PriorityCompletion, checkout.PriorityNormal, checkout.PriorityCompletion,
		} {
			all.Go(func() {
				leave, _ := q.Enter(checkout.WithPriority(t.Context(), p))
				served = append(served, i)
				leave()
			})
			synctest.Wait()
		}
		leave()
		all.Wait()
		if want := []int{2, 4, 3, 1, 0}; !slices.Equal(served, want) {
			t.Errorf("served %v, want %v", served, want)
		}
	})
}

// At three times the capacity, the slots stay busy, and every admitted call finishes before its deadline.
func TestOverload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const slots, work, calls = 4, 100 * time.Millisecond, 1200
		q := New(slots)
		var inTime, late, rejectedCompletions atomic.Int64
		var all sync.WaitGroup
		for i := range calls {
			p := checkout.PriorityOpening
			if i%5 == 0 {
				p = checkout.PriorityCompletion
			}
			all.Go(func() {
				ctx, cancel := context.WithTimeout(checkout.WithPriority(t.Context(), p), time.Second)
				defer cancel()
				leave, err := q.Enter(ctx)
				if err != nil {
					if p == checkout.PriorityCompletion || !errors.Is(err, ErrBusy) {
						rejectedCompletions.Add(1)
					}
					return
				}
				defer leave()
				time.Sleep(work)
				if ctx.Err() == nil {
					inTime.Add(1)
				} else {
					late.Add(1)
				}
			})
			synctest.Sleep(work / slots / 3)
		}
		all.Wait()
		if inTime.Load() < calls/3 || late.Load() > 0 || rejectedCompletions.Load() > 0 {
			t.Errorf("%d calls in time, %d late, %d completions rejected", inTime.Load(), late.Load(), rejectedCompletions.Load())
		}
		if q.free != slots || len(q.waiters) > 0 {
			t.Errorf("%d slots are free, and %d calls wait", q.free, len(q.waiters))
		}
	})
}

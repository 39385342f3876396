package sched

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestStopJoinsTasksThatStartWhileStopping(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, start, finished := NewGroup(Runtime{}), time.Now(), false
		g.Go(func() {
			if g.Sleep(time.Hour) {
				t.Error("Sleep returned true although the group is stopping")
			}
			g.Go(func() {
				time.Sleep(time.Second)
				finished = true
			})
		})
		g.Stop()
		if took := time.Since(start); !finished || took != time.Second {
			t.Errorf("Stop returned after %v with finished = %v, want 1s and true", took, finished)
		}
	})
}

func TestSignalEndsASleep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, start := NewGroup(Runtime{}), time.Now()
		defer g.Stop()
		var signal Signal
		signal.Notify() // without waiters, so it is not remembered
		time.AfterFunc(time.Second, signal.Notify)
		if !g.SleepUnless(signal.Next(), time.Hour) || time.Since(start) != time.Second {
			t.Errorf("woke after %v, want 1s", time.Since(start))
		}
		if Closed(signal.Next()) {
			t.Error("a new waiter sees an earlier notification")
		}
	})
}

func TestMapLimitsConcurrencyAndKeepsOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		errs := map[int]error{2: errors.New("first"), 5: errors.New("second")}
		start := time.Now()
		got, err := Map(Runtime{}, 3, []int{1, 2, 3, 4, 5, 6, 7}, func(n int) (int, error) {
			time.Sleep(time.Second)
			return n * n, errs[n]
		})
		if want := []int{1, 4, 9, 16, 25, 36, 49}; !slices.Equal(got, want) || !errors.Is(err, errs[2]) {
			t.Errorf("got %v, %v; want %v, %v", got, err, want, errs[2])
		}
		if took := time.Since(start); took != 3*time.Second {
			t.Errorf("7 calls of 1s, 3 at a time, took %v, want 3s", took)
		}
	})
}

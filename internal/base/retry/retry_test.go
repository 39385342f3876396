package retry

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestBackoffDoublesUpToMax(t *testing.T) {
	b := Backoff{Min: 250 * time.Millisecond, Max: 1500 * time.Millisecond}
	for range 2 {
		for i, want := range []time.Duration{250, 500, 1000, 1500, 1500} {
			if got := b.Next(); got != want*time.Millisecond {
				t.Errorf("delay %d is %v, want %v", i, got, want*time.Millisecond)
			}
		}
		b.Reset()
	}
}

func TestSleepEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 90*time.Second)
		defer cancel()
		start := time.Now()
		if !Sleep(ctx, time.Minute) || time.Since(start) != time.Minute {
			t.Errorf("the first sleep failed or took %v, want 1m", time.Since(start))
		}
		if Sleep(ctx, time.Minute) || time.Since(start) != 90*time.Second {
			t.Errorf("the second sleep succeeded or ended after %v, want 1m30s", time.Since(start))
		}
	})
}

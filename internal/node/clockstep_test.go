package node

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestRequestsPauseOnceAfterAClockStep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var offset time.Duration
		gate := newStepGate(func() time.Time { return time.Now().Add(offset) })
		for _, step := range []struct{ offset, want time.Duration }{
			{0, 0},
			{time.Second, 0},
			{-time.Hour, clockStepPause},
			{-time.Hour, 0},
			{time.Hour, clockStepPause},
		} {
			offset = step.offset
			began := time.Now()
			gate.wait()
			if got := time.Since(began); got != step.want {
				t.Errorf("at an offset of %v: waited for %v, want %v", offset, got, step.want)
			}
		}
	})
}

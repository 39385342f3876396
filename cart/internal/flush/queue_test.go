package flush

import (
	"testing"
	"time"
)

func TestPauseAdapts(t *testing.T) {
	q := NewQueue[int](func([16]byte) int { return 0 }, nil)
	var now, busy int64
	step := func(share float64) time.Duration {
		now += int64(MinPause)
		busy += int64(share * float64(MinPause))
		q.AdaptPause(now, busy)
		return q.Pause()
	}
	if got := step(0); got != MinPause {
		t.Errorf("the pause is %v without load, want MinPause", got)
	}
	last := MinPause
	for range 30 {
		got := step(0.5)
		if got < last || got > MaxPause {
			t.Fatalf("the pause went from %v to %v under load", last, got)
		}
		last = got
	}
	if last != MaxPause || step(0.04) != MaxPause {
		t.Errorf("the pause is %v under load, want it to reach and keep MaxPause", last)
	}
	for range 30 {
		last = step(0.01)
	}
	if last != MinPause {
		t.Errorf("the pause is %v after the load, want MinPause", last)
	}
}

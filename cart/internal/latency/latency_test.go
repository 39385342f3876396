package latency

import (
	"testing"
	"time"
)

func TestLatencies(t *testing.T) {
	var l Histogram
	for _, d := range []time.Duration{0, time.Millisecond, time.Millisecond + 1, time.Second, time.Hour} {
		l.Observe(d)
	}
	stats := l.Read()
	if stats.Count != 5 || stats.Sum != time.Hour+time.Second+2*time.Millisecond+1 {
		t.Errorf("%+v", stats)
	}
	want := map[time.Duration]int64{time.Millisecond: 2, 2500 * time.Microsecond: 3, 500 * time.Millisecond: 3, time.Second: 4, 5 * time.Second: 4}
	for _, class := range stats.Classes {
		if n, checked := want[class.UpTo]; checked && n != class.Count {
			t.Errorf("got %d latencies up to %v, want %d", class.Count, class.UpTo, n)
		}
	}
}

// An observation counts toward Lag.Recent for at least 10 s and at most 20 s.
func TestLag(t *testing.T) {
	var l lag
	begin := int64(24 * time.Hour)
	l.observe(3*time.Second, begin)
	l.observe(time.Second, begin+int64(9*time.Second))
	for _, step := range []struct{ after, want time.Duration }{
		{9 * time.Second, 3 * time.Second},
		{19 * time.Second, 3 * time.Second},
		{20 * time.Second, 0},
	} {
		if got := l.read(begin + int64(step.after)); got.Recent != step.want || got.Count != 2 || got.Sum != 4*time.Second {
			t.Errorf("after %v: %+v", step.after, got)
		}
	}
	l.observe(time.Minute, begin+int64(21*time.Second))
	if got := l.read(begin + int64(time.Hour)); got.Recent != 0 || got.Count != 3 {
		t.Errorf("after an hour: %+v", got)
	}
}

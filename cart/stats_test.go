package cart

import (
	"testing"
	"time"
)

func TestLatencies(t *testing.T) {
	var l latencies
	for _, d := range []time.Duration{0, time.Millisecond, time.Millisecond + 1, time.Second, time.Hour} {
		l.observe(d)
	}
	stats := l.read()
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

package clientlimit

import (
	"net/netip"
	"testing"
	"time"
)

const day = 24 * time.Hour

func TestQuotaRefills(t *testing.T) {
	q, now, client := NewQuota(24, day), time.Now(), netip.MustParseAddr("198.51.100.7")
	for i, step := range []struct {
		after        time.Duration
		charge, asks int
		wait         time.Duration
	}{
		{0, 0, 100, 0}, // a request larger than the quota needs only a full bucket
		{0, 23, 1, 0},
		{0, 1, 1, time.Hour},
		{0, 2, 1, 3 * time.Hour}, // overdrawn
		{23 * time.Hour, 0, 24, 3 * time.Hour},
		{10 * day, 24, 1, time.Hour}, // unused quota does not accumulate
	} {
		now = now.Add(step.after)
		q.Charge(client, step.charge, now)
		if got := q.Wait(client, step.asks, now).Round(time.Second); got != step.wait {
			t.Errorf("step %d: got wait %v, want %v", i, got, step.wait)
		}
	}
	if n := testing.AllocsPerRun(10, func() { q.Wait(client, 1, now); q.Charge(client, 1, now) }); n > 0 {
		t.Errorf("got %v allocations, want 0", n)
	}
}

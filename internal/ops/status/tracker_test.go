package status

import (
	"testing"
	"time"
)

// What goes on is told from the first look that found it, until it is over.
func TestTracker(t *testing.T) {
	var s Tracker
	now := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	for i, look := range []struct {
		needSync       int
		refused        int64
		syncs, refuses float64 // seconds
	}{
		{0, 0, 0, 0},
		{1, 3, 0, 0},
		{2, 3, 5, 0},
		{1, 9, 10, 10},
		{0, 9, 0, 10},
		{1, 10, 0, 20},
	} {
		z := healthy()
		z.Time = now.Add(time.Duration(i) * ObserveEvery)
		regions(z).NeedSync, z.Refused.Payloads["too-new"] = look.needSync, look.refused
		s.Observe(z)
		s.AddDurations(z)
		if z.Regions[0].NeedSyncFor != look.syncs || z.Refused.PayloadsFor["too-new"] != look.refuses {
			t.Errorf("look %d: %v s and %v s, not %v s and %v s", i, z.Regions[0].NeedSyncFor, z.Refused.PayloadsFor, look.syncs, look.refuses)
		}
	}
	z := healthy()
	z.Time, z.Refused.Payloads["too-new"] = now.Add(2*quiet), 10
	s.Observe(z)
	if s.AddDurations(z); len(z.Refused.PayloadsFor) > 0 {
		t.Errorf("it is over, and said to go on: %v", z.Refused.PayloadsFor)
	}
}

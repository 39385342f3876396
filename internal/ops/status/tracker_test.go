package status

import (
	"testing"
	"time"
)

// TestTracker checks that a condition's duration is reported from its first observation until it ends.
func TestTracker(t *testing.T) {
	var s Tracker
	now := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	for i, sample := range []struct {
		needSync          int
		refused           int64
		syncs, rejections float64 // seconds
	}{
		{0, 0, 0, 0},
		{1, 3, 0, 0},
		{2, 3, 5, 0},
		{1, 9, 10, 10},
		{0, 9, 0, 10},
		{1, 10, 0, 20},
	} {
		doc := healthy()
		doc.Time = now.Add(time.Duration(i) * ObserveEvery)
		regions(doc).NeedSync, doc.Refused.Payloads["too-new"] = sample.needSync, sample.refused
		s.Observe(doc)
		s.AddDurations(doc)
		if doc.Regions[0].NeedSyncFor != sample.syncs || doc.Refused.PayloadsFor["too-new"] != sample.rejections {
			t.Errorf("sample %d: got %v s and %v s, want %v s and %v s", i, doc.Regions[0].NeedSyncFor, doc.Refused.PayloadsFor, sample.syncs, sample.rejections)
		}
	}
	doc := healthy()
	doc.Time, doc.Refused.Payloads["too-new"] = now.Add(2*rejectionQuietTime), 10
	s.Observe(doc)
	s.AddDurations(doc)
	if len(doc.Refused.PayloadsFor) > 0 {
		t.Errorf("rejections have stopped but are still reported: %v", doc.Refused.PayloadsFor)
	}
}

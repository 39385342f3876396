package checker

import (
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"cartd/internal/testutil"
)

// sightings collects the Sightings that a run reports.
type sightings struct {
	sync.Mutex
	all []Sighting
}

func (s *sightings) follow(carts int, within time.Duration) *Follow {
	return &Follow{Carts: carts, Within: within, Sighted: func(seen Sighting) {
		s.Lock()
		defer s.Unlock()
		s.all = append(s.all, seen)
	}}
}

func (s *sightings) count() int {
	s.Lock()
	defer s.Unlock()
	return len(s.all)
}

// A broken stream resumes after its last event, and writes made in the meantime are still seen.
func TestFollow(t *testing.T) {
	t.Parallel()
	for _, regions := range []int{1, 2, 3} {
		f := newFakeRegion(t, 4)
		var resumed atomic.Int64
		f.EndStream = func(q *http.Request, events int) bool {
			if events == 0 && q.Header.Get("Last-Event-ID") != "" {
				resumed.Add(1)
			}
			return events == 10
		}
		var s sightings
		o := f.options(testutil.Seed(t))
		for i := range o.Nodes {
			o.Nodes[i].Region = string(rune('a' + i%regions))
		}
		o.Follow = s.follow(3, 10*time.Second)
		r := start(t, o)
		await(t, "writes were seen", func() bool { return s.count() > 60 })
		if v := audit(t, r); !v.OK() {
			t.Error(v)
		}
		if resumed.Load() == 0 {
			t.Error("no stream was resumed")
		}
		for _, seen := range s.all {
			from, at := o.Nodes[seen.From].Region, o.Nodes[seen.At].Region
			if seen.From == seen.At || regions > 1 && from == at {
				t.Fatalf("%d regions: %+v was observed where it was written", regions, seen)
			}
			if seen.Shown.IsZero() || seen.Shown.Before(seen.Sent) || !seen.Acknowledged.After(seen.Sent) {
				t.Fatalf("%+v", seen)
			}
		}
	}
}

// A write that appears in no event is reported when its time runs out.
func TestFollowReportsUnseenWrites(t *testing.T) {
	t.Parallel()
	f := newFakeRegion(t, 2)
	var blind atomic.Bool
	f.EndStream = func(q *http.Request, _ int) bool {
		if blind.Load() {
			<-q.Context().Done()
		}
		return false
	}
	var s sightings
	o := f.options(testutil.Seed(t))
	o.Follow = s.follow(3, time.Second/2)
	r := start(t, o)
	await(t, "writes were seen", func() bool { return s.count() > 10 })
	blind.Store(true)
	began := r.Totals().Acknowledged
	await(t, "more was written", func() bool { return r.Totals().Acknowledged > began+500 })
	if v := audit(t, r); !v.OK() {
		t.Error(v)
	}
	never := 0
	for _, seen := range s.all {
		if seen.Shown.IsZero() {
			never++
		}
	}
	if never == 0 || never == len(s.all) {
		t.Errorf("%d of %d writes were never seen", never, len(s.all))
	}
}

func TestOneNodeFollowsNothing(t *testing.T) {
	t.Parallel()
	f := newFakeRegion(t, 1)
	f.EndStream = func(*http.Request, int) bool {
		t.Error("a stream was opened")
		return true
	}
	o := f.options(testutil.Seed(t))
	o.Follow = new(sightings).follow(3, time.Second)
	work(t, start(t, o), 100)
}

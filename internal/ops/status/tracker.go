package status

import (
	"sync"
	"time"
)

// What a status shows of one moment may be as it should be, and wrong when it lasts: a region that is being compared with
// this one, a change that is refused. So a node looks at itself every few seconds, and tells for how long that goes on.

const (
	// ObserveEvery is how often a [Tracker] is to be shown the status.
	ObserveEvery       = 5 * time.Second
	rejectionQuietTime = time.Minute // without refusals, until they are over: what was refused comes again now and then
)

// period is a stretch of time in which something went on, from the first look that found it to the last.
type period struct{ first, last time.Time }

// until returns the period after one more look.
func (s period) extend(now time.Time) period {
	if s.first.IsZero() {
		s.first = now
	}
	return period{s.first, now}
}

func (s period) seconds() float64 { return s.last.Sub(s.first).Seconds() }

// Tracker keeps track of how long such things have gone on at a node.
type Tracker struct {
	mu         sync.Mutex
	syncs      map[string]period // by region: processes there need sync
	rejections map[string]period // by reason: changes from other nodes are refused
	lastCounts map[string]int64  // by reason: how many were, at the last look
}

// Observe notes what a status shows.
func (s *Tracker) Observe(doc *Document) {
	s.mu.Lock()
	defer s.mu.Unlock()
	syncs, rejections := make(map[string]period), make(map[string]period)
	for _, r := range doc.Regions {
		if r.NeedSync > 0 {
			syncs[r.Region] = s.syncs[r.Region].extend(doc.Time)
		}
	}
	for reason, n := range doc.Refused.Payloads {
		if at := s.rejections[reason]; n > s.lastCounts[reason] {
			rejections[reason] = at.extend(doc.Time)
		} else if doc.Time.Sub(at.last) <= rejectionQuietTime {
			rejections[reason] = at
		}
	}
	s.syncs, s.rejections, s.lastCounts = syncs, rejections, doc.Refused.Payloads
}

// AddDurations adds to a status for how long things have gone on.
func (s *Tracker) AddDurations(doc *Document) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range doc.Regions {
		if r := &doc.Regions[i]; r.NeedSync > 0 {
			r.NeedSyncFor = s.syncs[r.Region].extend(doc.Time).seconds()
		}
	}
	doc.Refused.PayloadsFor = make(map[string]float64, len(s.rejections))
	for reason, at := range s.rejections {
		doc.Refused.PayloadsFor[reason] = at.seconds()
	}
}

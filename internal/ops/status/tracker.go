package status

import (
	"errors"
	"slices"
	"sync"
	"time"
)

const (
	// ObserveEvery is the interval at which [Tracker.Observe] should be called.
	ObserveEvery       = 5 * time.Second
	rejectionQuietTime = time.Minute // rejections count as ongoing for this long, because retries are intermittent
)

// period is the time from the first to the latest observation of a condition.
type period struct{ first, last time.Time }

// extend returns the period with a further observation at now.
func (s period) extend(now time.Time) period {
	if s.first.IsZero() {
		s.first = now
	}
	return period{s.first, now}
}

func (s period) seconds() float64 { return s.last.Sub(s.first).Seconds() }

// Tracker measures how long conditions have lasted on a node. Some conditions are normal for a moment but are problems
// if they persist, such as a region that needs repair, or rejected changes. A node therefore passes its own status to
// the tracker every few seconds.
type Tracker struct {
	mu         sync.Mutex
	syncs      map[string]period // by region: some of its nodes need repair
	rejections map[string]period // by reason: changes from other nodes are being rejected
	lastCounts map[string]int64  // by reason: the rejection count at the last observation
}

// Observe records the conditions in a status document.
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
	s.syncs = syncs
	s.rejections = rejections
	s.lastCounts = doc.Refused.Payloads
}

// AddDurations fills in the document's NeedSyncFor and PayloadsFor fields.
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

// Reading is the result of querying one node: its status or an error.
type Reading struct {
	Address string
	Status  *Document
	Raw     []byte // the response body as received
	Err     error
}

// Answers returns the readings of the nodes that responded.
func Answers(readings []Reading) []Reading {
	return slices.DeleteFunc(slices.Clone(readings), func(r Reading) bool { return r.Err != nil })
}

// Failures joins the errors of the nodes that did not respond. It returns nil if all did.
func Failures(readings []Reading) error {
	var errs []error
	for _, r := range readings {
		errs = append(errs, r.Err)
	}
	return errors.Join(errs...)
}

package gossip

import (
	"slices"
	"sync"
	"time"

	"cartd/gossip/replication"
)

// splitAfter is how long a process must be an outsider before it is reported. It exceeds the time that the WAN pool
// needs to detect a failure, so a node that simply died is not reported.
const splitAfter = 3 * time.Minute

// splitWatch detects outsiders: WAN members that claim this region but are not in the region's own pool. They belong
// either to another region with the same name, or to the other half of a split region.
type splitWatch struct {
	mu    sync.Mutex
	known map[string]*outsider // by name
}

type outsider struct {
	since    time.Time
	reported bool // it has been an outsider for splitAfter
}

// update compares the other members of the region called name with all members of the WAN pool. It returns the names of
// the processes that have just reached splitAfter as outsiders, and the delay until the next call is needed, or 0 if
// none is.
func (s *splitWatch) update(name string, region, all []replication.Member, now time.Time) (found []string, again time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	before := s.known
	s.known = make(map[string]*outsider)
	for _, m := range all {
		if m.Region != name || slices.ContainsFunc(region, func(o replication.Member) bool { return o.Name == m.Name }) {
			continue
		}
		one := before[m.Name]
		if one == nil {
			one = &outsider{since: now}
		}
		s.known[m.Name] = one
		switch wait := one.since.Add(splitAfter).Sub(now); {
		case one.reported:
		case wait <= 0:
			one.reported = true
			found = append(found, m.Name)
		case again == 0 || wait < again:
			again = wait
		}
	}
	return found, again
}

// names returns the sorted names of the reported outsiders.
func (s *splitWatch) names() (names []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for name, one := range s.known {
		if one.reported {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

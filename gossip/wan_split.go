package gossip

import (
	"slices"
	"sync"
	"time"

	"cartd/gossip/replication"
)

// splitAfter is longer than the pool of all regions takes to find a process dead that its region misses.
const splitAfter = 3 * time.Minute

// splitWatch finds outsiders: processes in the pool of all regions that say that they are of this region, and are not in
// its pool: those of another region of the same name, or of the other half of this one.
type splitWatch struct {
	mu    sync.Mutex
	known map[string]*outsider // by name
}

type outsider struct {
	since    time.Time
	reported bool // it has been one for splitAfter
}

// update takes who else is in the region and in the pool of all regions. It returns the names of those that have been outsiders
// for splitAfter now, and when it is to be called again, unless that is 0.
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

// names returns those of the outsiders that were found, sorted.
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

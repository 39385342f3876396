package metrics

import (
	"slices"
	"sync"
	"time"

	"cartd/gossip/replication"
	"cartd/internal/ops/status"
)

// vacancyTTL is how long a departed node is remembered. It equals the range of the alert CartdNodeLost.
const vacancyTTL = time.Hour

// Losses counts the nodes that left the region without draining and have not been replaced. Unlike the number of
// members, this distinguishes a crash from scaling in. The zero value is ready for use, and safe for concurrent use.
type Losses struct {
	mu        sync.Mutex
	observed  time.Time       // time of the last observation
	members   []status.Member // as of the last observation
	vacancies []vacancy       // oldest first
}

// vacancy is the place of a departed node, which the next node to join takes.
type vacancy struct {
	address string
	since   time.Time
	lost    bool // the node did not drain
}

// Observe records the members in doc, and returns the number of lost nodes. Call it every [status.ObserveEvery]: a
// document shows for only a minute that a departed peer was draining.
func (l *Losses) Observe(doc *status.Document) (lost int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if doc.Node != nil && !doc.Time.Before(l.observed) { // concurrent callers may arrive out of order
		members := append(slices.Clone(doc.Members), *doc.Node)
		l.vacancies = slices.DeleteFunc(l.vacancies, func(v vacancy) bool { return doc.Time.Sub(v.since) > vacancyTTL })
		for _, address := range missingFrom(members, l.members) {
			l.vacancies = append(l.vacancies, vacancy{address, doc.Time, !l.drainedLocked(address, doc.Links)})
		}
		l.fillLocked(missingFrom(l.members, members))
		l.observed, l.members = doc.Time, members
	}
	for _, v := range l.vacancies {
		if v.lost {
			lost++
		}
	}
	return lost
}

// missingFrom returns the gossip addresses that occur in all but not in some. It compares addresses, because a
// restarted node is listed beside its predecessor for a few seconds.
func missingFrom(some, all []status.Member) (addresses []string) {
	for _, m := range all {
		same := func(other status.Member) bool { return other.GossipAddress == m.GossipAddress }
		if !slices.ContainsFunc(some, same) && !slices.Contains(addresses, m.GossipAddress) {
			addresses = append(addresses, m.GossipAddress)
		}
	}
	return addresses
}

// drainedLocked reports whether the former member at address announced its stop, through gossip or on its link.
func (l *Losses) drainedLocked(address string, links []status.Link) bool {
	return slices.ContainsFunc(l.members, func(m status.Member) bool {
		announced := func(link status.Link) bool { return link.StartID == m.StartID && link.Draining }
		draining := m.State == status.StateName(replication.Draining) || slices.ContainsFunc(links, announced)
		return m.GossipAddress == address && draining
	})
}

// fillLocked gives each new member the vacancy at its address, or else the latest one. A pod that is restarted with a
// new address thus takes its own place, and does not hide an earlier loss.
func (l *Losses) fillLocked(addresses []string) {
	before := len(l.vacancies)
	l.vacancies = slices.DeleteFunc(l.vacancies, func(v vacancy) bool { return slices.Contains(addresses, v.address) })
	l.vacancies = l.vacancies[:max(0, before-len(addresses))]
}

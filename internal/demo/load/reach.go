package load

import "time"

// reach records since when each node has been ready and each pair of regions connected. The zero time means that it
// currently is not.
type reach struct {
	up     []time.Time   // indexed by node
	linked [][]time.Time // indexed by source region, then destination region
}

func newReach(nodes, regions int) reach {
	r := reach{up: make([]time.Time, nodes), linked: make([][]time.Time, regions)}
	for i := range r.linked {
		r.linked[i] = make([]time.Time, regions)
	}
	return r
}

// since returns the time since which a condition has held, given its previous value before and whether the condition is
// true now. It returns the zero time if the condition is false.
func since(before time.Time, is bool, now time.Time) time.Time {
	switch {
	case !is:
		return time.Time{}
	case before.IsZero():
		return now
	}
	return before
}

// updateReach records which nodes are ready and which regions are connected. A region without a ready node reaches no
// region: writes that only it has are not lost, but no other region can show them.
func (l *Load) updateReach(now time.Time) {
	severed := make(map[[2]int]bool)
	for i, from := range l.regions {
		for k, to := range l.regions {
			severed[[2]int{i, k}] = l.readyNode(i) < 0 || i != k && l.options.Severed(from, to)
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range l.reach.up {
		l.reach.up[i] = since(l.reach.up[i], l.balancer.Ready(i), now)
	}
	for i, linked := range l.reach.linked {
		for k := range linked {
			linked[k] = since(linked[k], !severed[[2]int{i, k}], now)
		}
	}
}

// linked reports whether writes can currently get from one region to another.
func (l *Load) linked(from, to int) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return !l.reach.linked[from][to].IsZero()
}

// reaches returns the time since which writes from all the regions marked in wrote have been able to reach node. It
// returns the zero time if one of these regions is cut off from the node's region.
func (l *Load) reaches(wrote []bool, node int) time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	latest, to := l.reach.up[node], l.regionOf(node)
	for from, is := range wrote {
		if is {
			switch at := l.reach.linked[from][to]; {
			case at.IsZero():
				return at
			case at.After(latest):
				latest = at
			}
		}
	}
	return latest
}

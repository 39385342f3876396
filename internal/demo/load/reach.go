package load

import "time"

// reach is since when nodes are ready and regions reach each other: the zero time is not at present.
type reach struct {
	up     []time.Time   // by node
	linked [][]time.Time // from a region, to another one
}

func newReach(nodes, regions int) reach {
	r := reach{up: make([]time.Time, nodes), linked: make([][]time.Time, regions)}
	for i := range r.linked {
		r.linked[i] = make([]time.Time, regions)
	}
	return r
}

// since returns since when something is so, which was so since before.
func since(before time.Time, is bool, now time.Time) time.Time {
	switch {
	case !is:
		return time.Time{}
	case before.IsZero():
		return now
	}
	return before
}

// survey finds out which nodes are ready and which regions reach each other now. A region without a node that is ready
// reaches nobody: what it alone has is not lost, but nobody else can show it.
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

// linked reports whether one region reaches another one.
func (l *Load) linked(from, to int) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return !l.reach.linked[from][to].IsZero()
}

// reaches returns since when what some regions wrote gets to a node, or the zero time.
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

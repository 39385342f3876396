package primary

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
)

// ErrNotChosen is wrapped by the error for a primary that must not be used.
var ErrNotChosen = errors.New("not using this server")

// choice is the server that a process uses for one system. It is zero before the first connection.
type choice struct {
	server
	routes []string // all hosts that have led to the server
	floor  int64    // the latest timeline that this process may have written on
}

// election applies the rule to one survey.
type election struct {
	system  int64
	current choice
	saved   savedChoice
	servers []server // in the URL's order
}

// winner returns the server to use. That is a read-only primary if no writable one is eligible.
func (e election) winner() (_ choice, found bool) {
	var eligible []server
	for _, s := range e.primaries() {
		if e.ruleOut(s) == nil {
			eligible = append(eligible, s)
		}
	}
	if len(eligible) == 0 {
		return choice{}, false
	}
	best := choice{server: slices.MinFunc(eligible, e.compare)}
	best.floor = min(e.current.floor, best.timeline)
	if best.writable || best.used() {
		best.floor = best.timeline
	}
	for _, s := range e.servers {
		ledThere := best.identity == e.current.identity && slices.Contains(e.current.routes, s.host)
		if s.identity == best.identity || ledThere {
			best.routes = append(best.routes, s.host)
		}
	}
	return best, true
}

func (e election) primaries() []server {
	return slices.DeleteFunc(slices.Clone(e.servers), func(s server) bool { return s.system != e.system })
}

// ruleOut returns the reason that a primary must not be used even if it is the only writable one, or nil.
func (e election) ruleOut(s server) error {
	for _, other := range e.primaries() {
		if s.timeline < other.written {
			return outdated(s, other.host, other.timeline)
		}
	}
	if slices.Contains(e.current.routes, s.host) {
		return nil
	}
	hasAlternative := slices.ContainsFunc(e.primaries(), func(other server) bool { return other.identity != s.identity })
	if s.locked && hasAlternative {
		return fmt.Errorf("%w: a lock hides whether the nodes use it; retry", ErrNotChosen)
	}
	if s.timeline < e.current.floor {
		return outdated(s, e.current.host, e.current.timeline)
	}
	if e.saved.excludes(s, e.servers) {
		return outdated(s, e.saved.Host, e.saved.Timeline)
	}
	for _, other := range e.primaries() {
		mayBeBetter := other.timeline > s.timeline || !s.used()
		if other.locked && other.identity != s.identity && mayBeBetter {
			return fmt.Errorf("%w: a lock hides whether the nodes use %s; retry", ErrNotChosen, other.host)
		}
	}
	for _, other := range e.servers {
		if other.full() && e.mayBeInUse(other, s) {
			return fmt.Errorf("%w: it has no record of use, and %s still runs, without free connections; to fail over, stop that server",
				ErrNotChosen, other.host)
		}
	}
	return nil
}

// mayBeInUse reports whether the nodes may be using a server that cannot be inspected, instead of candidate.
func (e election) mayBeInUse(hidden, candidate server) bool {
	if candidate.used() || candidate.identity == e.current.identity {
		return false
	}
	if e.current.host != "" {
		return slices.Contains(e.current.routes, hidden.host)
	}
	promotedSinceLastUse := candidate.written != 0
	return promotedSinceLastUse
}

func outdated(old server, newerHost string, newerTimeline int64) error {
	return fmt.Errorf("%[1]w: it is on timeline %[2]d, and lacks the writes that %[3]s has on timeline %[4]d; "+
		"to accept their loss, remove %[3]s from the URL and restart every node", ErrNotChosen, old.timeline, newerHost, newerTimeline)
}

// compare orders eligible primaries, best first. Those that are used have the same timeline.
func (e election) compare(a, b server) int {
	var byUse int
	if a.used() && b.used() {
		byUse = compareUsed(a, b)
	}
	return cmp.Or(
		trueFirst(a.writable, b.writable),
		trueFirst(a.used(), b.used()),
		byUse,
		trueFirst(a.host == e.current.host, b.host == e.current.host),
	)
}

// compareUsed orders two servers that nodes have used under one timeline number, so that all processes agree. If both were
// promoted from one primary, the nodes left the first for the second. Otherwise the younger one is probably a copy.
func compareUsed(a, b server) int {
	var byFirstUse int
	if a.firstUsed != 0 && b.firstUsed != 0 {
		byFirstUse = cmp.Compare(b.firstUsed, a.firstUsed)
	}
	return cmp.Or(byFirstUse, cmp.Compare(a.started, b.started))
}

func trueFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}

// Rival is a writable server beside the one in use.
type Rival struct {
	Host  string
	InUse string // the host that the process uses instead
	// Unused means that it has no record of use since its promotion. Nodes whose URL has one host may still write to it.
	Unused bool
	// Incarnation is the server's value of [Incarnation], by which other nodes announce that they use it.
	Incarnation string
}

// rivals returns the other writable servers. There are none while the current one is down, because one of them may be about
// to replace it.
func (e election) rivals() (all []Rival) {
	if !e.currentAcceptsWrites() {
		return nil
	}
	for _, s := range e.primaries() {
		if s.writable && !s.locked && s.identity != e.current.identity {
			unused := s.timeline >= e.current.timeline && !s.used()
			all = append(all, Rival{Host: s.host, InUse: e.current.host, Unused: unused, Incarnation: s.incarnation})
		}
	}
	return all
}

func (e election) currentAcceptsWrites() bool {
	return slices.ContainsFunc(e.servers, func(s server) bool { return s.identity == e.current.identity && s.writable })
}

package node

import (
	"sync"
	"time"

	"cartd/gossip/replication"
	"cartd/internal/node/topics"
	"cartd/internal/ops/status"
)

// A copy of the ledger has the same id, so the gate does not notice it. It shows in the health checks: two servers both keep
// passing them. After a failover or a restart, or if a node is lost, the last checks of the previous server stay announced, but
// never advance. The evidence is indirect, so it is only reported.
const (
	copyAdvances = 2                   // how often the other server's checks must advance
	copyAfter    = 3 * checkPeriod / 2 // and for how long
	copyExpires  = 5 * checkPeriod / 2 // how long they may then stand still
)

// watchForLedgerCopy compares this node's ledger server with those of all other nodes.
func (n *Node) watchForLedgerCopy() {
	var own uint32
	var others []replication.Announcement
	_, conflict, _ := n.sales.gate.status() // a ledger with another id has its own report
	if n.sales.shared.Health().Identified && conflict == "" {
		passed, _ := n.sales.shared.HealthChecks()
		own = passed.Server
		others, _ = n.region.Announcements(topics.LedgerCheck.Name())
	}

	before := n.sales.copies.user()
	n.sales.copies.observe(own, others, time.Now())
	switch user := n.sales.copies.user(); {
	case user != "" && before == "":
		n.log.Error("another node uses a copy of the ledger, so items can be sold twice; "+
			"make --ledger-url lead to one server on all nodes, and merge the copy into it", "node", user)
	case user == "" && before != "":
		n.log.Info("no node is seen to use a copy of the ledger any more")
	}
}

// copyWatch finds other servers on which the ledger's health checks keep passing. The zero value is ready, and it is safe for
// concurrent use.
type copyWatch struct {
	mu      sync.Mutex
	own     uint32
	servers map[uint32]sighting // the other servers that nodes announce
}

// sighting is the history of one server's announced checks.
type sighting struct {
	node     string // a node that uses the server, and its region
	latest   int64  // the time of the newest check, by the server's clock
	first    time.Time
	advanced time.Time // when latest last changed
	advances int
}

func (s sighting) keepsPassing() bool {
	return s.advances >= copyAdvances && s.advanced.Sub(s.first) >= copyAfter
}

// observe takes the server on which this node's checks pass, and the current announcements of the other nodes.
func (w *copyWatch) observe(own uint32, others []replication.Announcement, now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if own != w.own {
		w.own = own
		w.servers = nil
	}

	servers := newestChecks(others)
	delete(servers, own)
	for server, announced := range servers {
		s, known := w.servers[server]
		switch {
		case !known || now.Sub(s.advanced) > copyExpires:
			s = announced
			s.first = now
			s.advanced = now
		case announced.latest > s.latest:
			s.node = announced.node
			s.latest = announced.latest
			s.advanced = now
			s.advances++
		}
		servers[server] = s
	}
	w.servers = servers
}

// newestChecks returns the newest check of each identified server. Its time is coarse, so that a stale check does not seem to
// advance when it is announced precisely for a node that waits.
func newestChecks(announcements []replication.Announcement) map[uint32]sighting {
	newest := make(map[uint32]sighting)
	for _, a := range announcements {
		check := parseLedgerCheck(a.Value).coarse()
		if check.kind == checkIdentified && check.passed.At > newest[check.passed.Server].latest {
			newest[check.passed.Server] = sighting{node: status.ShortName(a.Node) + " in " + a.Region, latest: check.passed.At}
		}
	}
	return newest
}

// user names a node whose checks keep passing on another server, or returns "".
func (w *copyWatch) user() (node string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, s := range w.servers {
		if s.keepsPassing() {
			node = max(node, s.node) // the same one at each call
		}
	}
	return node
}

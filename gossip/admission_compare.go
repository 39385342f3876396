package gossip

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"cartd/gossip/internal/samedb"
	"cartd/internal/base/retry"
)

// run repeats the comparisons that are due until the node stops, and then waits for those in progress.
func (a *admission) run() {
	for retry.Sleep(a.node.run, time.Second) {
		linked := slices.Collect(maps.Keys(a.node.links.all()))
		a.mu.Lock()
		for _, process := range a.roster.Due(linked, time.Now()) {
			a.beginLocked(process)
		}
		a.mu.Unlock()
	}
	a.mu.Lock()   // waits out a concurrent beginLocked; later calls see the canceled context
	a.mu.Unlock() //nolint:staticcheck // the empty critical section is a barrier
	a.running.Wait()
}

// beginLocked begins a comparison with a process, unless one is in progress. The channel is closed when the roster has the
// result, or the node stops. a.mu must be held.
func (a *admission) beginLocked(with samedb.Process) <-chan struct{} {
	if a.node.run.Err() != nil {
		return a.node.run.Done()
	}
	if done := a.comparing[with.Start]; done != nil {
		return done
	}
	done := make(chan struct{})
	a.comparing[with.Start] = done
	a.running.Go(func() {
		if err := a.dial(with); err != nil {
			a.node.o.Logger.Debug("gossip: cannot compare databases; will retry", "peer", with.Name, "error", err)
			a.roster.RecordSilence(with, time.Now())
		}
		a.mu.Lock()
		missed := a.missed[with.Start]
		delete(a.missed, with.Start)
		delete(a.comparing, with.Start)
		a.mu.Unlock()
		close(done)
		if missed && a.checkRefused(with.Start) == nil {
			a.node.members.fetchAnnouncement(with)
		}
	})
	return done
}

// dial connects to a process and compares databases with it.
func (a *admission) dial(with samedb.Process) error {
	n := a.node
	connecting, cancel := context.WithTimeout(n.run, dialTimeout) // includes the handshake, because a join waits for this
	defer cancel()
	raw, err := n.o.Network.Dial(connecting, with.LinkAddr)
	if err != nil {
		return err
	}
	defer func() { _ = raw.Close() }()
	defer context.AfterFunc(n.run, func() { _ = raw.Close() })()
	conn, err := n.links.credentials().dial(connecting, raw, with.Start, compareProtocol)
	if err != nil {
		return err
	}
	return a.compare(conn)
}

// compare runs either side of a comparison, and records its result.
func (a *admission) compare(conn authConn) error {
	if err := conn.SetDeadline(time.Now().Add(samedb.Timeout)); err != nil {
		return err
	}
	ours := a.node.hello()
	theirs, err := exchangeHello(conn, ours)
	switch {
	case err != nil:
		return err
	case theirs.Start != conn.peer:
		return errIdentity
	case theirs.label != ours.label:
		return errLabel
	case theirs.Region != ours.Region:
		return errRegion
	}
	standing, _ := a.standing()
	result, err := samedb.Compare(a.node.run, conn, a.node.o.Database, standing)
	if err != nil {
		return err
	}
	a.record(processOf(theirs.Member), result)
	return nil
}

// record passes a result to the roster, and acts on a change of the verdict or the admission.
func (a *admission) record(with samedb.Process, result samedb.Result) {
	n := a.node
	switch p, before := a.roster.Record(with, result, time.Now()); {
	case p.Withheld() && !before.Withheld():
		n.o.Logger.Info("gossip: not admitting a node yet, because only one of the two nodes found the other's probe; "+
			"the cause is a failover, or a --database-url that leads to a logical subscriber; comparing again", "peer", p.Name)
		n.links.close(p.Start, errDatabase)
	case p.Admitted && before.Withheld():
		n.o.Logger.Info("gossip: admitting the node, because the one-way probe did not repeat", "peer", p.Name)
		n.members.fetchAnnouncement(with)
	case p.Verdict == before.Verdict:
	case !p.Admitted:
		n.o.Logger.Warn("gossip: not admitting a node that uses another database; if it belongs to this region, check --database-url on both nodes; "+
			"otherwise give each installation its own cluster key", "peer", p.Name)
		n.links.close(p.Start, errDatabase)
		n.members.forgetLost(gossipAddrOf(with))
	case p.Verdict == samedb.Different:
		n.o.Logger.Error("gossip: a member uses another database, so writes can be lost; stop the node whose --database-url is wrong, "+
			"and merge its database into the right one with cartd restore", "peer", p.Name)
	case before.Verdict == samedb.Different:
		n.o.Logger.Info("gossip: the peer now uses the same database as this node", "peer", p.Name)
		n.members.fetchAnnouncement(with)
	}
}

// gossipAddrOf returns the gossip address with which the name of a process begins.
func gossipAddrOf(p samedb.Process) string {
	addr, _, _ := strings.Cut(p.Name, "/")
	return addr
}

// fetchAnnouncement joins a process whose announcement was dropped, unless it has been announced again.
func (m *members) fetchAnnouncement(p samedb.Process) {
	m.mu.Lock()
	list := m.list
	m.mu.Unlock()
	if _, announced := m.byStart(p.Start); announced || list == nil {
		return
	}
	if _, err := list.Join([]string{gossipAddrOf(p)}); err != nil {
		m.o.Logger.Debug("gossip: join failed; the next push/pull will announce the node", "peer", p.Name, "error", err)
	}
}

// forgetLost stops looking for a lost member at addr, which another installation has taken over. A later process at that
// address might start during a database outage, and be admitted.
func (m *members) forgetLost(addr string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.rejoin.lost, addr)
}

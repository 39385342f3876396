package gossip

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"cartd/gossip/replication"
)

// wan connects a node to remote regions. Every node with a WAN address joins the WAN pool and announces there whether
// it is a bridge. While it is a bridge, it keeps links to the bridges of remote regions.
type wan struct {
	node          *Node
	pool          *members
	dials         *dials
	split         splitWatch
	regionChanged chan struct{} // signaled when the region's members may have changed
}

func newWAN(n *Node) (*wan, error) {
	pool, err := newMembers(n.o.forWAN(), n.rejections)
	w := &wan{node: n, pool: pool, dials: newDials(n.dial, n.o.Logger), regionChanged: make(chan struct{}, 1)}
	poke(w.regionChanged) // hold a first election even if no other node ever joins
	return w, err
}

// wanAddrs returns the WAN addresses of the members that have one.
func wanAddrs(region []replication.Member) (addrs []string) {
	for _, m := range region {
		if m.WANAddr != "" {
			addrs = append(addrs, m.WANAddr)
		}
	}
	return addrs
}

// isBridge reports whether this process currently announces itself as a bridge.
func (w *wan) isBridge() bool {
	self, _ := w.pool.all()
	return self.Bridge
}

// watchMembers reruns the bridge election and updates the links to remote regions whenever either pool changes, until
// ctx is done.
func (w *wan) watchMembers(ctx context.Context) {
	t := replication.NewTerm(len(w.node.o.Join) > 0, time.Now())
	var ends, split <-chan time.Time
	for {
		select {
		case <-w.regionChanged:
		case <-w.pool.changed:
		case <-ends:
		case <-split:
		case <-ctx.Done():
			return
		}
		self, others := w.node.members.all()
		bridge, again := t.Hold(self, others, time.Now())
		ends = nil
		if again > 0 {
			ends = time.After(again)
		}
		refused := w.node.Databases().RefusedBy != "" // it would elect itself, and speak for a region that it is not part of
		w.setBridge(ctx, bridge && !refused)
		split = w.watchForSplit(others)
	}
}

// watchForSplit logs a warning for each newly reported outsider. region lists the other members of this region. The
// returned channel fires when the next check is due, and is nil if none is.
func (w *wan) watchForSplit(region []replication.Member) <-chan time.Time {
	_, all := w.pool.all()
	found, again := w.split.update(w.node.o.Member.Region, region, all, time.Now())
	for _, name := range found {
		w.node.o.Logger.Warn("gossip: WAN member claims this region but is not a local member; check for a split region or a duplicate region name",
			"peer", name)
	}
	if again == 0 {
		return nil
	}
	return time.After(again)
}

// setBridge sets whether this process is a bridge. A bridge dials the currently known remote bridges; any other node
// closes its links to them. The call is repeated even if the role has not changed.
func (w *wan) setBridge(ctx context.Context, bridge bool) {
	self, others := w.pool.all()
	remote := replication.RemoteBridges(self, others)
	if !bridge {
		w.dials.setPeers(ctx, nil)
		w.announceBridge(false) // before closing the links, so that remote bridges do not redial
		w.node.core.SetBridges(false, remote)
		w.closeLinks()
		return
	}
	w.node.core.SetBridges(true, remote)
	w.announceBridge(true) // after updating the core, because remote bridges may dial at once
	w.node.links.keysChanged()
	w.dials.setPeers(ctx, toDial(self, remote))
}

// announceBridge announces the bridge role in the WAN pool if the role has changed.
func (w *wan) announceBridge(bridge bool) {
	if bridge == w.isBridge() {
		return
	}
	w.node.o.Logger.Info("gossip: bridge role changed", "is", bridge)
	w.pool.updateSelf(func(self *replication.Member) { self.Bridge = bridge })
}

var errResigned = errors.New("this node is no longer a bridge")

// closeLinks closes the links to remote regions. The caller has already made the core reject new ones.
func (w *wan) closeLinks() {
	for start, l := range w.node.links.all() {
		if l.peer.Region != w.node.o.Member.Region {
			w.node.links.close(start, errResigned)
		}
	}
}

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

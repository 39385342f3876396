package sim

import (
	"math/rand/v2"
	"slices"
	"time"

	"cartd/gossip"
	"cartd/gossip/replication"
)

// probeEvery is the interval between rounds of the membership model, which imitates memberlist.
//
// Processes probe each other, directly and through others. Membership and member states spread between processes that
// can communicate. A process that stays unreachable is declared dead and forgotten, and two groups that have forgotten
// each other stay separate until a process joins again. A process that was never reached directly is only a candidate.
// The production gossip.Rejoin decides which addresses to join, and when.
const probeEvery = 200 * time.Millisecond

// pool is one process's view of a membership pool: either its region's pool or the WAN pool of all regions.
type pool struct {
	node       *node
	all        bool                  // this is the WAN pool
	view       []*pool               // processes that memberlist considers alive, including this one
	candidates []*pool               // processes in view that have not yet answered a challenge
	heard      map[uint64]memberMeta // latest known metadata by start id, including this process's
	seen       map[uint64]time.Duration
	changed    bool // the view has changed since the Core was last notified
	left       bool // the process has announced its departure
	rejoin     *gossip.Rejoin
}

// memberMeta is the metadata that a process publishes about itself.
type memberMeta struct {
	state  replication.MemberState
	bridge bool // set only in the WAN pool
	number int  // version; a higher one is newer
}

func newPool(n *node, all bool, join []string) *pool {
	l := &pool{node: n, all: all, heard: make(map[uint64]memberMeta), seen: make(map[uint64]time.Duration)}
	l.view = []*pool{l}
	l.heard[l.start()] = memberMeta{state: replication.Joining}
	l.rejoin = gossip.NewRejoin(l.address(), join, rand.New(rand.NewPCG(l.start(), 0)))
	return l
}

func (l *pool) start() uint64 { return l.node.member.Start }

// address returns the process's gossip address in this pool.
func (l *pool) address() string {
	if l.all {
		return l.node.machine.wanAddress()
	}
	return l.node.member.GossipAddr
}

// of returns n's view of the same kind of pool as l.
func (l *pool) of(n *node) *pool {
	if l.all {
		return n.wan
	}
	return n.lan
}

// member returns the Member for p's process, with the metadata that l has received.
func (l *pool) member(p *pool) replication.Member {
	meta := l.heard[p.start()]
	m := p.node.member
	m.State, m.Bridge, m.GossipAddr = meta.state, meta.bridge, p.address()
	return m
}

// others returns the other members that the pool considers alive, excluding candidates.
func (l *pool) others() (others []replication.Member) {
	for _, p := range l.view {
		if p != l && !slices.Contains(l.candidates, p) {
			others = append(others, l.member(p))
		}
	}
	return others
}

// pools returns the process's regional pool and, if it has one, its WAN pool.
func (n *node) pools() []*pool {
	if n.wan == nil {
		return []*pool{n.lan}
	}
	return []*pool{n.lan, n.wan}
}

// probe schedules a recurring membership round for all pools.
func (w *world) probe() {
	w.after(w.pace(probeEvery), func() {
		var all []*pool
		for _, r := range w.regions {
			var ofRegion []*pool
			for _, n := range r.live() {
				ofRegion = append(ofRegion, n.lan)
				if n.wan != nil {
					all = append(all, n.wan)
				}
			}
			w.probeAll(ofRegion)
		}
		w.probeAll(all)
		w.probe()
	})
}

func (w *world) probeAll(live []*pool) {
	group := w.groups(live)
	for _, l := range live {
		l.probe(group)
	}
	for _, l := range live {
		l.notifyCore()
	}
}

// groups assigns each pool the number of its connected component: the set of processes that can communicate directly or
// through others.
func (w *world) groups(live []*pool) map[*pool]int {
	group := make(map[*pool]int, len(live))
	for i, l := range live {
		if _, found := group[l]; found {
			continue
		}
		group[l] = i
		for todo := []*pool{l}; len(todo) > 0; todo = todo[1:] {
			for _, p := range live {
				if _, found := group[p]; !found && w.reaches(todo[0].node, p.node) {
					group[p] = i
					todo = append(todo, p)
				}
			}
		}
	}
	return group
}

// probe forgets the processes that have been unreachable for the suspicion timeout, and exchanges views with the
// directly reachable ones.
func (l *pool) probe(group map[*pool]int) {
	w := l.node.world
	suspicion := w.plan.suspicion
	if l.all {
		suspicion = w.plan.farSuspicion
	}
	for _, p := range slices.Clone(l.view) {
		switch at, found := group[p]; {
		case p == l:
		case found && at == group[l]:
			l.seen[p.start()] = w.now
		case w.now-l.seen[p.start()] > suspicion:
			w.trace("%s takes %s for dead", l.node.name(), p.node.name())
			w.count["forgotten"]++
			l.forget(p)
		}
	}
	for _, p := range slices.Clone(l.view) {
		if p != l && w.reaches(l.node, p.node) {
			l.exchange(p, group)
			p.exchange(l, group)
		}
	}
}

// exchange merges p's view into l's. It adds unknown processes as candidates if they are reachable, directly or
// indirectly. It adopts newer metadata with a probability of 2/3, which models the delay of gossip.
func (l *pool) exchange(p *pool, group map[*pool]int) {
	w := l.node.world
	for _, x := range p.view {
		start := x.start()
		known := slices.Contains(l.view, x)
		if at, found := group[x]; !known && found && at == group[l] && !x.left {
			l.view, l.candidates = append(l.view, x), append(l.candidates, x)
			l.heard[start], l.seen[start] = p.heard[start], w.now
		} else if known && l.heard[start].number < p.heard[start].number && w.rand.IntN(3) > 0 {
			l.heard[start] = p.heard[start]
			l.changed = true
		}
	}
}

// joinOthers periodically joins the addresses that the rejoin loop reports as due.
func (l *pool) joinOthers() {
	n := l.node
	w := n.world
	w.after(200*time.Millisecond, func() {
		if n.dead {
			return
		}
		for _, address := range l.rejoin.Due(n.elapsed()) {
			if l.rejoin.Missing(address) {
				w.after(w.delay(n, n), func() { l.meet(address) })
			}
		}
		l.joinOthers()
	})
}

// challenge promotes the directly reachable candidates to members.
func (l *pool) challenge() {
	l.candidates = slices.DeleteFunc(l.candidates, func(p *pool) bool {
		answers := l.node.world.reaches(l.node, p.node)
		if answers {
			l.rejoin.Alive(p.address())
			l.changed = true
		}
		return answers
	})
}

// notifyCore challenges the candidates. If the view has changed, it passes the region's members to the Core and runs a
// bridge election.
func (l *pool) notifyCore() {
	n := l.node
	l.challenge()
	if !l.changed || n.dead {
		return
	}
	l.changed = false
	if !l.all {
		n.core.SetMembers(l.others())
	}
	n.elect()
}

// meet exchanges views with the process at an address, if there is one and it is reachable.
func (l *pool) meet(address string) {
	w := l.node.world
	for _, m := range w.machines {
		if m.process == nil || m.process == l.node || !w.reaches(l.node, m.process) {
			continue
		}
		p := l.of(m.process)
		if p.address() != address {
			continue
		}
		w.trace("%s joins %s", l.node.name(), m.process.name())
		var live []*pool
		for _, n := range w.live() {
			if l.all || n.region() == l.node.region() {
				live = append(live, l.of(n))
			}
		}
		group := w.groups(live)
		l.exchange(p, group)
		p.exchange(l, group)
		l.notifyCore()
		p.notifyCore()
	}
}

// forget removes a dead or departed process from the view.
func (l *pool) forget(p *pool) {
	l.view = slices.DeleteFunc(l.view, func(x *pool) bool { return x == p })
	if i := slices.Index(l.candidates, p); i >= 0 {
		l.candidates = slices.Delete(l.candidates, i, i+1)
		return
	}
	l.changed = true
	l.rejoin.Lost(p.address(), l.node.elapsed())
}

// updateMeta applies change to this process's metadata, which later exchanges propagate.
func (l *pool) updateMeta(change func(*memberMeta)) {
	meta := l.heard[l.start()]
	meta.number++
	change(&meta)
	l.heard[l.start()] = meta
	l.changed = true
}

// announce sets the process's member state and publishes it in its pools.
func (n *node) announce(state replication.MemberState) {
	n.world.trace("%s is %s", n.name(), [...]string{"", "joining", "active", "draining"}[state])
	n.core.SetDraining(state == replication.Draining)
	for _, l := range n.pools() {
		l.updateMeta(func(meta *memberMeta) { meta.state = state })
		l.notifyCore()
	}
}

// sayGoodbye announces the process's departure to all reachable processes.
func (n *node) sayGoodbye() {
	w := n.world
	n.left = true
	for _, l := range n.pools() {
		l.left = true
		for _, p := range w.live() {
			if p == n || !w.reaches(n, p) {
				continue
			}
			w.after(w.delay(n, p), func() {
				if there := l.of(p); slices.Contains(there.view, l) {
					there.forget(l)
					there.notifyCore()
				}
			})
		}
	}
}

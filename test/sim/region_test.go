package sim

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"cartd/cart"
	"cartd/gossip/replication"
)

// region is a group of machines that share a database and a membership pool.
type region struct {
	name           string
	number         int
	nodes, maxSize int // initial and maximum number of nodes
	machines       []*machine
	join           []string  // seed addresses in the regional pool
	joinAll        []string  // seed addresses in the WAN pool
	database       *database // unused if each machine has a local store
	faulted        bool      // a fault that affects the whole region is in progress

	// toRecover lists the carts that the other regions had stored at wipedAt, when this region's database was wiped. It
	// is cleared once the recovery checker has run.
	toRecover []lostCommit
	wipedAt   time.Duration
}

const maxRegions = 3

func (w *world) addRegion(nodes, maxSize int) {
	r := &region{name: fmt.Sprintf("r%d", len(w.regions)), number: len(w.regions), nodes: nodes, maxSize: maxSize}
	r.database = newDatabase(w, "database")
	if r.number > 0 {
		r.database.name += fmt.Sprintf(" %d", r.number)
	}
	w.regions = append(w.regions, r)
}

// drawSeeds picks the seed machines of each region and builds the join lists.
func (w *world) drawSeeds() {
	for _, r := range w.regions {
		for _, m := range r.machines[:1+w.rand.IntN(r.nodes)] {
			m.seed = true
			r.join = append(r.join, m.gossipAddress())
		}
	}
	if len(w.regions) == 1 {
		return
	}
	var all []string
	for _, m := range w.machines {
		if m.seed {
			all = append(all, m.wanAddress())
		}
	}
	for _, r := range w.regions {
		r.joinAll = all
	}
}

func (n *node) region() *region { return n.machine.region }

// live returns the region's running processes in the order in which they started.
func (r *region) live() []*node {
	if len(r.machines) == 0 {
		return nil
	}
	return slices.DeleteFunc(r.machines[0].world.live(), func(n *node) bool { return n.region() != r })
}

// used returns the number of machines in use.
func (r *region) used() (n int) {
	for _, m := range r.machines {
		if m.used {
			n++
		}
	}
	return n
}

// complete reports whether every machine in use has a running process.
func (r *region) complete() bool {
	return !slices.ContainsFunc(r.machines, func(m *machine) bool { return m.used && m.process.dead })
}

// elect runs a bridge election, and closes the links to other regions if this process is not a bridge. It mirrors
// gossip.Node.
func (n *node) elect() {
	w := n.world
	if n.wan == nil || n.dead {
		return
	}
	self := n.lan.member(n.lan)
	bridge, again := n.term.Hold(self, n.lan.others(), n.elapsed())
	if again > 0 {
		w.after(again, n.elect)
	}
	remote := replication.RemoteBridges(n.wan.member(n.wan), n.wan.others())
	n.core.SetBridges(bridge, remote)
	if bridge != n.bridge {
		n.bridge = bridge
		if bridge {
			w.count["elections"]++
		}
		w.trace("%s is a bridge: %v", n.name(), bridge)
		n.wan.updateMeta(func(meta *memberMeta) { meta.bridge = bridge })
		n.wan.notifyCore()
	}
	if bridge {
		return
	}
	for _, p := range w.processes {
		if e := n.ends[p.member.Start]; e != nil && p.region() != n.region() {
			e.close("it is no bridge any more")
		}
	}
}

// toLink returns the processes that n should be linked with: those in its region and, if n is a bridge, the remote
// bridges.
func (n *node) toLink() []*pool {
	peers := slices.Clone(n.lan.view)
	if n.bridge {
		for _, p := range n.wan.view {
			if p.node.region() != n.region() && n.wan.heard[p.start()].bridge {
				peers = append(peers, p)
			}
		}
	}
	return peers
}

var errNoBridge = errors.New("sim: another region, and one of the two is no bridge")

// checkLink returns an error if a and b may not be linked. Across regions, both must be bridges.
func checkLink(a, b *node) error {
	if a.region() != b.region() && !(a.bridge && b.bridge) {
		return errNoBridge
	}
	return nil
}

// heldRemotely reports whether the events depend on another region for their safety: this region's database does not
// have them, and too few of its processes do.
func (r *region) heldRemotely(s *trackedCart, events set) bool {
	if stored, _ := r.database.holds(s); stored.erased || events.within(stored.events) {
		return false
	}
	holders := 0
	for _, n := range r.live() {
		if e, _ := n.holds(s); e.erased || events.within(e.events) {
			holders++
		}
	}
	return holders <= r.machines[0].world.plan.tolerate
}

// eachOtherRegion calls do with every region except r.
func (w *world) eachOtherRegion(r *region, do func(*region)) {
	for _, other := range w.regions {
		if other != r {
			do(other)
		}
	}
}

func (w *world) anyRegion() *region { return w.regions[w.rand.IntN(len(w.regions))] }

// cutOff temporarily cuts a region off from all others, or blocks one direction to one of them. Only one such cut is
// active at a time.
func (w *world) cutOff() {
	if len(w.regions) == 1 || w.severed {
		return
	}
	w.severed = true
	defer func() { w.severed = false }()
	r := w.anyRegion()
	cut := &w.network.severed
	if w.rand.IntN(3) == 0 {
		other := w.regions[(r.number+1)%len(w.regions)]
		cut[r.number][other.number] = true
		w.count["regions cut one way"]++
		w.trace("%s does not reach %s", r.name, other.name)
	} else {
		w.eachOtherRegion(r, func(other *region) {
			cut[r.number][other.number], cut[other.number][r.number] = true, true
		})
		w.count["regions cut off"]++
		w.trace("%s is cut off", r.name)
	}
	w.sleepBetween(50*time.Millisecond, 15*time.Second)
	*cut = [maxRegions][maxRegions]bool{}
	w.trace("the regions reach each other")
}

// strand temporarily takes down a region's database and isolates its processes from each other. Only its bridges can
// then accept writes, by using other regions as holders.
func (w *world) strand() {
	r := w.anyRegion()
	d := r.database
	if len(w.regions) == 1 || !w.plan.shared || w.partitioned || d.down || d.hung {
		return
	}
	w.partitioned = true
	defer func() { w.partitioned = false }()
	w.trace("%s is down, and the processes of %s do not reach each other", d.name, r.name)
	d.down, d.changed = true, w.now
	for _, a := range r.machines {
		for _, b := range r.machines {
			w.network.blocked[a.number][b.number] = a != b
		}
	}
	w.count["stranded"]++
	w.sleepBetween(500*time.Millisecond, 8*time.Second)
	w.network.blocked = [maxMachines][maxMachines]bool{}
	w.trace("the processes of %s reach each other", r.name)
	w.sleepBetween(0, 2*time.Second)
	d.down, d.changed = false, w.now
	w.trace("%s is up", d.name)
}

// loseRegion crashes all processes of a region at once, and wipes its database half of the time. It first waits until
// every event that clients have seen would survive this. The region later restarts with whatever its database has.
func (w *world) loseRegion() {
	r := w.anyRegion()
	if len(w.regions) == 1 || !w.plan.shared || r.faulted {
		return
	}
	r.faulted = true
	defer func() { r.faulted = false }()
	wiped := w.rand.IntN(2) == 0
	if !w.until(loseRegionTimeout, func() bool { return w.mayLose(r, wiped) }) || isClosed(w.healing) {
		return
	}
	w.count["regions lost"]++
	w.trace("%s is lost", r.name)
	dead := r.live()
	for _, n := range dead {
		n.crash()
	}
	w.sleep(lateCommitWindow, nil)
	if wiped {
		w.wipe(r)
	}
	w.sleepBetween(0, 8*time.Second)
	for _, n := range dead {
		if m := n.machine; m.process == n && m.used {
			w.boot(m)
			w.sleep(time.Duration(w.rand.IntN(int(300*time.Millisecond))), nil)
		}
	}
}

// wipe empties the database of a region that has no running process, and records what the region must recover.
func (w *world) wipe(r *region) {
	w.count["databases wiped"]++
	w.trace("%s is wiped", r.database.name)
	r.database.wipe()
	w.check.excuseLosses()
	r.toRecover, r.wipedAt = nil, w.now
	w.eachOtherRegion(r, func(other *region) {
		for _, s := range w.check.subjects {
			if stored, err := other.database.holds(s); err == nil {
				r.toRecover = append(r.toRecover, lostCommit{database: other.database, subject: s, extent: stored})
			}
		}
	})
}

// loseRegionTimeout is how long loseRegion waits for the region's data to be safe elsewhere.
const loseRegionTimeout = 10 * time.Second

// mayLose reports whether every event that clients have seen would stay safe without r's processes and, if wiped is
// true, without its database.
func (w *world) mayLose(r *region, wiped bool) bool {
	w.check.settle()
	if len(w.exposed) > 0 || !w.check.cameBack() {
		return false
	}
	var others []*node
	for _, n := range w.live() {
		if n.region() != r && !n.left {
			others = append(others, n)
		}
	}
	var stores []*database
	for _, other := range w.regions {
		if other != r || !wiped {
			stores = append(stores, other.database)
		}
	}
	for _, s := range w.check.subjects {
		shown, _ := s.model.eventsOf(nil, s.shown)
		missing, erasureAtRisk := w.check.underReplicated(s, extent{shown, s.erased}, w.plan.tolerate+1, others, stores)
		if s.erased && erasureAtRisk || missing.len() > 0 {
			return false
		}
	}
	return true
}

// reachesAll reports whether the process has routes to all other regions and knows the expected number of holders
// there.
func (n *node) reachesAll() bool {
	remote := 0
	n.world.eachOtherRegion(n.region(), func(r *region) { remote += min(n.world.plan.replicas, len(r.live())) })
	return n.core.Abroad() == remote
}

// impaired reports whether a current network or database fault may keep nodes or regions from exchanging data.
func (w *world) impaired() bool {
	return w.partitioned || w.severed || w.network.lose > 0 ||
		slices.ContainsFunc(w.regions, func(r *region) bool { return r.database.down || r.database.hung })
}

// recovered runs when n becomes active. If its region's database was wiped, it checks that the region has recovered the
// carts that the other regions had stored. The check is skipped if a fault may have impaired the recovery.
func (c *checker) recovered(n *node) {
	w, r := c.world, n.region()
	if r.toRecover == nil || !n.complete || !n.reachesAll() {
		return
	}
	toRecover := r.toRecover
	r.toRecover = nil
	if w.impairedAt >= r.wipedAt {
		return
	}
	w.count["recoveries"]++
	for _, d := range toRecover {
		has, _ := r.database.holds(d.subject)
		for _, p := range r.live() {
			e, _ := p.holds(d.subject)
			has.join(e)
		}
		switch {
		case has.covers(d.extent):
		case n.leavesToLeader(d.subject):
			w.count["recoveries left to leaders"]++
			w.start(n, n.name()+" recovery check", func() { c.wantFound(n, d.subject) })
		default:
			w.fail("recovery", "%s is active, but its wiped region is missing events of %s that were stored in %s",
				n.name(), d.subject.label, d.database.name)
		}
	}
}

// wantFound checks that a read at n finds a cart that its region has not recovered yet, unless a fault interferes.
func (c *checker) wantFound(n *node, s *trackedCart) {
	w := c.world
	began, losses := w.now, w.losses()
	var err error
	w.until(readableWithin, func() bool {
		_, err = n.service.Read(n.running, s.id, cart.Access{Trusted: true}, nil)
		return n.dead || err == nil || isDenial(err)
	})
	interfered := n.dead || w.impaired() || w.impairedAt >= began || w.losses() != losses
	mayBeMissing := s.erasing || len(s.shown) == 0
	if err != nil && !interfered && !mayBeMissing {
		w.fail("recovery", "%s is active, but cannot find %s, which its wiped region has yet to recover: %v", n.name(), s.label, err)
	}
}

// leavesToLeader reports whether n may become active before a cart is recovered. With a full index, only a slot's first
// owner compares it with other regions. While the region knows that it is being filled, it fetches missing carts from them.
func (n *node) leavesToLeader(s *trackedCart) bool {
	leads := n.core.Rank(s.id) == 0
	filling := len(n.core.Filling()) > 0
	return !n.core.UsesLog() && !leads && filling
}

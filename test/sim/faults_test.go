package sim

import (
	"slices"
	"time"

	"cartd/gossip/replication"
)

// fault is a temporary failure. run executes in its own activity, and undoes the failure before it returns.
type fault struct {
	name   string
	weight int
	run    func(w *world)
}

// faults lists the basic faults, which are drawn by weight. A fault that the plan does not allow does nothing.
var faults = []fault{
	{"partition", 22, (*world).partition},
	{"flicker", 8, (*world).flicker},
	{"reset", 14, (*world).reset},
	{"crash", 22, (*world).crash},
	{"drain", 8, (*world).drainOne},
	{"outage", 16, (*world).outage},
	{"hang", 8, (*world).hang},
	{"slow", 6, (*world).slow},
	{"stall", 6, (*world).stall},
	{"go back", 6, (*world).goBack},
	{"restart all", 20, (*world).restartAll},
}

// faultsOfRegions are additional faults for runs with several regions.
var faultsOfRegions = []fault{
	{"cut off", 20, (*world).cutOff},
	{oftenCutPair, 30, (*world).cutPair},
	{"strand", 10, (*world).strand},
	{"lose a region", 14, (*world).loseRegion},
}

// oftenResize is the FAULT value that makes a single region grow and shrink. It is not a fault that injectFault draws.
const oftenResize = "resize"

// oftenScaleIn is the FAULT value that runs scaleIn instead of resize.
const oftenScaleIn = "scale in"

// oftenLarge is the FAULT value that selects large carts.
const oftenLarge = "large carts"

// oftenLowMemory is the FAULT value that selects a memory budget of a few carts.
const oftenLowMemory = "low memory"

// oftenLongOutage is the FAULT value that runs longOutage.
const oftenLongOutage = "long outage"

// wanted is the comma-separated list in FAULT. A combination exposes bugs that random faults rarely reach.
type wanted []string

func (w wanted) has(name string) bool { return slices.Contains(w, name) }

// injectFault starts one random fault. Each fault that FAULT names first gets an even chance to be chosen.
func (w *world) injectFault() {
	total, all := 0, faults
	if len(w.regions) > 1 {
		all = slices.Concat(all, faultsOfRegions)
	}
	if w.plan.clocks {
		all = slices.Concat(all, faultsOfClocks)
	}
	if w.plan.twoZones {
		all = slices.Concat(all, faultsOfZones)
	}
	if w.plan.lag > 0 {
		all = slices.Concat(all, faultsOfStandbys)
	}
	if w.regions[0].database.logged() {
		all = slices.Concat(all, faultsOfLogs)
	}
	for _, f := range all {
		if w.often.has(f.name) && w.rand.IntN(2) == 0 {
			w.startFault(f.run)
			return
		}
	}
	for _, f := range all {
		total += f.weight
	}
	n := w.rand.IntN(total)
	for _, f := range all {
		n -= f.weight
		if n < 0 {
			w.startFault(f.run)
			return
		}
	}
}

// startFault runs a fault in a new activity and counts it as active until it returns.
func (w *world) startFault(run func(w *world)) {
	w.faults++
	w.start(nil, "fault", func() {
		run(w)
		w.faults--
	})
}

// removable reports whether a machine can be taken out of service: it is in use, it is not a seed, and its region is
// larger than its initial size.
func (w *world) removable(m *machine) bool {
	return m.used && !m.seed && m.region.used() > m.region.nodes
}

// resize repeatedly grows the region toward its maximum size and shrinks it to its initial size, until healing begins.
func (r *region) resize() {
	w := r.machines[0].world
	grows, pace := true, time.Duration(100+w.rand.IntN(2000))*time.Millisecond
	for !isClosed(w.healing) {
		var out, in []*machine
		for _, m := range r.machines {
			switch {
			case !m.used && (m.process == nil || m.process.dead):
				out = append(out, m)
			case w.removable(m) && !m.process.dead && !m.process.leaving:
				in = append(in, m)
			}
		}
		switch used := r.used(); {
		case used == r.nodes:
			grows = true
		case used == r.maxSize || w.rand.IntN(20) == 0:
			grows = false
		}
		switch {
		case !w.check.cameBack():
		case grows && len(out) > 0:
			w.count["joins"]++
			w.boot(out[w.rand.IntN(len(out))])
		case !grows && len(in) > 0 && w.mayStop(in[0]):
			m := in[w.rand.IntN(len(in))]
			m.used = false
			w.startFault(func(*world) { w.leave(m) })
		}
		w.sleepBetween(0, pace)
	}
}

// scaleIn grows the region to its maximum size, and later stops all the added processes almost at once, as an autoscaler
// may. Some carts thereby lose all their owners.
func (r *region) scaleIn() {
	w := r.machines[0].world
	for _, m := range r.machines[r.nodes:] {
		w.count["joins"]++
		w.boot(m)
	}
	w.sleepBetween(2*time.Second, 4*time.Second)
	for _, m := range r.machines {
		running := m.used && !m.process.dead && !m.process.leaving
		if running && w.mayStop(m) && w.removable(m) && w.check.cameBack() {
			m.used = false
			w.startFault(func(*world) { w.leave(m) })
			w.sleepBetween(0, 100*time.Millisecond)
		}
	}
}

// leave gracefully stops a machine's process without replacing it.
func (w *world) leave(m *machine) {
	w.stop(m.process)
	w.count["leaves"]++
}

// sleepBetween sleeps for a random duration between from and to, or until healing begins.
func (w *world) sleepBetween(from, to time.Duration) {
	w.sleep(from+time.Duration(w.rand.Int64N(int64(to-from))), w.healing)
}

// partition temporarily splits machines in one of four shapes: two halves, a one-way cut, a ring or one isolated
// machine. Only one partition is active at a time.
func (w *world) partition() {
	if w.partitioned {
		return
	}
	w.partitioned = true
	defer func() { w.partitioned = false }()
	cut := &w.network.blocked
	among := w.machines
	if w.rand.IntN(2) == 0 {
		among = w.anyRegion().machines
	}
	n := len(among)
	order := w.rand.Perm(n)
	for i := range order {
		order[i] = among[order[i]].number
	}
	kind := w.rand.IntN(4)
	var shape string
	switch kind {
	case 0:
		shape = "halves"
		k := 1 + w.rand.IntN(n-1)
		for _, i := range order[:k] {
			for _, j := range order[k:] {
				cut[i][j], cut[j][i] = true, true
			}
		}
	case 1:
		shape = "one way"
		k := 1 + w.rand.IntN(n-1)
		for _, i := range order[:k] {
			for _, j := range order[k:] {
				cut[i][j] = true
			}
		}
	case 2:
		shape = "ring"
		for i := range order {
			for j := range order {
				if d := (i - j + n) % n; i != j && d != 1 && d != n-1 {
					cut[order[i]][order[j]] = true
				}
			}
		}
		if n == 3 { // in a ring of three, all are neighbors, so make it a chain
			cut[order[0]][order[2]], cut[order[2]][order[0]] = true, true
		}
	default:
		shape = "isolated"
		for _, j := range order[1:] {
			cut[j][order[0]], cut[order[0]][j] = true, true
		}
	}
	w.count[shape]++
	w.trace("partition: %s %v", shape, order)
	if w.rand.IntN(3) == 0 {
		w.sleepBetween(50*time.Millisecond, time.Second)
	} else {
		w.sleepBetween(time.Second, 12*time.Second)
	}
	w.network.blocked = [maxMachines][maxMachines]bool{}
	w.trace("partition is over")
}

// flicker temporarily degrades the network: frames are delayed, lost, duplicated and reordered.
func (w *world) flicker() {
	if w.network.lose > 0 {
		return
	}
	w.count["flickers"]++
	w.trace("the network is bad")
	w.network.lose, w.network.duplicate, w.network.reorder = 0.05, 0.1, 0.1
	latency := w.network.latency
	w.network.latency *= time.Duration(1 + w.rand.IntN(8))
	w.sleepBetween(200*time.Millisecond, 4*time.Second)
	w.network.lose, w.network.duplicate, w.network.reorder, w.network.latency = 0, 0, 0, latency
	w.trace("the network is good")
}

// reset closes random links, like a connection reset.
func (w *world) reset() {
	for range 1 + w.rand.IntN(3) {
		if n := w.anyNode(); n != nil {
			for _, p := range w.live() {
				if e := n.ends[p.member.Start]; e != nil && w.rand.IntN(2) == 0 {
					w.count["resets"]++
					e.close("reset")
				}
			}
		}
		w.sleepBetween(0, 200*time.Millisecond)
	}
}

// mayCrash reports whether another process can crash without exceeding the tolerated number of simultaneous failures.
func (w *world) mayCrash() bool {
	w.check.settle()
	return len(w.exposed) < w.plan.tolerate && w.check.cameBack()
}

// healthy reports whether an operator would consider it safe to stop the next process. Every machine in use must have
// an active process, all links must be up, and no process may know of changes that it is missing.
func (w *world) healthy() bool {
	return !slices.ContainsFunc(w.regions, func(r *region) bool { return !r.complete() }) && w.linked() && !slices.ContainsFunc(w.live(), func(n *node) bool {
		linked, away := n.core.Uncovered()
		return n.lan.heard[n.member.Start].state != replication.Active || linked > 0 || away > 0 || !n.core.SyncedAbroad()
	})
}

// restartTimeout is how long restartAll waits for a process before it ends the database outage.
const restartTimeout = 15 * time.Second

// restartAll performs a rolling restart of a region during a database outage. Each process crashes or stops gracefully,
// and the next one follows only when the cluster is healthy again.
func (w *world) restartAll() {
	r := w.anyRegion()
	d := r.database
	if !w.plan.shared || r.maxSize > r.nodes || w.partitioned || r.faulted {
		return
	}
	w.partitioned, r.faulted = true, true
	defer func() { w.partitioned, r.faulted = false, false }()
	ready := func() bool { return w.healthy() && w.mayCrash() }
	if !w.until(restartTimeout, ready) || d.down || d.hung || isClosed(w.healing) {
		return
	}
	w.count["restarts of all"]++
	w.trace("%s is down, and all processes restart", d.name)
	d.down, d.changed = true, w.now
	for _, m := range r.machines {
		if !w.until(restartTimeout, ready) || isClosed(w.healing) || !w.restart(m) {
			break
		}
	}
	if d.down {
		d.down, d.changed = false, w.now
		w.trace("%s is up", d.name)
	}
}

// restart crashes or gracefully stops a machine's process during a database outage, and starts a replacement. If the
// process cannot stop without the database, restart ends the outage. It reports whether the outage continues.
func (w *world) restart(m *machine) bool {
	n, d := m.process, m.region.database
	if w.rand.IntN(2) == 0 {
		n.crash()
		w.sleep(lateCommitWindow, nil)
	} else {
		w.startFault(func(w *world) { w.stop(n) })
		if !w.until(restartTimeout, func() bool { return n.dead }) {
			d.down, d.changed = false, w.now
			w.trace("%s is up, for %s cannot leave", d.name, n.name())
			w.until(flushTimeout, func() bool { return n.dead })
		}
	}
	w.sleepBetween(0, time.Second)
	if m.process == n {
		w.boot(m)
	}
	return d.down
}

// crash kills a process and starts a replacement, unless the machine is lost permanently.
func (w *world) crash() {
	n := w.victim()
	if n == nil || !w.mayCrash() {
		return
	}
	left := n.survivors()
	n.crash()
	w.startFault(func(w *world) { w.survive(left) })
	if w.removable(n.machine) && w.rand.IntN(3) == 0 {
		w.count["machines lost"]++
		w.trace("machine %d is lost", n.machine.number)
		n.machine.used = false
		return
	}
	w.sleep(lateCommitWindow, nil)
	w.sleepBetween(0, 5*time.Second)
	w.boot(n.machine)
}

// drainOne gracefully stops a random process and starts a replacement.
func (w *world) drainOne() {
	n := w.anyNode()
	if n == nil || !n.region().complete() || !w.mayStop(n.machine) || !w.check.cameBack() {
		return
	}
	w.stop(n)
	w.sleepBetween(50*time.Millisecond, 2*time.Second)
	if n.machine.process == n {
		w.boot(n.machine)
	}
}

// stop gracefully stops a process, sometimes with a concurrent database outage.
func (w *world) stop(n *node) {
	n.beginStop()
	if w.rand.IntN(3) == 0 {
		w.start(nil, "fault", w.outage)
	}
	n.finishStop()
}

// beginStop announces that the process is draining.
func (n *node) beginStop() {
	n.leaving = true
	n.announce(replication.Draining)
}

// finishStop lets the process serve requests for another 300 ms, and then drains it.
func (n *node) finishStop() {
	n.world.sleep(300*time.Millisecond, n.gone)
	n.closed = true
	if !n.dead {
		n.drain()
	}
}

// victim picks a process to crash, with a bias toward bridges.
func (w *world) victim() *node {
	n := w.anyNode()
	for range 2 {
		if n != nil && !n.bridge {
			n = w.anyNode()
		}
	}
	return n
}

// someDatabase returns a random region's shared database or, if there are none, a random machine's local store.
func (w *world) someDatabase() *database {
	if w.plan.shared {
		return w.anyRegion().database
	}
	return w.machines[w.rand.IntN(len(w.machines))].file
}

// outage temporarily makes every call to a database fail. The server may restart, without losing a commit.
func (w *world) outage() {
	d := w.someDatabase()
	if d.down || d.hung {
		return
	}
	w.count["outages"]++
	w.trace("%s is down", d.name)
	d.down, d.changed = true, w.now
	w.sleepBetween(100*time.Millisecond, 8*time.Second)
	if d.logged() && w.rand.IntN(2) == 0 {
		d.restart()
	}
	d.down, d.changed = false, w.now
	w.trace("%s is up", d.name)
}

// longOutage takes a database down soon after the start and until the faults end, so that the other faults meet unsaved
// changes.
func (w *world) longOutage() {
	w.sleepBetween(500*time.Millisecond, 2*time.Second)
	d := w.someDatabase()
	for d.down || d.hung {
		w.sleep(10*time.Millisecond, nil)
	}
	w.trace("%s is down", d.name)
	d.down, d.changed = true, w.now
	w.wait(w.healing, nil, nil)
	d.down, d.changed = false, w.now
	w.trace("%s is up", d.name)
}

// hang temporarily makes a database stop responding.
func (w *world) hang() {
	d := w.someDatabase()
	if d.down || d.hung {
		return
	}
	w.count["hangs"]++
	w.trace("%s hangs", d.name)
	d.hung, d.changed = true, w.now
	w.sleepBetween(100*time.Millisecond, 6*time.Second)
	d.hung, d.changed = false, w.now
	w.trace("%s hangs no more", d.name)
}

// slow temporarily raises a database's latency.
func (w *world) slow() {
	d := w.someDatabase()
	latency := d.latency
	if latency > 10*time.Millisecond {
		return
	}
	d.latency = time.Duration(10+w.rand.IntN(150)) * time.Millisecond
	if !w.plan.shared && w.rand.IntN(2) == 0 { // simulate a failing disk
		d.latency *= 6
	}
	w.trace("%s is slow: %v", d.name, d.latency)
	w.sleepBetween(500*time.Millisecond, 6*time.Second)
	d.latency = latency
	w.trace("%s is fast", d.name)
}

// goBack rolls a database back to an earlier time, like a point-in-time recovery or a failover to a lagging standby. It
// rolls back only carts whose lost commits enough processes have in memory, because the others could not be recovered.
//
// The nodes consider these changes saved until they next compare their carts with the database. Until the commits are
// saved again, no process may therefore stop, and no cart may leave memory by moving to other owners.
func (w *world) goBack() {
	if !w.plan.shared || w.plan.memory < 1<<20 || !w.check.cameBack() {
		return
	}
	w.check.settle()
	if len(w.exposed) > 0 || slices.ContainsFunc(w.live(), func(n *node) bool { return n.held != slotSet{} || !n.isSettled() }) {
		return
	}
	r := w.anyRegion()
	d := r.database
	to := w.now - time.Duration(w.rand.Int64N(int64(10*time.Second)))
	if w.rand.IntN(2) == 0 {
		to = 0 // roll back to before the first cart
	}
	for _, s := range w.check.subjects {
		rows := d.rows[s.id]
		kept := len(rows)
		for kept > 0 && rows[kept-1].at > to {
			kept--
		}
		was, err := d.holds(s)
		if kept == len(rows) || err != nil || !w.check.inMemory(r, s, was) {
			continue
		}
		d.rows[s.id] = rows[:kept:kept]
		w.check.lostCommits = append(w.check.lostCommits, lostCommit{database: d, subject: s, extent: was})
		w.count["gone back"]++
		w.trace("%s goes back to %v with %s", d.name, to, s.label)
	}
	if d.logged() {
		d.rewindLog(to)
	}
}

// isSettled reports whether every process in n's region knows that n is active. Slots change owners shortly after a
// process learns of a new member.
func (n *node) isSettled() bool {
	return !slices.ContainsFunc(n.world.live(), func(other *node) bool {
		return other.region() == n.region() && other.lan.heard[n.member.Start].state != replication.Active
	})
}

// stall temporarily blocks all traffic to a process, so that it appears frozen, like a machine that is out of memory.
// Its clock keeps running.
func (w *world) stall() {
	if w.partitioned {
		return
	}
	n := w.anyNode()
	if n == nil {
		return
	}
	w.partitioned = true
	defer func() { w.partitioned = false }()
	w.count["stalls"]++
	w.trace("%s stalls", n.name())
	for j := range w.machines {
		if j != n.machine.number {
			w.network.blocked[j][n.machine.number] = true
		}
	}
	w.sleepBetween(50*time.Millisecond, 2*time.Second)
	w.network.blocked = [maxMachines][maxMachines]bool{}
	w.trace("%s goes on", n.name())
}

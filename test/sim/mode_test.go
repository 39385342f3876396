package sim

import (
	"os"
	"slices"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// logUse says which processes use the change log of a shared store. The others run as with --full-index. The values are
// those of the variable LOG.
type logUse string

const (
	logAll    logUse = "all"
	logNone   logUse = "none"
	logMixed  logUse = "mixed"  // all except those of the last region
	logSwitch logUse = "switch" // a rolling deploy adds or removes --full-index
)

// drawLogUse completes the plan. The choice is not random, so that the few seeds of a default run cover all cases.
func (w *world) drawLogUse() {
	p := &w.plan
	p.logs = logUse(os.Getenv("LOG"))
	switch {
	case p.logs == logAll, p.logs == logNone, p.logs == logMixed, p.logs == logSwitch:
	case p.logs != "":
		w.t.Fatalf("LOG: unknown value %q", p.logs)
	case w.seed%7 == 0:
		p.logs = logNone
	case w.seed%7 == 3 && p.shared:
		p.logs = logSwitch
	case w.seed%14 == 5 && len(w.regions) > 1:
		p.logs = logMixed
	default:
		p.logs = logAll
	}
	if w.seed%6 != 0 {
		p.auditRate = -1
	}
	w.deploysLog = p.logs != logNone && (p.logs != logSwitch || w.rand.IntN(2) == 0)
	p.smallPages = p.logs != logNone && w.rand.IntN(4) == 0
}

// hasLog reports whether a process that starts now in r uses the log of a shared store.
func (w *world) hasLog(r *region) bool {
	return w.deploysLog && (w.plan.logs != logMixed || r.number < len(w.regions)-1)
}

// logged reports whether some process may write the database's log.
func (d *database) logged() bool { return d.world.plan.shared && d.world.plan.logs != logNone }

// logMode reports whether the nodes must rely on the change logs by now, because all of them have one.
func (w *world) logMode() bool {
	return !slices.ContainsFunc(w.live(), func(n *node) bool { return !n.store.logs })
}

// faultsOfLogs are additional faults for runs with a change log.
var faultsOfLogs = []fault{
	{"trim", 8, (*world).trimEarly},
	{"long transaction", 8, (*world).longTransaction},
}

// trimEarly trims a log as if days had passed, so that readers that are behind find a gap.
func (w *world) trimEarly() {
	w.anyRegion().database.trim(time.Duration(w.rand.Int64N(int64(2 * time.Second))))
}

// longTransaction has another application keep a transaction open, sometimes until the end of the run.
func (w *world) longTransaction() {
	x := w.anyRegion().database.begin()
	if w.rand.IntN(2) == 0 {
		w.sleepBetween(0, 8*time.Second)
		x.end()
	}
}

// deploy switches the stores of new processes to or from the log at a random time, and replaces the running processes
// one by one until the faults end.
func (w *world) deploy() {
	w.sleepBetween(0, w.plan.trouble)
	w.deploysLog = !w.deploysLog
	w.count["deploys"]++
	w.trace("new processes have a log: %v", w.deploysLog)
	for ; !isClosed(w.healing) && w.outdated() != nil; w.sleep(200*time.Millisecond, w.healing) {
		if n := w.outdated(); w.mayReplace(n) {
			w.replace(n)
		}
	}
}

// finishDeploy replaces the processes that deploy has left, for as long as the cluster becomes healthy in time.
func (w *world) finishDeploy() {
	for n := w.outdated(); n != nil && !w.failed(); n = w.outdated() {
		if !w.until(restartTimeout, func() bool { return w.mayReplace(n) }) {
			w.trace("the deploy is stuck at %s", n.name())
			return
		}
		w.replace(n)
	}
	w.count["deploys finished"]++
}

// outdated returns a process that the deploy has yet to replace, or nil.
func (w *world) outdated() *node {
	for _, n := range w.live() {
		if n.store.logs != w.deploysLog {
			return n
		}
	}
	return nil
}

func (w *world) mayReplace(n *node) bool {
	return !n.leaving && !n.region().faulted && w.healthy() && w.check.cameBack()
}

// replace stops a process gracefully and starts another on its machine, unless a crash has interfered.
func (w *world) replace(n *node) {
	m := n.machine
	m.region.faulted = true
	defer func() { m.region.faulted = false }()
	n.beginStop()
	n.finishStop()
	if m.process == n && m.used && n.left {
		w.boot(m)
	}
}

// rewindLog completes a rollback of d to an earlier time. The carts that were spared count as written again right after
// it, so that the log and the queues still match the carts.
func (d *database) rewindLog(to time.Duration) {
	d.rewind(to)
	d.reopen()
	d.catchUp()
	var spared []rules.ID
	for _, id := range d.between(rules.ID{}, rules.LastID) {
		if r := d.last(id); r.at > to {
			spared = append(spared, id)
			d.enqueue(store.Reviews(id, nil, r.state))
		}
	}
	x := d.begin()
	x.end()
	d.appendLog(x, spared)
}

// sameVersion reports whether two states of a cart have the same events. Either may be nil.
func sameVersion(a, b *crdt.State) bool {
	if a == nil || b == nil {
		return a == b
	}
	return a.Erased == b.Erased && (a.Erased || a.VV.Descends(b.VV) && b.VV.Descends(a.VV))
}

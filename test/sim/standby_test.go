package sim

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// oftenFailover is the value of FAULT that gives every run with a shared database a standby, and promotes it often.
const oftenFailover = "fail over"

// faultsOfStandbys are additional faults for runs with --database-lag.
var faultsOfStandbys = []fault{{oftenFailover, 40, func(w *world) { w.failOver(w.anyRegion()) }}}

// standby is an asynchronous standby of a region's database. Log positions are virtual times.
type standby struct {
	delay  time.Duration // how far it is behind; at most --database-lag
	listed bool          // the primary reports it; otherwise it reads the archive
	floor  time.Duration // it has every commit up to this time, whatever its delay
}

// drawStandbys gives each database a standby, and the nodes a --database-lag.
func (w *world) drawStandbys() {
	w.plan.lag = []time.Duration{8 * time.Second, time.Minute}[w.rand.IntN(2)]
	for _, r := range w.regions {
		delays := []time.Duration{500 * time.Millisecond, w.plan.lag / 2, w.plan.lag, w.plan.lag}
		r.database.standby = standby{delay: delays[w.rand.IntN(len(delays))], listed: w.rand.IntN(2) == 0}
	}
}

// copied returns the time up to which the standby has all commits.
func (d *database) copied() time.Duration { return max(d.standby.floor, d.world.now-d.standby.delay) }

// received returns the time up to which the standby has all commits. It gets none while the primary is down or hangs.
func (d *database) received() time.Duration {
	if d.down || d.hung {
		return max(d.standby.floor, d.changed-d.standby.delay)
	}
	return d.copied()
}

// catchUp exempts all commits so far from later failovers. It is called when retained writes are lost in a way that the
// guarantee excludes. The margin covers commits that are still in flight.
func (d *database) catchUp() { d.standby.floor = d.world.now + 2*lateCommitWindow }

// primary is a connection to a database that has a standby.
type primary struct{ *simStore }

// Replication reports the standby's position, if the primary lists it.
func (p primary) Replication(context.Context) (store.Replication, error) {
	if err := p.oneWay(p.world.now); err != nil {
		return store.Replication{}, err
	}
	status := store.Replication{Standbys: p.standby.listed, Written: 1 + int64(p.written)}
	if status.Standbys {
		status.Copied = 1 + int64(p.copied())
	}
	return status, nil
}

// LoadFromStandby returns the cart as the standby has it. A process that has never reached the primary does not know the lag.
func (p primary) LoadFromStandby(_ context.Context, id rules.ID) (*crdt.State, error) {
	w := p.world
	if p.connected == 0 {
		return nil, errDown
	}
	var read row
	for _, r := range p.rows[id] {
		if r.at <= p.received() {
			read = r
		}
	}
	w.count["standby reads"]++
	if read.at != p.last(id).at {
		w.count["lagging standby reads"]++
	}
	w.sleep(w.vary(time.Millisecond), p.node.gone)
	state, err := read.load()
	w.trace("%s loads %s from the standby: %v %v", p.node.name(), w.label(id), w.vector(state), err)
	return state, err
}

// dropWatcher is a node's log handler. A node that cannot hand over its retained writes, in a partition for example, may
// drop them if it logs that. A silent drop remains a failure.
type dropWatcher struct {
	slog.Handler
	node *node
}

func (dropWatcher) Enabled(context.Context, slog.Level) bool { return true }

func (h dropWatcher) Handle(_ context.Context, r slog.Record) error {
	if n := h.node; !n.dead && strings.HasPrefix(r.Message, "dropping retained writes") {
		n.world.trace("%s drops its retained writes", n.name())
		n.region().database.catchUp()
	}
	return nil
}

// failOver promotes the standby after an outage. Unlike goBack, it loses commits whether or not their carts are in any
// node's memory: the nodes must have retained them.
func (w *world) failOver(r *region) {
	d := r.database
	if d.down || d.hung || !w.check.cameBack() {
		return
	}
	w.trace("%s is down, and its standby has the commits up to %v", d.name, d.copied())
	d.down, d.changed = true, w.now
	w.sleepBetween(0, 3*time.Second)
	w.promote(r)
}

// promote ends an outage of r's database, which loses the commits that the standby has not received.
func (w *world) promote(r *region) {
	d := r.database
	copied := d.received()
	firstLost := func(rows []row) int { return slices.IndexFunc(rows, func(r row) bool { return r.at > copied }) }
	for _, s := range w.check.subjects {
		rows := d.rows[s.id]
		kept := firstLost(rows)
		if kept < 0 {
			continue
		}
		was, _ := d.holds(s) // the checker has seen each row
		w.check.lostCommits = append(w.check.lostCommits, lostCommit{database: d, subject: s, extent: was, retained: true})
		w.count["carts lost in failovers"]++
		if !w.check.inMemory(r, s, was) {
			w.count["carts only retained"]++
		}
		w.trace("%s loses %d commits of %s", d.name, len(rows)-kept, s.label)
	}
	for id, rows := range d.rows {
		if kept := firstLost(rows); kept >= 0 {
			d.rows[id] = rows[:kept:kept]
		}
	}
	w.count["failovers"]++
	d.rewind(copied)
	d.restart()
	d.down, d.hung, d.changed, w.impairedAt = false, false, w.now, w.now
	w.trace("the standby of %s is promoted", d.name)
}

// lastFailover fails over after the last write, when no later commit can make up for a lost one. In half of the runs, a
// rolling restart first replaces every process that saw the writes.
func (w *world) lastFailover() {
	r := w.anyRegion()
	if w.rand.IntN(2) == 0 && w.rollingRestart(r) {
		w.count["rolling restarts"]++
	}
	w.until(saveTimeout, func() bool { return w.check.cameBack() && w.check.unsaved() == "" })
	w.failOver(r)
}

// rollingRestart stops and replaces the processes of a region one by one, and reports whether it replaced all of them.
func (w *world) rollingRestart(r *region) bool {
	for _, n := range r.live() {
		if !w.until(restartTimeout, func() bool { return w.healthy() && w.check.cameBack() }) || w.failed() {
			return false
		}
		n.beginStop()
		n.finishStop()
		w.boot(n.machine)
	}
	return true
}

// retained returns the events of a cart that databases lost in failovers and that the nodes have yet to save again.
func (c *checker) retained(s *trackedCart) (e extent) {
	for _, d := range c.lostCommits {
		if d.retained && d.subject == s {
			e.join(d.extent)
		}
	}
	return e
}

package sim

import (
	"math"
	"time"
)

// Clock faults change only the machines' wall clocks. Monotonic time passes at the same rate for all machines.

// wall returns the time on the machine's wall clock.
func (m *machine) wall() time.Time { return epoch.Add(m.world.now + m.skew + m.clockError) }

var epoch = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

const (
	maxNodeSkew      = 60 * 24 * time.Hour // largest error of one node's clock, or of a region's clocks that are behind
	maxRegionSkew    = 2 * time.Hour       // largest error of a region's clocks that are ahead or drifting
	faultStartSkewed = "start off"         // FAULT value: processes start with a wrong clock
	faultLongAgo     = "long ago"          // FAULT value: all clocks of a region are behind, without a shared database to check against
)

// faultsOfClocks are additional faults for runs with wrong clocks.
var faultsOfClocks = []fault{
	{"leap", 30, (*world).stepClock},
	{"set back", 20, (*world).setBack},
	{faultLongAgo, 10, (*world).longAgo},
	{"drift", 20, (*world).drift},
}

// isClockFault reports whether the FAULT value name requires a run with wrong clocks.
func isClockFault(name string) bool {
	switch name {
	case "leap", "set back", "drift", faultLongAgo, faultStartSkewed, "purge":
		return true
	}
	return false
}

// drawSkew draws a clock error of up to limit. Half of the draws are at least limit/2. The rest are log-uniform, so
// errors of seconds are as likely as errors of days.
func (w *world) drawSkew(limit time.Duration) time.Duration {
	if w.rand.IntN(2) == 0 {
		return limit/2 + time.Duration(w.rand.Int64N(int64(limit/2))).Truncate(time.Second)
	}
	return time.Duration(math.Pow(float64(limit/time.Second), w.rand.Float64()) * float64(time.Second))
}

// randomSign returns d or -d with equal probability.
func (w *world) randomSign(d time.Duration) time.Duration {
	if w.rand.IntN(2) == 0 {
		return -d
	}
	return d
}

// setClockError sets how far the machine's clock is ahead of its normal time. 0 corrects the clock.
func (m *machine) setClockError(off time.Duration) {
	m.clockError = off
	m.world.trace("the clock of machine %d is %v off", m.number, off)
}

// stepClock steps one machine's clock and corrects it shortly afterward, as can happen when a machine resumes from
// suspension.
func (w *world) stepClock() {
	n := w.anyNode()
	if n == nil || w.clocksWrong {
		return
	}
	w.clocksWrong = true
	defer func() { w.clocksWrong = false }()
	w.count["leaps"]++
	n.machine.setClockError(w.randomSign(w.drawSkew(maxNodeSkew)))
	w.sleepBetween(50*time.Millisecond, 6*time.Second)
	n.machine.setClockError(0)
}

// startSkewed gives a machine a wrong clock before its process starts, and corrects it later, as time synchronization
// would.
func (w *world) startSkewed(m *machine) {
	w.clocksWrong = true
	w.count["wrong starts"]++
	m.setClockError(w.randomSign(w.drawSkew(maxNodeSkew)))
	w.startFault(func(w *world) {
		w.sleepBetween(100*time.Millisecond, 15*time.Second)
		m.setClockError(0)
		w.clocksWrong = false
	})
}

// setBack puts all clocks of a region ahead for a while and then sets them back, as if the host of its virtual machines
// had a wrong clock.
func (w *world) setBack() { w.skewRegion("clocks set back", w.drawSkew(maxRegionSkew)) }

// longAgo puts all clocks of a region behind for a while, as on machines that have not synchronized their time yet.
func (w *world) longAgo() { w.skewRegion("clocks set ahead", -w.drawSkew(maxNodeSkew)) }

// oftenBootLongAgo is the FAULT value that runs bootLongAgo.
const oftenBootLongAgo = "boot long ago"

// bootLongAgo is like longAgo for the start of a run, so that carts are created meanwhile. The database's clock is behind
// too, because it would otherwise keep the nodes from writing.
//
// The model does not know that operation records expire. The few runs in which a process that started after the correction
// forgets a retry from before it therefore report a lost write.
func (w *world) bootLongAgo() {
	w.startsLongAgo = true
	w.longAgo()
	w.sleep(renewalTime, nil)
	w.startsLongAgo = false
}

// renewalTime is how long the nodes get to renew misdated carts, before other faults begin. Only the process that wrote a
// cart renews it.
const renewalTime = 3 * time.Second

// skewRegion offsets all clocks of a random region by off for a while, and then corrects them one at a time.
func (w *world) skewRegion(kind string, off time.Duration) {
	if w.clocksWrong {
		return
	}
	w.clocksWrong = true
	defer func() { w.clocksWrong = false }()
	w.count[kind]++
	r := w.anyRegion()
	for _, m := range r.machines {
		m.setClockError(off)
	}
	if w.startsLongAgo {
		r.database.clockError = off
	}
	w.sleepBetween(500*time.Millisecond, 6*time.Second)
	r.database.clockError = 0
	pause := time.Duration(w.rand.Int64N(int64(300 * time.Millisecond)))
	for _, m := range r.machines {
		m.setClockError(0)
		w.sleep(pause, nil)
	}
}

// drift gradually moves all clocks of a region by the same offset. If there are several regions, the offset is never
// corrected.
func (w *world) drift() {
	if w.clocksWrong {
		return
	}
	w.clocksWrong = true
	w.count["drifts"]++
	r, off := w.anyRegion(), w.randomSign(w.drawSkew(maxRegionSkew))
	const steps = 20
	for i := range time.Duration(steps) {
		for _, m := range r.machines {
			m.clockError = off * (i + 1) / steps
		}
		w.sleepBetween(0, 200*time.Millisecond)
	}
	w.trace("the clocks of %s are %v off", r.name, off)
	if len(w.regions) > 1 {
		return
	}
	for _, m := range r.machines {
		m.setClockError(0)
	}
	w.clocksWrong = false
}

// hasUndetectedSkew reports whether the process has a wrong clock but no peer or database reading to compare it with.
// Such a process is treated as not ready and receives no requests.
func (n *node) hasUndetectedSkew() bool {
	return n.machine.clockError != 0 && n.core.Peers() == 0 && !n.witnessed
}

// purgeEvery is the interval between a process's purges, and its uptime at the first one.
const purgeEvery = time.Hour

// purges advances time until every process has run a purge, while one machine has a wrong clock. In some runs, that
// machine's process starts with the wrong clock. All machines are partitioned until shortly before the purge, and
// most of that idle time is skipped.
func (w *world) purges() {
	n := w.anyNode()
	if n == nil || w.clocksWrong || w.failed() {
		return
	}
	m, off := n.machine, w.randomSign(w.drawSkew(maxNodeSkew))
	if w.plan.shared && w.rand.IntN(2) == 0 {
		w.stop(n)
		m.setClockError(off)
		w.boot(m)
		w.sleep(joinTimeout, nil)
	}
	w.clocksWrong, w.quiet = true, true
	for i := range w.network.blocked {
		for j := range w.network.blocked {
			w.network.blocked[i][j] = i != j
		}
	}
	w.sleep(time.Minute, nil)
	w.fastForward(purgeEvery - 6*time.Minute)
	w.sleep(time.Minute, nil)
	w.network.blocked = [maxMachines][maxMachines]bool{}
	m.setClockError(off)
	w.sleep(6*time.Minute, nil)
	m.setClockError(0)
	w.clocksWrong, w.quiet = false, false
	w.converge()
}

// fastForward advances all clocks, and the janitors' ticks, without running the processes.
func (w *world) fastForward(d time.Duration) {
	w.now += d
	for _, n := range w.live() {
		n.ticks().Add(int64(d / time.Second))
	}
}

// pace returns the interval for a periodic task whose usual interval is d. It is 20 times longer during a long idle
// period.
func (w *world) pace(d time.Duration) time.Duration {
	if w.quiet {
		return 20 * d
	}
	return d
}

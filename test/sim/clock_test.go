package sim

import (
	"math"
	"time"
)

// What this file has goes wrong with the clocks of machines. Time passes alike for all of them; a clock is what a machine
// takes it to be.

// wall returns what the clock of the machine says.
func (m *machine) wall() time.Time { return epoch.Add(m.world.now + m.skew + m.clockError) }

var epoch = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

const (
	maxNodeSkew      = 60 * 24 * time.Hour // a clock is off by at most, where the others of the region are right
	maxRegionSkew    = 2 * time.Hour       // and where all of the region are wrong
	faultStartSkewed = "start off"         // what FAULT names to have processes start with a wrong clock
	faultLongAgo     = "long ago"          // and to have a region of them where no database knows better
)

// faultsOfClocks are drawn as well in some of the runs.
var faultsOfClocks = []fault{
	{"leap", 30, (*world).stepClock},
	{"set back", 20, (*world).setBack},
	{faultLongAgo, 10, (*world).longAgo},
	{"drift", 20, (*world).drift},
}

// isClockFault reports whether FAULT names something that goes wrong with clocks.
func isClockFault(name string) bool {
	switch name {
	case "leap", "set back", "drift", faultLongAgo, faultStartSkewed, "purge":
		return true
	}
	return false
}

// misset returns how far a clock is off: often by much, else by seconds as often as by days.
func (w *world) drawSkew(limit time.Duration) time.Duration {
	if w.rand.IntN(2) == 0 {
		return limit/2 + time.Duration(w.rand.Int64N(int64(limit/2))).Truncate(time.Second)
	}
	return time.Duration(math.Pow(float64(limit/time.Second), w.rand.Float64()) * float64(time.Second))
}

// either returns d ahead or behind.
func (w *world) randomSign(d time.Duration) time.Duration {
	if w.rand.IntN(2) == 0 {
		return -d
	}
	return d
}

// set sets the clock of a machine, which is right when it is off by nothing.
func (m *machine) setClockError(off time.Duration) {
	m.clockError = off
	m.world.trace("the clock of machine %d is %v off", m.number, off)
}

// leap has the clock of a machine leap, and be right a moment later, as that of one that was suspended.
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

// startOff has a process start with a wrong clock, which is set right when the machine has found the time.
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

// setBack has all clocks of a region be ahead for a while, as where a host of machines is wrong, and be set back.
func (w *world) setBack() { w.skewRegion("clocks set back", w.drawSkew(maxRegionSkew)) }

// longAgo has all clocks of a region be behind for a while, as those of machines that have not found the time yet.
func (w *world) longAgo() { w.skewRegion("clocks set ahead", -w.drawSkew(maxNodeSkew)) }

// allWrong has all clocks of a region be equally wrong for a while, and be set right one after the other.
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
	w.sleepBetween(500*time.Millisecond, 6*time.Second)
	pause := time.Duration(w.rand.Int64N(int64(300 * time.Millisecond)))
	for _, m := range r.machines {
		m.setClockError(0)
		w.sleep(pause, nil)
	}
}

// drift has the clocks of a region go wrong by and by, all alike. Where there are others, nobody sets them right.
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

// isLost reports whether the process has a wrong clock and nobody to tell it so. It is not ready then, and gets no requests.
func (n *node) hasUndetectedSkew() bool {
	return n.machine.clockError != 0 && n.core.Peers() == 0 && !n.witnessed
}

// purgeEvery is how often a process purges, first when it has run for as long.
const purgeEvery = time.Hour

// purges lets time go by until all processes have purged what they store, with a wrong clock on one machine: since before
// the process there started, or not. Until shortly before nobody reaches anybody, so that there is little to do.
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
	w.sleep(purgeEvery-4*time.Minute, nil)
	w.network.blocked = [maxMachines][maxMachines]bool{}
	m.setClockError(off)
	w.sleep(6*time.Minute, nil)
	m.setClockError(0)
	w.clocksWrong, w.quiet = false, false
	w.converge()
}

// pace returns how long to wait for what is done again and again, and need not be while nothing happens for long.
func (w *world) pace(d time.Duration) time.Duration {
	if w.quiet {
		return 20 * d
	}
	return d
}

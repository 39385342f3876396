package sim

import (
	"math"
	"time"
)

// What this file has goes wrong with the clocks of machines. Time passes alike for all of them; a clock is what a machine
// takes it to be.

// wall returns what the clock of the machine says.
func (m *machine) wall() time.Time { return epoch.Add(m.world.now + m.skew + m.off) }

var epoch = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

const (
	weeks     = 60 * 24 * time.Hour // a clock is off by at most, where the others of the region are right
	hours     = 2 * time.Hour       // and where all of the region are wrong
	startsOff = "start off"         // what FAULT names to have processes start with a wrong clock
	fromLong  = "long ago"          // and to have a region of them where no database knows better
)

// faultsOfClocks are drawn as well in some of the runs.
var faultsOfClocks = []fault{
	{"leap", 30, (*world).leap},
	{"set back", 20, (*world).setBack},
	{fromLong, 10, (*world).longAgo},
	{"drift", 20, (*world).drift},
}

// isClockFault reports whether FAULT names something that goes wrong with clocks.
func isClockFault(name string) bool {
	switch name {
	case "leap", "set back", "drift", fromLong, startsOff, "purge":
		return true
	}
	return false
}

// misset returns how far a clock is off: often by much, else by seconds as often as by days.
func (w *world) misset(most time.Duration) time.Duration {
	if w.rand.IntN(2) == 0 {
		return most/2 + time.Duration(w.rand.Int64N(int64(most/2))).Truncate(time.Second)
	}
	return time.Duration(math.Pow(float64(most/time.Second), w.rand.Float64()) * float64(time.Second))
}

// either returns d ahead or behind.
func (w *world) either(d time.Duration) time.Duration {
	if w.rand.IntN(2) == 0 {
		return -d
	}
	return d
}

// set sets the clock of a machine, which is right when it is off by nothing.
func (m *machine) set(off time.Duration) {
	m.off = off
	m.world.trace("the clock of machine %d is %v off", m.number, off)
}

// leap has the clock of a machine leap, and be right a moment later, as that of one that was suspended.
func (w *world) leap() {
	n := w.anyNode()
	if n == nil || w.misled {
		return
	}
	w.misled = true
	defer func() { w.misled = false }()
	w.count["leaps"]++
	n.machine.set(w.either(w.misset(weeks)))
	w.last(50*time.Millisecond, 6*time.Second)
	n.machine.set(0)
}

// startOff has a process start with a wrong clock, which is set right when the machine has found the time.
func (w *world) startOff(m *machine) {
	w.misled = true
	w.count["wrong starts"]++
	m.set(w.either(w.misset(weeks)))
	w.fault(func(w *world) {
		w.last(100*time.Millisecond, 15*time.Second)
		m.set(0)
		w.misled = false
	})
}

// setBack has all clocks of a region be ahead for a while, as where a host of machines is wrong, and be set back.
func (w *world) setBack() { w.allWrong("clocks set back", w.misset(hours)) }

// longAgo has all clocks of a region be behind for a while, as those of machines that have not found the time yet.
func (w *world) longAgo() { w.allWrong("clocks set ahead", -w.misset(weeks)) }

// allWrong has all clocks of a region be equally wrong for a while, and be set right one after the other.
func (w *world) allWrong(kind string, off time.Duration) {
	if w.misled {
		return
	}
	w.misled = true
	defer func() { w.misled = false }()
	w.count[kind]++
	r := w.anyRegion()
	for _, m := range r.machines {
		m.set(off)
	}
	w.last(500*time.Millisecond, 6*time.Second)
	pause := time.Duration(w.rand.Int64N(int64(300 * time.Millisecond)))
	for _, m := range r.machines {
		m.set(0)
		w.sleep(pause, nil)
	}
}

// drift has the clocks of a region go wrong by and by, all alike. Where there are others, nobody sets them right.
func (w *world) drift() {
	if w.misled {
		return
	}
	w.misled = true
	w.count["drifts"]++
	r, off := w.anyRegion(), w.either(w.misset(hours))
	const steps = 20
	for i := range time.Duration(steps) {
		for _, m := range r.machines {
			m.off = off * (i + 1) / steps
		}
		w.last(0, 200*time.Millisecond)
	}
	w.trace("the clocks of %s are %v off", r.name, off)
	if len(w.regions) > 1 {
		return
	}
	for _, m := range r.machines {
		m.set(0)
	}
	w.misled = false
}

// isLost reports whether the process has a wrong clock and nobody to tell it so. It is not ready then, and gets no requests.
func (n *node) isLost() bool { return n.machine.off != 0 && n.core.Peers() == 0 && !n.witnessed }

// purgeEvery is how often a process purges, first when it has run for as long.
const purgeEvery = time.Hour

// purges lets time go by until all processes have purged what they store, with a wrong clock on one machine: since before
// the process there started, or not. Until shortly before nobody reaches anybody, so that there is little to do.
func (w *world) purges() {
	n := w.anyNode()
	if n == nil || w.misled || w.failed() {
		return
	}
	m, off := n.machine, w.either(w.misset(weeks))
	if w.plan.shared && w.rand.IntN(2) == 0 {
		w.stop(n)
		m.set(off)
		w.boot(m)
		w.sleep(joinTimeout, nil)
	}
	w.misled, w.quiet = true, true
	for i := range w.network.blocked {
		for j := range w.network.blocked {
			w.network.blocked[i][j] = i != j
		}
	}
	w.sleep(purgeEvery-4*time.Minute, nil)
	w.network.blocked = [maxMachines][maxMachines]bool{}
	m.set(off)
	w.sleep(6*time.Minute, nil)
	m.set(0)
	w.misled, w.quiet = false, false
	w.converge()
}

// pace returns how long to wait for what is done again and again, and need not be while nothing happens for long.
func (w *world) pace(d time.Duration) time.Duration {
	if w.quiet {
		return 20 * d
	}
	return d
}

//go:build release && linux

package bench

import (
	"slices"
	"sync"
	"testing"
	"time"

	"cartd/internal/cartload/driver"
	"cartd/test/internal/harness"
)

var (
	shedding    = []string{"--max-queue-delay", "50ms"}
	unprotected = []string{"--max-queue-delay", "0"}
)

// The phases of an overload, in seconds. The first seconds, in which a node treats it as a burst, count only for payments.
const onsetSeconds, overloadSeconds, recoverySeconds = 2, 12, 6

func startOnSQLite(tb testing.TB, args ...string) system {
	return serving(harness.Start(tb, tb.TempDir(), args...))
}

// measureRegionOverload overloads three nodes, beside buyers and cartload verify.
func (res *results) measureRegionOverload(b *testing.B) {
	const setup = "open loop, three nodes"
	capacity := startCrowded(b, startThreeNodesWith, unprotected...).capacity()
	r := startCrowded(b, startThreeNodesWith, shedding...).overload(capacity)
	add := func(m measurement, value float64) {
		m.name = setup + ": " + m.name
		res.record(m, value)
	}
	t := r.steady()
	add(measurement{name: "capacity", unit: "/s"}, r.capacity)
	add(measurement{name: "p90 of served requests", unit: " ms", limit: 250}, r.p90())
	add(measurement{name: "served, against the capacity", unit: "%", floor: 65}, r.servedPercent())
	for kind, name := range []string{readKind: "reads", addKind: "adds"} {
		add(measurement{name: name + " refused", unit: "%"}, 100*float64(t.FailedByKind[kind])/float64(t.Kinds[kind].TotalCount()))
	}
	add(measurement{name: "openings refused", unit: "%"}, 100*float64(r.buyers.refusedOpenings)/float64(r.buyers.openings))
	add(measurement{name: "payments finished", unit: "%", floor: 100}, 100*float64(r.buyers.finished)/float64(r.buyers.began))
	add(measurement{name: "p99 of a payment's slowest step", unit: " ms", limit: 1000}, r.buyers.worstP99())
	add(measurement{name: "until refusals stop", unit: " s", limit: 3}, r.refusedAfter.Seconds())
	add(measurement{name: "lines logged"}, float64(r.logLines))

	if r.verifyErr != nil {
		b.Errorf("%s: cartload verify: %v", setup, r.verifyErr)
	}
	if len(r.findings) > 0 {
		b.Errorf("%s: status was not ok: %q", setup, slices.Compact(r.findings))
	}
	if !r.reported {
		b.Errorf("%s: status never said that a node was overloaded", setup)
	}
	delete(t.Problems, refusal)
	if len(t.Problems) > 0 {
		b.Errorf("%s: requests failed for other reasons than overload: %v", setup, t.Problems)
	}
}

// measureFalseAlarms counts the refusals under loads that are not overload.
func (res *results) measureFalseAlarms(b *testing.B) {
	c := startCrowded(b, startOnSQLite, shedding...)
	defer c.stop()
	count := func(name string) (served int64) {
		t := c.recorder.Take()
		failed := t.Failed()
		res.record(measurement{name: "refusals of " + name}, float64(failed))
		if failed > 0 {
			b.Errorf("%d requests of %s failed", failed, name)
		}
		awaitSaved(c.nodes)
		return t.Answered
	}
	c.closed(steadyPeriod)
	capacity := float64(count("a batch job with 64 connections")) / steadyPeriod.Seconds()

	c.connect()
	c.open(driver.Stage{From: 2 * capacity, To: 2 * capacity, For: time.Second / 2})
	count("half a second at twice the capacity")

	var pausing sync.WaitGroup
	pausing.Go(func() { pause(b, c.nodes[0], time.Second, 2*time.Second) })
	c.open(driver.Stage{From: capacity / 2, To: capacity / 2, For: 8 * time.Second})
	pausing.Wait()
	count("a pause of 2 s at half the capacity")
}

// measureSheddingCost compares the CPU time of the mix with and without protection. Both nodes run at once, so that the machine's
// varying speed cancels out.
func (res *results) measureSheddingCost(b *testing.B) {
	var systems [2]system
	var loads [2]*load
	for i, args := range [][]string{unprotected, shedding} {
		systems[i] = startOnSQLite(b, args...)
		defer systems[i].kill(b)
		loads[i] = &load{tb: b, targets: targetsOf(systems[i].nodes...)}
		loads[i].prepare(benchCarts)
	}
	// A node's capacity is that of one core, because the other node and the generator need the rest.
	var perRequest [2]float64
	for i, l := range loads {
		before, _ := systems[i].cpu(b)
		completed := l.closedLoop(keyedMix, warmUp).completed
		after, _ := systems[i].cpu(b)
		perRequest[i] = (after - before) / float64(completed)
	}
	var used [2]float64
	var running sync.WaitGroup
	for i, l := range loads {
		running.Go(func() {
			before, _ := systems[i].cpu(b)
			l.openLoop(keyedMix, 0.5/perRequest[0], 2*steadyPeriod)
			after, _ := systems[i].cpu(b)
			used[i] = after - before
		})
	}
	running.Wait()
	res.record(measurement{name: "CPU time of the mix at half the capacity, against no protection", unit: "×", limit: 1.03}, used[1]/used[0])
}

//go:build release && linux

package bench

import (
	"fmt"
	"testing"
	"time"

	"cartd/test/internal/harness"
)

// contender is a running setup in a comparison, with its carts and one sample per round.
type contender struct {
	setup
	system
	load        *load
	reads, adds []sample
}

// settle waits for deferred saves at the end of a measurement, so that they count against cartd and do not disturb the
// next contender.
func (c *contender) settle() { awaitSaved(c.nodes) }

func startContenders(b *testing.B, all ...setup) (contenders []*contender) {
	for _, s := range all {
		c := &contender{setup: s, system: s.start(b)}
		c.load = &load{tb: b, targets: targetsOf(c.nodes...)}
		c.load.prepare(benchCarts)
		c.load.closedLoop(addToCart, time.Second) // let its heap grow
		contenders = append(contenders, c)
	}
	for _, c := range contenders {
		c.settle()
	}
	return contenders
}

// BenchmarkPeers compares cartd with the alternatives that a shop would use: cart services on Redis and on PostgreSQL.
// Here "peers" means these baselines, not cartd nodes. Run it with make bench-peers.
func BenchmarkPeers(b *testing.B) {
	if *benchRounds == 0 {
		b.Skip("takes minutes; use make bench-peers")
	}
	reduceGC()
	baseline := startHandler(b)
	all := startContenders(b, bareHandler, onRedis, onRedisReplica, onPostgres, cartdAlone, cartdRegion)
	for range *benchRounds {
		for _, c := range all {
			measure := func(do call, d time.Duration) (t sample) {
				t.at[fixedRate] = c.load.openLoop(do, benchRate, *benchDuration/2)
				t.cost = c.measureCost(c.load, baseline, do, d, c.settle)
				return t
			}
			c.load.wakeCarts()
			c.reads = append(c.reads, measure(readCart, *benchDuration/3))
			c.adds = append(c.adds, measure(addToCart, *benchDuration))
		}
	}
	heading := []string{"CPU time of all processes, µs", "relative to the handler", "p50 at 1,000/s, ms", "p99, ms"}
	reads, adds := harness.Grid{append([]string{"read"}, heading...)}, harness.Grid{append(append([]string{"add"}, heading...), "an acknowledged add survives")}
	for _, c := range all {
		reads = append(reads, contenderCells(c.name, c.reads))
		adds = append(adds, append(contenderCells(c.name, c.adds), c.survives))
	}
	(&results{details: []harness.Grid{adds, reads}}).print()
}

func contenderCells(name string, rounds []sample) []string {
	over := func(of func(sample) float64) harness.Spread { return harness.SpreadOf(each(rounds, of)) }
	return []string{
		name,
		fmt.Sprintf("%.0f", over(func(t sample) float64 { return t.nodes + t.stores }).Middle),
		over(func(t sample) float64 { return (t.nodes + t.stores) / t.baseline }).Text("×"),
		fmt.Sprintf("%.2f", over(func(t sample) float64 { return msAt(t.at[fixedRate].latencies, 50) }).Middle),
		over(func(t sample) float64 { return msAt(t.at[fixedRate].latencies, 99) }).Text(""),
	}
}

// measureLimits records the costs that cartd cannot avoid: sending its responses, running as three processes, and
// exchanging frames.
func measureLimits(b *testing.B, res *results) {
	baseline := startHandler(b)
	all := startContenders(b, handlerWithHeaders, threeHandlers, linkedHandlers)
	dressed := all[0]
	for range *benchRounds {
		dressed.reads = append(dressed.reads, sample{cost: dressed.measureCost(dressed.load, baseline, readCart, *benchDuration, dressed.settle)})
		for _, c := range all {
			c.adds = append(c.adds, sample{cost: c.measureCost(c.load, baseline, addToCart, *benchDuration, c.settle)})
		}
	}
	res.measurements = append(res.measurements, cpuMeasurement("read, "+dressed.name, dressed.reads, 0))
	for _, c := range all {
		res.measurements = append(res.measurements, cpuMeasurement("add, "+c.name, c.adds, 0))
	}
}

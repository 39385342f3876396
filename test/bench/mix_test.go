//go:build release && linux

package bench

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"cartd/internal/cartload/driver"
	"cartd/test/internal/harness"
)

// keyedMix is a shop's mix of requests: 70% reads and 30% adds.
func keyedMix(c *driver.Client, cart string, line int) (driver.Response, error) {
	if rand.IntN(10) < 7 {
		return readCart(c, cart, line)
	}
	return addToCart(c, cart, line)
}

// mixSetups are the systems that are compared under keyedMix.
var mixSetups = []setup{onRedis, cartdAlone, onPostgres, cartdOnPostgres, cartdRegion}

// busyRate is the rate in requests per second for which docs/performance.md sizes a deployment.
const busyRate = 5000

// mixSample holds the measurements of one setup under keyedMix.
type mixSample struct {
	cost
	busy                  *loadResult // at busyRate
	usual                 usualLoad
	nodeCores, storeCores float64 // in use at busyRate
	memory                float64 // peak of the largest node, in MiB
}

// total returns the CPU time of all processes for a request at the maximum rate, in µs.
func (t mixSample) total() float64 { return t.nodes + t.stores }

// usualTotal is like total, at benchRate.
func (t mixSample) usualTotal() float64 { return t.usual.total() }

// usualRatios compares the CPU times of two setups at benchRate in each round.
func usualRatios(ours, other []mixSample) []float64 {
	var ratios []float64
	for round, t := range ours {
		ratios = append(ratios, t.usualTotal()/other[round].usualTotal())
	}
	return ratios
}

// cpuRatios compares the CPU times of two setups in each round. Dividing each by the handler's time in the same period
// cancels out the machine's varying speed.
func cpuRatios(ours, other []mixSample) []float64 {
	var ratios []float64
	for round, t := range ours {
		o := other[round]
		ratios = append(ratios, (t.total()/t.baseline)/(o.total()/o.baseline))
	}
	return ratios
}

// measureMix compares cartd under keyedMix with the services on Redis and PostgreSQL.
func measureMix(b *testing.B, res *results) {
	baseline := startHandler(b)
	defer baseline.Kill()
	all := make(map[string][]mixSample)
	for range *benchRounds {
		for _, s := range mixSetups {
			all[s.name] = append(all[s.name], measureMixSample(b, s.start(b), baseline))
		}
	}
	compare := func(ours, other setup, limit float64) {
		a := measurement{name: fmt.Sprintf("keyed mix, %s vs. %s: CPU time", ours.name, other.name), unit: "×", limit: limit}
		a.values = cpuRatios(all[ours.name], all[other.name])
		a.baseline = fmt.Sprintf("%.0f µs", harness.SpreadOf(each(all[other.name], mixSample.total)).Middle)

		usual := measurement{name: "the same at 1,000/s", unit: "×", values: usualRatios(all[ours.name], all[other.name])}
		usual.baseline = fmt.Sprintf("%.0f µs", harness.SpreadOf(each(all[other.name], mixSample.usualTotal)).Middle)
		res.measurements = append(res.measurements, a, usual)
	}
	compare(cartdAlone, onRedis, 0.9)
	compare(cartdOnPostgres, onPostgres, 0.45)
	compare(cartdRegion, onPostgres, 0.5)

	details := harness.Grid{{"keyed mix"}, {"CPU time against Redis"}, {"the same at 1,000/s"}}
	for _, s := range mixSetups {
		againstRedis := harness.SpreadOf(cpuRatios(all[s.name], all[onRedis.name]))
		details[0] = append(details[0], s.name)
		details[1] = append(details[1], againstRedis.Text("×"))
		details[2] = append(details[2], harness.SpreadOf(usualRatios(all[s.name], all[onRedis.name])).Text("×"))
	}
	for _, line := range []struct {
		name string
		of   func(mixSample) float64
	}{
		{"requests/s, maximum", func(t mixSample) float64 { return t.rate }},
		{"CPU time of all processes, µs", mixSample.total},
		{"of which the database, µs", func(t mixSample) float64 { return t.stores }},
		{"of the handler in the same period, µs", func(t mixSample) float64 { return t.baseline }},
		{"of the load generator, µs", func(t mixSample) float64 { return t.client }},
		{"at 1,000/s: CPU time of all processes, µs", mixSample.usualTotal},
		{"of which the database, µs", func(t mixSample) float64 { return t.usual.stores }},
		{"p50, ms", func(t mixSample) float64 { return msAt(t.usual.latencies, 50) }},
		{"p99, ms", func(t mixSample) float64 { return msAt(t.usual.latencies, 99) }},
		{"at 5,000/s: p50, ms", func(t mixSample) float64 { return msAt(t.busy.latencies, 50) }},
		{"p99, ms", func(t mixSample) float64 { return msAt(t.busy.latencies, 99) }},
		{"cores that the nodes use", func(t mixSample) float64 { return t.nodeCores }},
		{"cores that the database uses", func(t mixSample) float64 { return t.storeCores }},
		{"peak memory of a node, MiB", func(t mixSample) float64 { return t.memory }},
	} {
		cells := []string{line.name}
		for _, s := range mixSetups {
			cells = append(cells, harness.SpreadOf(each(all[s.name], line.of)).Text(""))
		}
		details = append(details, cells)
	}
	res.details = append(res.details, details)
}

// measureMixSample measures a system in its steady state, and then kills it.
func measureMixSample(b *testing.B, s system, baseline *harness.Process) (t mixSample) {
	b.Helper()
	defer s.kill(b)
	d := max(*benchDuration, steadyPeriod)
	l := &load{tb: b, targets: targetsOf(s.nodes...)}
	l.prepare(benchCarts)
	l.closedLoop(keyedMix, warmUp)
	t.cost = s.measureCost(l, baseline, keyedMix, d)

	nodesBefore, storesBefore := s.cpu(b)
	t.busy = l.openLoop(keyedMix, busyRate, d)
	nodes, stores := s.cpu(b)
	t.nodeCores, t.storeCores = (nodes-nodesBefore)/t.busy.took.Seconds(), (stores-storesBefore)/t.busy.took.Seconds()

	t.usual = s.measureUsualLoad(l, keyedMix)
	for _, n := range s.nodes {
		t.memory = max(t.memory, float64(n.Memory("VmHWM")>>20))
	}
	return t
}

// At a shopper's pace, a cart gets an add every 5 s on average, so few adds share a row write.
const (
	pacedCarts    = 1000
	pacedRate     = 200
	pacedDuration = 25 * time.Second
)

// measureWAL compares the WAL that three nodes write for an add at a shopper's pace with that of the plain PostgreSQL
// service. Each round has new databases, and ends before their first checkpoint would cause full-page images.
func measureWAL(b *testing.B, res *results) {
	perAdd := func(setup setup) float64 {
		s := setup.start(b)
		defer s.kill(b)
		l := &load{tb: b, targets: targetsOf(s.nodes...)}
		l.prepare(pacedCarts)
		before := s.savedWAL(b)
		adds := l.openLoop(addToCart, pacedRate, pacedDuration).completed
		return (s.savedWAL(b) - before) / float64(adds)
	}
	a := measurement{name: "WAL per add at a shopper's pace, three nodes vs. plain PostgreSQL", unit: "×", limit: 3.8}
	ofLog := measurement{name: "the same vs. three nodes without a change log", unit: "×"}
	withoutLog := setup{start: func(tb testing.TB) system { return startThreeNodesWith(tb, "--full-index") }}
	var plain []float64
	for round := range *benchRounds {
		plain = append(plain, perAdd(onPostgres))
		ours := perAdd(cartdRegion)
		a.values, ofLog.values = append(a.values, ours/plain[round]), append(ofLog.values, ours/perAdd(withoutLog))
	}
	a.baseline = harness.SpreadOf(plain).Text(" B")
	res.measurements = append(res.measurements, a, ofLog)
}

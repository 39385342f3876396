//go:build release && linux

package bench

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"cartd/internal/cartload/driver"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// keyedMix is a shop's mix of requests: 70% reads and 30% adds.
func keyedMix(c *driver.Client, cart string, line int) (driver.Response, error) {
	if rand.IntN(10) < 7 {
		return readCart(c, cart, line)
	}
	return addToCart(c, cart, line)
}

// measureMix compares the CPU time of all processes under keyedMix with that of the services on Redis and PostgreSQL.
func measureMix(b *testing.B, res *results) {
	baseline := startHandler(b)
	all := startContenders(b, onRedis, cartdAlone, onPostgres, cartdOnPostgres, cartdRegion)
	costs := make(map[string][]cost)
	for range *benchRounds {
		for _, c := range all {
			c.load.wakeCarts()
			costs[c.name] = append(costs[c.name], c.measureCost(c.load, baseline, keyedMix, *benchDuration, c.settle))
		}
	}
	total := func(c cost) float64 { return c.nodes + c.stores }
	compare := func(ours, other setup, limit float64) {
		a := measurement{name: fmt.Sprintf("keyed mix, %s vs. %s: CPU time", ours.name, other.name), unit: "×", limit: limit}
		for round, c := range costs[ours.name] {
			o := costs[other.name][round]
			a.values = append(a.values, total(c)/c.baseline/(total(o)/o.baseline)) // the handler cancels out the machine's speed
		}
		a.baseline = fmt.Sprintf("%.0f µs", harness.SpreadOf(each(costs[other.name], total)).Middle)
		res.measurements = append(res.measurements, a)
	}
	compare(cartdAlone, onRedis, 0.5)
	compare(cartdOnPostgres, onPostgres, 0.45)
	compare(cartdRegion, onPostgres, 0.7)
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
		written := func() float64 {
			awaitSaved(s.nodes)
			return queryNumber(b, s.stores[0].(*pgtest.Server), "SELECT pg_current_wal_insert_lsn() - '0/0'")
		}
		l.prepare(pacedCarts)
		before := written()
		adds := l.openLoop(addToCart, pacedRate, pacedDuration).completed
		return (written() - before) / float64(adds)
	}
	a := measurement{name: "WAL per add at a shopper's pace, three nodes vs. plain PostgreSQL", unit: "×", limit: 3.8}
	var plain []float64
	for round := range *benchRounds {
		plain = append(plain, perAdd(onPostgres))
		a.values = append(a.values, perAdd(cartdRegion)/plain[round])
	}
	a.baseline = harness.SpreadOf(plain).Text(" B")
	res.measurements = append(res.measurements, a)
}

//go:build release && linux

package bench

import (
	"fmt"
	"net/url"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"cartd/internal/cartload/driver"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// BenchmarkTwoRegions measures the latency of adds with Cart-Durability: regions=2, counted from their scheduled send
// time. It sends 200 adds per second to 100 carts, through all three nodes of a region. The one-way delay to the remote
// region is 40 ms.
func BenchmarkTwoRegions(b *testing.B) {
	if *benchRounds == 0 {
		b.Skip("takes a minute; use make bench-regions")
	}
	reduceGC() // this process also runs the delay proxies

	const far = "127.0.0.2" // the address at which nodes reach the remote region
	var overshoot delayErrors
	regions := harness.StartRegions(b, 3, []harness.RegionOn{{Name: "eu", Database: pgtest.New(b)}, {Name: "us", Database: pgtest.New(b)}}, "--wan-listen", far+":0", "--advertise-wan-host", far)
	eu := regions[0].Nodes
	for _, n := range slices.Concat(eu, regions[1].Nodes) {
		(&delayProxy{b, far, oneWay, &overshoot}).open(portOf(b, n.Status().Node.LinkAddress))
	}
	harness.AwaitRegions(b, regions)
	carts := make([]string, 100)
	for i := range carts {
		carts[i] = eu[i%len(eu)].Create(1)
	}
	workers := make([]driver.Worker, 60)
	for i := range workers {
		client := driver.NewClient(&url.URL{Scheme: "http", Host: strings.TrimPrefix(eu[i%len(eu)].API, "http://")}, 5*time.Second)
		b.Cleanup(client.Close)
		workers[i] = func(n uint64) driver.Outcome { return addInTwoRegions(client, carts[n%uint64(len(carts))], n) }
	}
	schedule := driver.Schedule{Stages: []driver.Stage{{From: 200, To: 200, For: *benchDuration}}, Poisson: true}
	median := measurement{name: "add with regions=2: median", unit: " ms"}
	p99 := measurement{name: "p99", unit: " ms", limit: 90}
	late := measurement{name: "extra delay of the proxy, p99", unit: " ms"}
	harness.NoError(b, driver.Open(b.Context(), workers, schedule.Arrivals(), 5*time.Second, driver.NewRecorder(1))) // warm up
	for range *benchRounds {
		recorder := driver.NewRecorder(1)
		runtime.GC()     // collect now, not during the measurement
		overshoot.take() // discard earlier samples
		err := driver.Open(b.Context(), workers, schedule.Arrivals(), 5*time.Second, recorder)
		tally := recorder.Take()
		if err != nil || tally.Failed() > 0 {
			b.Fatalf("%d of %d adds failed: %v, %v", tally.Failed(), tally.Requests(), tally.Problems, err)
		}
		median.values = append(median.values, msAt(tally.All(), 50))
		p99.values = append(p99.values, msAt(tally.All(), 99))
		late.values = append(late.values, harness.Milliseconds(slices.Sorted(slices.Values(overshoot.take())), 99))
	}
	(&results{measurements: []measurement{median, p99, late}}).print()
}

func addInTwoRegions(client *driver.Client, cart string, n uint64) driver.Outcome {
	a, err := asShopper(client, driver.Request{
		Method: "POST", Path: cart + "/line-items", Body: fmt.Sprintf(`{"sku":"SKU-%d","quantity":1}`, n%7),
		Header: []driver.Field{
			{Name: "Content-Type", Value: "application/json"},
			{Name: "Cart-Durability", Value: "regions=2"},
		},
	})
	if err != nil {
		return driver.Outcome{Problem: err.Error()}
	}
	if reached := a.Header.Get("Cart-Durability"); !strings.HasSuffix(reached, "; regions=2") {
		return driver.Outcome{Problem: fmt.Sprintf("%d, %q", a.Status, reached)}
	}
	return driver.Outcome{}
}

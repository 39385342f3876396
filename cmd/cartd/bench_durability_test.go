package main

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"cartd/internal/loadgen"
	"cartd/internal/pgtest"
)

// BenchmarkTwoRegions measures adds with Cart-Durability: regions=2, from when they are due: 200 a second to 100 carts, at all
// three nodes of a region that is 40 ms from the other.
func BenchmarkTwoRegions(b *testing.B) {
	if *benchRounds == 0 {
		b.Skip("takes half a minute: make bench-regions")
	}
	const far = "127.0.0.2" // where the nodes of one region find those of the other
	var way lateness
	regions := startRegions(b, 3, []regionOn{{"eu", pgtest.New(b)}, {"us", pgtest.New(b)}}, "--wan-listen", far+":0", "--advertise-wan-host", far)
	eu := regions[0].nodes
	for _, n := range slices.Concat(eu, regions[1].nodes) {
		(&delayed{b, far, oneWay, &way}).open(portOf(b, n.status().Node.LinkAddress))
	}
	awaitRegions(b, regions)
	carts := make([]string, 100)
	for i := range carts {
		carts[i] = eu[i%len(eu)].create(1)
	}
	workers := make([]loadgen.Worker, 60)
	for i := range workers {
		client := loadgen.NewClient(&url.URL{Scheme: "http", Host: strings.TrimPrefix(eu[i%len(eu)].api, "http://")}, 5*time.Second)
		b.Cleanup(client.Close)
		workers[i] = func(n uint64) loadgen.Outcome { return addInTwoRegions(client, carts[n%uint64(len(carts))], n) }
	}
	schedule := loadgen.Schedule{Stages: []loadgen.Stage{{From: 200, To: 200, For: 15 * time.Second}}, Poisson: true}
	recorder := loadgen.NewRecorder(1)
	way.take() // what came before
	err := loadgen.Open(b.Context(), workers, schedule.Arrivals(), 5*time.Second, recorder)
	tally := recorder.Take()
	if err != nil || tally.Failed() > 0 {
		b.Fatalf("%d of %d adds failed: %v, %v", tally.Failed(), tally.Requests(), tally.Problems, err)
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(float64(tally.All().ValueAtQuantile(50))/1000, "ms-median")
	b.ReportMetric(float64(tally.All().ValueAtQuantile(99))/1000, "ms-p99")
	b.ReportMetric(ms(slices.Sorted(slices.Values(way.take())), 99), "ms-p99-way-late-itself")
}

func addInTwoRegions(client *loadgen.Client, cart string, n uint64) loadgen.Outcome {
	a, err := client.Do(loadgen.Request{
		Method: "POST", Path: cart + "/line-items", Body: fmt.Sprintf(`{"sku":"SKU-%d","quantity":1}`, n%7),
		Header: []loadgen.Field{
			{Name: "Content-Type", Value: "application/json"},
			{Name: "Idempotency-Key", Value: fmt.Sprint("add-", n)},
			{Name: "Cart-Durability", Value: "regions=2"},
		},
	})
	if err != nil {
		return loadgen.Outcome{Problem: err.Error()}
	}
	if reached := a.Header.Get("Cart-Durability"); !strings.HasSuffix(reached, "; regions=2") {
		return loadgen.Outcome{Problem: fmt.Sprintf("%d, %q", a.Status, reached)}
	}
	return loadgen.Outcome{}
}

//go:build release && linux

package bench

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"cartd/internal/cartload/display"
	"cartd/internal/cartload/driver"
	"cartd/internal/cartload/endpoint"
	"cartd/internal/cartload/launch"
	"cartd/internal/cartload/result"
	"cartd/test/internal/harness"
)

const (
	sizesScenario    = "crowds"
	receiverScenario = "receiver"
	nodesScenario    = "nodes"
	usualRate        = 8 // new shoppers per second; they want about twice the calls that smallPool serves
	buyerShare       = 0.25
	sitesAtOnce      = 4 // one for each crowd and build; more would compete for two cores
)

// shopCrowd is a crowd, and the shop that it visits.
type shopCrowd struct {
	scenario, shop string
	rate           int // new shoppers per second
	pool           workerPool
	prepare        func(*shopSite) (due time.Time) // creates a backlog; may be nil
	start          func(*shopSite)
	goals          crowdGoals
}

// crowdGoals are targets. 0 means none.
type crowdGoals struct{ orderPercent, pageSeconds, totalPercent, webhookSeconds float64 }

var (
	keepsSelling  = crowdGoals{orderPercent: 95, pageSeconds: 1.5}
	losesNoQuotes = crowdGoals{orderPercent: 95, pageSeconds: 1.5, totalPercent: 100}
)

// The same crowd meets fewer and more nodes than the back end has workers.
var (
	fewNodes  = shopCrowd{nodesScenario, "slow quotes, three nodes", 7, slowQuotesPool, nil, (*shopSite).startThreeNodes, crowdGoals{}}
	manyNodes = shopCrowd{nodesScenario, "slow quotes, eleven nodes", 7, slowQuotesPool, nil, (*shopSite).startElevenNodes, crowdGoals{}}
)

var shopCrowds = []shopCrowd{
	crowdOnOneNode(3, losesNoQuotes),
	crowdOnOneNode(6, keepsSelling),
	crowdOnOneNode(2*usualRate, crowdGoals{}), // beside the smallest crowds, to spread the CPU time
	crowdOnOneNode(usualRate, keepsSelling),
	{"three", "three nodes", usualRate, smallPool, nil, (*shopSite).startThreeNodes, keepsSelling},
	{"slow", "slow back end with room", usualRate, slowPool, nil, (*shopSite).startNode, losesNoQuotes},
	{"catalog", "catalog endpoint", usualRate, smallPool, nil, (*shopSite).startNodeWithCatalog, keepsSelling},
	{"checks", "backlog of payment checks", usualRate, smallPool, (*shopSite).preparePaymentChecks, (*shopSite).startNode, keepsSelling},
	{"webhooks", "backlog of webhooks", usualRate, smallPool, (*shopSite).prepareWebhooks, (*shopSite).startNode, keepsSelling},
	{"slowing", "back end with room slows down", 3, slowingPool, nil, (*shopSite).startNode, crowdGoals{orderPercent: 95, totalPercent: 95}},
	fewNodes,
	manyNodes,
	{receiverScenario, "slow receiver with room", 2, slowOrdersPool, nil, (*shopSite).startNode, crowdGoals{orderPercent: 95, webhookSeconds: 5}},
}

// orderRatios compare the orders of two crowds.
var orderRatios = []struct {
	measurement
	of, base shopCrowd
}{
	{
		measurement{name: fmt.Sprintf("orders at %d/s, against %d/s", 2*usualRate, usualRate), unit: "×", floor: 1},
		crowdOnOneNode(2*usualRate, crowdGoals{}), crowdOnOneNode(usualRate, crowdGoals{}),
	},
	{measurement{name: "orders on eleven nodes, against three", unit: "×", floor: 0.9}, manyNodes, fewNodes},
}

func crowdOnOneNode(rate int, goals crowdGoals) shopCrowd {
	return shopCrowd{sizesScenario, "one node", rate, smallPool, nil, (*shopSite).startNode, goals}
}

func (c shopCrowd) name() string { return fmt.Sprintf("%d/s, %s", c.rate, c.shop) }

// buyers returns the share of the shoppers who buy.
func (c shopCrowd) buyers() float64 {
	if c.scenario == receiverScenario { // only orders matter there, and the other shoppers would cost CPU time
		return 1
	}
	return buyerShare
}

func (c shopCrowd) ordersRow() measurement { return measurement{name: c.name() + ": orders"} }

// crowdRun is one crowd on one build.
type crowdRun struct {
	shopCrowd
	site      *shopSite
	result    *result.Launch
	pageWaits []time.Duration // sorted
}

// measureCrowds runs one round of the selected crowds.
func (res *results) measureCrowds(b *testing.B, builds []build, selected []string) {
	crowds := slices.DeleteFunc(slices.Clone(shopCrowds), func(c shopCrowd) bool { return !slices.Contains(selected, c.scenario) })
	type visit struct {
		build build
		crowd string
	}
	orders := make(map[visit]float64)
	details := harness.Grid{{"crowd", "build", "quotes", "catalog calls", "payment calls", "webhooks", "failed streams", "shoppers who gave up"}}
	for group := range slices.Chunk(crowds, sitesAtOnce/len(builds)) {
		b.Run("crowds", func(b *testing.B) {
			for _, r := range runCrowds(b, builds, group) {
				res.recordCrowd(r)
				details = append(details, r.details())
				orders[visit{r.site.build, r.name()}] = float64(len(r.result.Sales))
			}
		})
	}
	res.details = append(res.details, details)

	for _, ratio := range orderRatios {
		for _, of := range builds {
			if base := orders[visit{of, ratio.base.name()}]; base > 0 {
				res.recordFor(of, ratio.measurement, orders[visit{of, ratio.of.name()}]/base)
			}
		}
	}
}

// runCrowds sends all crowds to all builds at once.
func runCrowds(b *testing.B, builds []build, crowds []shopCrowd) (runs []*crowdRun) {
	var dueTimes []time.Time
	for _, c := range crowds {
		for _, of := range builds {
			site := newShopSite(b, of, c.pool)
			runs = append(runs, &crowdRun{shopCrowd: c, site: site})
			if c.prepare != nil {
				dueTimes = append(dueTimes, c.prepare(site))
			}
		}
	}
	for _, due := range dueTimes {
		time.Sleep(time.Until(due))
	}
	var running sync.WaitGroup
	defer running.Wait()
	for _, r := range runs {
		// Each crowd follows its own node's start, so that a backlog does not drain while other sites start.
		r.start(r.site)
		r.site.startCaddy()
		servers := r.site.forBrowsers()
		running.Go(func() { r.sendGuests(b.Context(), servers) })
		running.Go(r.viewPages)
	}
	return runs
}

// forBrowsers describes the proxy. Each connection has its own source address, and therefore its own rate limit.
func (s *shopSite) forBrowsers() endpoint.Servers {
	roots, err := endpoint.ReadRoots(s.certificate)
	harness.NoError(s.tb, err)
	var connections atomic.Int64
	return endpoint.Servers{
		Regions: []endpoint.Region{{Targets: []string{s.url}}}, Roots: roots, HTTP2: true,
		Fields: []driver.Field{{Name: "Origin", Value: shopOrigin}},
		Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
			n := connections.Add(1)
			dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 1, byte(n>>8), byte(n))}}
			return dialer.DialContext(ctx, network, address)
		},
	}
}

func (r *crowdRun) sendGuests(ctx context.Context, servers endpoint.Servers) {
	const patience = 30 * time.Second
	r.result = launch.RunGuests(ctx, servers, launch.Options{
		Currency: "EUR", Details: launch.DefaultDetails,
		Shoppers: int(float64(r.rate) * benchDuration.Seconds()), Duration: *benchDuration, Buyers: r.buyers(),
		ThinkTime: 1500 * time.Millisecond, PayTime: time.Second, Timeout: patience, RetryFor: patience,
	}, shopSKUs)
}

// viewPages samples the wait of the shop's own pages while shoppers arrive.
func (r *crowdRun) viewPages() {
	const interval = 230 * time.Millisecond // out of step with the arrivals
	r.pageWaits = make([]time.Duration, *benchDuration/interval+1)
	var views sync.WaitGroup
	for i := range r.pageWaits {
		views.Go(func() { r.pageWaits[i] = r.site.backEnd.pageWait() })
		time.Sleep(interval)
	}
	views.Wait()
	slices.Sort(r.pageWaits)
}

func (res *results) recordCrowd(r *crowdRun) {
	add := func(m measurement, value float64) {
		m.name = r.name() + ": " + m.name
		res.recordFor(r.site.build, m, value)
	}
	visits := r.result.Visits
	orders := float64(len(r.result.Sales))
	res.recordFor(r.site.build, r.ordersRow(), orders)
	add(measurement{name: "buyers with an order", unit: "%", floor: r.goals.orderPercent}, 100*orders/float64(visits.Buyers))
	add(measurement{name: "wait of the shop's pages, p90", unit: " s", limit: r.goals.pageSeconds}, harness.Milliseconds(r.pageWaits, 90)/1000)
	add(measurement{name: "adds with a total", unit: "%", floor: r.goals.totalPercent}, 100*float64(visits.AddsWithTotal)/float64(visits.Adds))
	if goal := r.goals.webhookSeconds; goal > 0 {
		waits := r.site.backEnd.awaitOrders(r.site.tb, len(r.result.Sales))
		add(measurement{name: "wait of a paid order in the node, p95", unit: " s", limit: goal}, harness.Milliseconds(waits, 95)/1000)
	}
}

func (r *crowdRun) details() []string {
	e := r.site.backEnd
	cells := []string{r.name(), r.site.build.name}
	for _, n := range []int64{e.quotes.Load(), e.lookups.Load(), e.payments.Load(), e.webhooks.Load(), r.result.Visits.FailedStreams} {
		cells = append(cells, display.Thousands(n))
	}
	gaveUp := make(map[string]int64)
	for _, step := range r.result.Steps {
		for code, n := range step.Refused {
			gaveUp[code+" at "+step.Name] = n
		}
	}
	return append(cells, display.Breakdown(gaveUp))
}

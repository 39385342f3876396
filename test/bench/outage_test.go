//go:build release && linux

package bench

import (
	"flag"
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"cartd/cart/rules"
	"cartd/internal/cartload/driver"
	"cartd/test/internal/harness"
)

var benchCartd = flag.String("bench.cartd", "", "cartd binary for BenchmarkOutage and BenchmarkRegions, for comparison (default: build this checkout)")

const (
	visitInterval = 500 * time.Millisecond // between two visits of one kind in a region; twelve processes share the machine
	visitTimeout  = 5 * time.Second
	outageGrace   = 3 * time.Second // at the start of an outage, adds may fail
	// nodeLossSettling lets the other nodes notice that a node is dead. Only then do other regions try to catch up with its
	// region, which they cannot while the database is down.
	nodeLossSettling = 12 * time.Second

	maxColdAdd  = 3*nearRoundTrip + 50*time.Millisecond
	maxSlowdown = 1.5 // of the healthy regions
	// maxLookups bounds the lookups per second that invented ids cause in a healthy region. Each of three nodes may make 250
	// that find nothing. The rest allows for their bursts.
	maxLookups       = 1000
	floodConnections = 96

	periodsPerRound = 5 // the calls of observe in a round
)

// coldKinds are the shoppers whose first add needs to know the stored state.
var coldKinds = []harness.ShopperKind{harness.ReturningGuest, harness.ReturningCustomer, harness.NewCustomer}

// BenchmarkOutage measures adds in three regions while the first region's database is killed or hangs. Run it with make
// bench-outage.
func BenchmarkOutage(b *testing.B) {
	if *benchRounds == 0 {
		b.Skip("takes minutes; use make bench-outage")
	}
	var res results
	for _, fault := range []string{"killed", "hung"} {
		b.Run(fault, func(b *testing.B) {
			o := newOutageBench(b, fault, &res)
			for round := range *benchRounds {
				if round > 0 {
					o.restore()
				}
				o.measureRound()
			}
			o.crowd.CheckResponses()
		})
	}
	res.print()
}

// outageBench measures one kind of fault.
type outageBench struct {
	*distantRegions
	fault    string
	res      *results
	crowd    *harness.Crowd
	affected *distantRegion
	healthy  []*distantRegion
}

// newOutageBench starts the regions, with stored carts for all rounds that no node has in memory.
func newOutageBench(b *testing.B, fault string, res *results) *outageBench {
	program := *benchCartd
	if program == "" {
		program, _ = harness.Build(b)
	}
	merchant := harness.NewMerchant(b)
	d := startDistantRegions(b, program, merchant.Args()...)
	o := &outageBench{
		distantRegions: d, fault: fault, res: res, crowd: harness.NewCrowd(b, merchant, visitTimeout),
		affected: d.regions[0], healthy: d.regions[1:],
	}
	o.crowd.Prepare(b.Context(), o.streams(*benchDuration*time.Duration(periodsPerRound**benchRounds))...)
	for _, r := range d.regions {
		o.crowd.Audit(b.Context(), r.name, r.apis(), time.Minute)
	}
	d.restartAll()
	for _, r := range o.healthy {
		for _, ms := range o.affected.roundTripsTo(r) {
			o.record(measurement{name: "round trip to " + r.name, unit: " ms"}, ms)
		}
	}
	return o
}

func (o *outageBench) streams(d time.Duration) (streams []harness.Stream) {
	for _, r := range o.regions {
		streams = append(streams, harness.Stream{Region: r.name, Nodes: r.apis(), Kinds: coldKinds, Every: visitInterval, For: d})
	}
	return streams
}

func (o *outageBench) measureRound() {
	driver.Sleep(harness.RegionsSettle)
	o.awaitInSync()
	normal := o.observe(nil)
	for _, r := range o.regions {
		for _, kind := range coldKinds {
			o.record(measurement{name: "normal: cold add in " + r.name, unit: " ms"}, medianAdd(normal.addsOf(r, kind), wholeAdd))
		}
	}
	// The flood also takes CPU time from the healthy regions, which share the machine. This period shows how much.
	normalFlood := o.observe(o.flood)

	if o.fault == "hung" {
		o.affected.server.Pause(o.b)
	} else {
		o.affected.server.Kill(o.b)
	}
	driver.Sleep(outageGrace)
	outage := o.observe(nil)
	o.recordAffected("outage", outage)
	o.recordHealthy("outage", outage, normal, maxSlowdown)

	flood := o.observe(o.flood)
	o.recordFlood(flood, outage)
	o.recordHealthy("invented ids", flood, normal, 0)
	o.recordHealthy("invented ids without an outage", normalFlood, normal, 0)

	o.affected.Node(0).Kill()
	driver.Sleep(nodeLossSettling)
	nodeLost := o.observe(nil)
	o.recordAffected("a node is lost too", nodeLost)
	o.recordHealthy("a node is lost too", nodeLost, normal, maxSlowdown)
}

// restore undoes the faults of a round.
func (o *outageBench) restore() {
	if o.fault == "hung" {
		o.affected.server.Resume(o.b)
	} else {
		o.affected.server.Restart(o.b)
	}
	o.start(o.affected, 0)
	o.awaitInSync()
}

// observation holds the measurements of one period. The maps have the healthy regions' names as keys.
type observation struct {
	adds      []harness.Operation // the first add of each visit
	messages  map[string]float64  // per second, from the affected region
	cpu       map[string]float64  // of the nodes and the database, in percent of a core
	floodRate float64             // requests per second
}

// observe sends shoppers to all regions for one period. If flood is not nil, it runs meanwhile.
func (o *outageBench) observe(flood func() (rate float64)) observation {
	o.checkCold()
	seen := observation{messages: make(map[string]float64), cpu: make(map[string]float64)}
	addCounters := func(sign float64) {
		for _, r := range o.healthy {
			nodes, stores := system{r.running(), []storeServer{r.server}}.cpu(o.b)
			seen.cpu[r.name] += sign * 100 * (nodes + stores) / benchDuration.Seconds()
			seen.messages[r.name] += sign * r.messagesFrom(o.affected) / benchDuration.Seconds()
		}
	}
	addCounters(-1)
	wait := o.crowd.Send(o.b.Context(), o.streams(*benchDuration)...)
	if flood != nil {
		seen.floodRate = flood()
	} else {
		driver.Sleep(*benchDuration)
	}
	addCounters(1)
	wait()
	seen.adds = slices.DeleteFunc(o.crowd.TakeOperations(), func(op harness.Operation) bool { return !op.Decisive })
	return seen
}

// checkCold checks that the affected region has only the carts of earlier visits in memory.
func (o *outageBench) checkCold() {
	for _, n := range o.affected.running() {
		carts := n.Status().Carts
		if held := max(int(carts.Resident), carts.Retained.Carts); held > o.crowd.Visits() {
			o.b.Fatalf("a node has %d carts in memory after %d visits: the stored carts are not cold", held, o.crowd.Visits())
		}
	}
}

// flood asks the affected region for carts that do not exist, as fast as it responds.
func (o *outageBench) flood() (rate float64) {
	l := load{tb: o.b, targets: targetsOf(o.affected.running()...)}
	var workers []driver.Worker
	for i := range floodConnections {
		c := l.dial(i)
		defer c.Close()
		workers = append(workers, func(uint64) driver.Outcome {
			token := []driver.Field{{Name: "Cart-Token", Value: rules.NewToken().String()}}
			a, err := c.Do(driver.Request{Method: "GET", Path: cartPath + rules.NewID().String(), Header: token})
			switch {
			case err != nil:
				return driver.Outcome{Problem: err.Error()}
			case a.Status != 404 && a.Status != 503:
				return driver.Outcome{Problem: fmt.Sprint("status ", a.Status)}
			}
			return driver.Outcome{}
		})
	}
	recorder := driver.NewRecorder(1)
	harness.NoError(o.b, driver.Closed(o.b.Context(), workers, *benchDuration, recorder))
	totals := recorder.Take()
	if totals.Failed() > 0 {
		o.b.Errorf("%d of %d requests for invented ids got neither 404 nor 503: %v", totals.Failed(), totals.Requests(), totals.Problems)
	}
	return float64(totals.Answered) / benchDuration.Seconds()
}

func (o *outageBench) recordAffected(when string, seen observation) {
	limit := float64(maxColdAdd.Milliseconds())
	for _, kind := range coldKinds {
		name := fmt.Sprintf("%s: cold add in %s, %s", when, o.affected.name, kind)
		o.record(measurement{name: name, unit: " ms", limit: limit}, medianAdd(seen.addsOf(o.affected, kind), wholeAdd))
	}
	write := medianAdd(seen.addsOf(o.affected, harness.NewCustomer), func(op harness.Operation) time.Duration { return op.LastRequest })
	o.record(measurement{name: when + ": the same without the request for the cart's id", unit: " ms", limit: limit}, write)
	o.record(measurement{name: when + ": these adds within one retry", unit: "%", floor: 99.9}, successPercent(seen.addsOf(o.affected, coldKinds...)))
}

// recordHealthy records each kind's median in each healthy region, against normal. Without a limit, the kinds share a row.
func (o *outageBench) recordHealthy(when string, seen, normal observation, limit float64) {
	for _, r := range o.healthy {
		for _, kind := range coldKinds {
			m := measurement{name: fmt.Sprintf("%s: add in %s vs. normal", when, r.name), unit: "×", limit: limit}
			if limit != 0 {
				m.name += ", " + string(kind)
			}
			o.record(m, medianAdd(seen.addsOf(r, kind), wholeAdd)/medianAdd(normal.addsOf(r, kind), wholeAdd))
		}
	}
}

// recordFlood records the effects of invented ids. quiet is a period of the same outage without them.
func (o *outageBench) recordFlood(seen, quiet observation) {
	o.record(measurement{name: "invented ids: requests to " + o.affected.name, unit: "/s"}, seen.floodRate)
	for _, r := range o.healthy {
		lookups := seen.messages[r.name] - quiet.messages[r.name]
		o.record(measurement{name: "invented ids: lookups that reach " + r.name, unit: "/s", limit: maxLookups}, lookups)
		o.record(measurement{name: "invented ids: CPU time of " + r.name, unit: "% of a core"}, seen.cpu[r.name])
		o.record(measurement{name: "the same without them in " + r.name, unit: "% of a core"}, quiet.cpu[r.name])
	}
	customers := successPercent(seen.addsOf(o.affected, harness.ReturningCustomer, harness.NewCustomer))
	o.record(measurement{name: "invented ids: customers' adds within one retry", unit: "%", floor: 99.9}, customers)
	// A returning guest's id looks like an invented one, so they share a limit.
	guests := successPercent(seen.addsOf(o.affected, harness.ReturningGuest))
	o.record(measurement{name: "invented ids: returning guests' adds within one retry", unit: "%"}, guests)
}

func (o *outageBench) record(m measurement, value float64) {
	m.name = o.fault + ", " + m.name
	o.res.record(m, value)
}

func (seen observation) addsOf(r *distantRegion, kinds ...harness.ShopperKind) []harness.Operation {
	return slices.DeleteFunc(slices.Clone(seen.adds), func(op harness.Operation) bool {
		return op.Region != r.name || !slices.Contains(kinds, op.Kind)
	})
}

func wholeAdd(op harness.Operation) time.Duration { return op.Took }

// medianAdd returns the median time of adds in milliseconds. A failed add counts as endless.
func medianAdd(adds []harness.Operation, took func(harness.Operation) time.Duration) float64 {
	var times []float64
	for _, op := range adds {
		ms := took(op).Seconds() * 1000
		if op.Failure != "" {
			ms = math.Inf(1)
		}
		times = append(times, ms)
	}
	return harness.SpreadOf(times).Middle
}

func successPercent(adds []harness.Operation) float64 {
	succeeded := 0
	for _, op := range adds {
		if op.Failure == "" {
			succeeded++
		}
	}
	return 100 * float64(succeeded) / float64(len(adds))
}

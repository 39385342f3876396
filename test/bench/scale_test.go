//go:build release && linux

package bench

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"testing"
	"time"

	"cartd/internal/cartload/driver"
	"cartd/internal/ops/status"
	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

const (
	idlePeriod    = time.Minute
	partitionTime = 15 * time.Second
	partitionRate = 200 // adds per second
	healedCarts   = 200
)

// TestScale compares regions whose databases have many carts with regions that have few. Run it with make bench-scale. It
// is not a Benchmark function only because the harness's regions need a *testing.T.
func TestScale(t *testing.T) {
	if *benchRounds == 0 {
		t.Skip("takes minutes; use make bench-scale")
	}
	cart := newStoredCart(t)
	var sizes [2]*deployment
	for i, n := range []int{benchCarts, *benchStoredCarts} {
		sizes[i] = &deployment{t: t, databases: [2]*pgtest.Server{cart.startDatabase(t, n), cart.startDatabase(t, n)}}
	}
	var res results
	report := func(what, unit string, limit float64, few, many []float64) {
		res.measurements = append(res.measurements,
			measurement{name: fmt.Sprintf("%s, %d carts", what, benchCarts), unit: unit, values: few},
			measurement{name: fmt.Sprintf("%s, %d carts", what, *benchStoredCarts), unit: unit, values: many},
			measurement{name: what + ", many vs. few", unit: "×", limit: limit, values: []float64{harness.SpreadOf(many).Middle / harness.SpreadOf(few).Middle}})
	}
	alternate := func(what string, rounds int, measure func(*deployment) time.Duration) {
		var seconds [2][]float64
		for range rounds {
			for i, d := range sizes {
				seconds[i] = append(seconds[i], measure(d).Seconds())
			}
		}
		report(what, " s", 1.5, seconds[0], seconds[1])
	}
	defer res.print()

	firstPass := make([][]float64, len(sizes))
	for i, d := range sizes {
		firstPass[i] = []float64{d.start("--audit-rate", "0").Seconds()}
	}
	report("first comparison of two regions", " s", 0, firstPass[0], firstPass[1])
	alternate("start until ready and ok", *benchRounds*3, (*deployment).restartNode) // a round restarts each node

	idle := measureIdle(sizes[:]...)
	report("an idle node's live memory", " MiB", 1.2, []float64{idle[0].live}, []float64{idle[1].live})
	report("an idle node's resident memory", " MiB", 0, []float64{idle[0].resident}, []float64{idle[1].resident})
	report("an idle region's database CPU", "% of a core", 1.5, []float64{idle[0].cpu}, []float64{idle[1].cpu})
	report("an idle region's database blocks, cached or not", "/s", 1.5, []float64{idle[0].blocks}, []float64{idle[1].blocks})
	alternate("healing after a partition", *benchRounds, (*deployment).heal)

	sizes[0].stop()
	sizes[1].stop()
	sizes[1].start()
	res.measurements = append(res.measurements,
		measurement{name: "database CPU for the audits of both regions", unit: "% of a core", limit: 2, values: []float64{measureIdle(sizes[1])[0].cpu - idle[1].cpu}},
		measurement{name: "table with indexes, per cart", unit: " B", values: []float64{sizes[1].number("SELECT pg_total_relation_size('carts')") / float64(*benchStoredCarts)}})
}

// deployment is two regions of three nodes, whose databases start with the same carts.
type deployment struct {
	t         *testing.T
	databases [2]*pgtest.Server
	regions   [2]*harness.Site
	restarts  int
	shoppers  *load // in the first region
}

// start starts the nodes, and returns how long the regions take to get in sync.
func (d *deployment) start(args ...string) time.Duration {
	key := filetest.Content(d.t, harness.NewKey(d.t))
	for i, name := range []string{"eu", "us"} {
		d.regions[i] = harness.NewSite(d.t, key, 3, append([]string{"--region", name, "--drain-time", "0s"}, args...)...)
		d.regions[i].URL = d.databases[i].URL
	}
	began := time.Now()
	for i, r := range d.regions {
		for _, m := range d.regions[1-i].Machines {
			r.Args = append(r.Args, "--join-wan", m.Outside+harness.WANPort)
		}
		for _, m := range r.Machines {
			m.Start()
		}
	}
	for !d.inSync() {
		if time.Since(began) > time.Hour {
			d.t.Fatal("the regions did not get in sync")
		}
		driver.Sleep(time.Second)
	}
	return time.Since(began)
}

func (d *deployment) stop() {
	for _, r := range d.regions {
		r.KillAll()
	}
}

func (d *deployment) inSync() bool {
	return !slices.ContainsFunc(slices.Concat(d.regions[0].Nodes, d.regions[1].Nodes), func(n *harness.ClusterNode) bool {
		return !n.Reaches(1) || !isOK(n.Process)
	})
}

// isOK reports whether a node is ready, and cartd status would say ok.
func isOK(p *harness.Process) bool {
	doc := p.Status()
	return p.ReadyStatus() == http.StatusOK && !slices.ContainsFunc(status.Judge(&doc), func(f status.Finding) bool { return f.Level != status.OK })
}

// restartNode stops the next node of the first region, and returns the time from its start until it is ok.
func (d *deployment) restartNode() time.Duration {
	m := d.regions[0].Machines[d.restarts%3]
	d.restarts++
	m.Stop()
	began := time.Now()
	m.Start()
	harness.Await(d.t, "the node is ok", func() bool { return isOK(m.Process) })
	took := time.Since(began)
	harness.Await(d.t, "the regions are in sync", d.inSync)
	return took
}

// heal partitions the regions while shoppers write in the first. It returns the time from the end of the partition until
// the regions are in sync, and every node of the second shows all those writes.
func (d *deployment) heal() time.Duration {
	near, far := d.regions[0], d.regions[1]
	if d.shoppers == nil {
		d.shoppers = &load{tb: d.t, targets: targetsOf(near.Machines[0].Process, near.Machines[1].Process, near.Machines[2].Process)}
		d.shoppers.prepare(healedCarts)
	}
	readNear := func() (all []harness.Response) {
		for _, id := range d.shoppers.carts {
			all = append(all, near.Everywhere(cartPath+id, time.Now().Add(time.Minute)))
		}
		return all
	}
	awaitFar := func(want []harness.Response) {
		for i, id := range d.shoppers.carts {
			for _, m := range far.Machines {
				harness.Await(d.t, "the other region shows the cart", func() bool {
					got, err := m.Call("GET", cartPath+id, "")
					return err == nil && harness.SameCart(got, want[i])
				})
			}
		}
	}
	awaitFar(readNear()) // which also makes the carts resident
	harness.Between((*harness.Route).Cut, near, far)
	d.shoppers.openLoop(addToCart, partitionRate, partitionTime)
	want := readNear()
	harness.Between((*harness.Route).Mend, near, far)
	began := time.Now()
	harness.Await(d.t, "the regions are in sync", d.inSync)
	awaitFar(want)
	return time.Since(began)
}

// idleCost is the cost of a deployment's first region without requests.
type idleCost struct {
	live     float64 // MiB of its largest node, after a collection
	resident float64 // MiB of its largest node, with garbage
	cpu      float64 // percent of a core in its database
	blocks   float64 // blocks that its database reads per second
}

// measureIdle measures all deployments during the same idlePeriod.
func measureIdle(all ...*deployment) []idleCost {
	const blocks = "SELECT sum(blks_hit + blks_read) FROM pg_stat_database"
	driver.Sleep(idlePeriod / 2) // for the nodes to slow their polls, and the servers to report their statistics
	costs := make([]idleCost, len(all))
	for i, d := range all {
		costs[i].blocks = d.number(blocks)
		costs[i].cpu = cpuOf(d.t, d.databases[0].Pid())
	}
	driver.Sleep(idlePeriod)
	for i, d := range all {
		c := &costs[i]
		c.cpu = 100 * (cpuOf(d.t, d.databases[0].Pid()) - c.cpu) / idlePeriod.Seconds()
		c.blocks = (d.number(blocks) - c.blocks) / idlePeriod.Seconds()
		for _, m := range d.regions[0].Machines {
			c.resident = max(c.resident, float64(m.Memory("VmRSS"))/(1<<20))
			c.live = max(c.live, liveMemory(m.Process)/(1<<20))
		}
	}
	return costs
}

// liveMemory collects a node's garbage, and returns the bytes of its heap and stacks. The resident size would not fall,
// because the runtime keeps the freed pages.
func liveMemory(p *harness.Process) float64 {
	const ballast = 128 << 20 // with the default --memory; it counts as heap, but takes no pages

	for range 2 { // emptying a sync.Pool takes two collections
		p.Page("/debug/pprof/heap?gc=1")
	}

	heap := p.Metric("go_memstats_heap_alloc_bytes")
	if heap < ballast {
		p.T.Fatalf("the heap has %.0f bytes, less than the expected ballast", heap)
	}
	return heap - ballast + p.Metric("go_memstats_stack_inuse_bytes")
}

// number runs a query in the first region's database.
func (d *deployment) number(query string) float64 {
	n, err := strconv.ParseFloat(harness.Query(d.t, d.databases[0].URL, "SELECT ("+query+")::TEXT"), 64)
	harness.NoError(d.t, err)
	return n
}

// TestFill adds an empty region to one with many carts, while shoppers use both. Run it with make bench-fill.
func TestFill(t *testing.T) {
	if *benchRounds == 0 {
		t.Skip("takes minutes; use make bench-fill")
	}
	cart := newStoredCart(t)
	full, empty := cart.startDatabase(t, *benchStoredCarts), cart.startDatabase(t, 0)
	began := time.Now()
	regions := harness.StartRegions(t, 3, []harness.RegionOn{{Name: "eu", Database: full.URL}, {Name: "us", Database: empty.URL}})
	shoppers := harness.SendShoppers(t, regions...)
	for shown := -1; ; driver.Sleep(time.Second) {
		doc := regions[1].Node(0).Status()
		if len(doc.Regions) == 1 && doc.Regions[0].Unfilled == 0 && regions[1].Node(0).Reaches(1) {
			break
		}
		for _, f := range status.Judge(&doc) {
			if tens := int(time.Since(began).Seconds() / 10); f.About == "filling" && tens != shown {
				shown = tens
				fmt.Printf("%3.0f s: %s\n", time.Since(began).Seconds(), f.Says)
			}
		}
	}
	took := time.Since(began)
	shoppers.StopAndAudit()
	const contents = "SELECT count(*) || ' carts, digest ' || bit_xor(version) FROM carts"
	harness.Eventually(t, func() error {
		if want, got := harness.Query(t, full.URL, contents), harness.Query(t, empty.URL, contents); got != want {
			return fmt.Errorf("the new region has %s, want %s", got, want)
		}
		return nil
	})
	var peak int64
	for _, n := range slices.Concat(regions[0].Nodes, regions[1].Nodes) {
		peak = max(peak, n.Memory("VmHWM"))
	}
	res := results{measurements: []measurement{
		{name: fmt.Sprintf("filling a region with %d carts", *benchStoredCarts), unit: " s", values: []float64{took.Seconds()}},
		{name: "peak memory of any node", unit: " MiB", values: []float64{float64(peak >> 20)}},
	}}
	res.print()
}

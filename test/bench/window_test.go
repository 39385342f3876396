//go:build release && linux

package bench

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
	"github.com/jackc/pgx/v5"

	"cartd/cart/rules"
	"cartd/internal/cartload/driver"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

const (
	maxWindow   = 500             // ms from an add's acknowledgement to its commit, p99
	windowPhase = 6 * time.Second // the length of the warm-up and of each measurement
	urgentRate  = 200             // adds per second with the database's durability, beside the others

	trackCommits = "track_commit_timestamp=on"
	// The first autovacuum comes a minute after the server's start. It would always spoil the p99 of the same measurement.
	noAutovacuum = "autovacuum=off"
)

// windowRates are in adds per second.
var windowRates = []int{20, 300, 1500}

// measureWindow reports how long three nodes leave an add unsaved, and whether their rounds delay other adds.
func measureWindow(b *testing.B, res *results) {
	builds := comparedBuilds(b)
	for range *benchRounds {
		for _, of := range builds {
			measureLocalWindow(b, res, of)
		}
		builds[0], builds[1] = builds[1], builds[0]
	}
}

// measureFarWindows is like measureWindow, for databases that are further away.
func measureFarWindows(b *testing.B, res *results) {
	current, _ := harness.Build(b)
	for range *benchRounds {
		measureDistantWindow(b, res, current)
		measureRemoteWindow(b, res)
	}
}

func measureLocalWindow(b *testing.B, res *results, of build) {
	server := pgtest.Start(b, trackCommits, noAutovacuum)
	s := startRegionOn(b, of.program, server, server.URL)
	defer s.kill(b)

	w := newWindowLoad(b, s.nodes, windowRates[len(windowRates)-1])
	for _, rate := range windowRates {
		name := fmt.Sprintf("%d adds/s", rate)
		acknowledged, latencies := w.addOnce(rate)
		urgent := w.addUrgently(rate)

		awaitSaved(s.nodes)
		recordWindow(res, of, name, untilCommit(b, server, acknowledged))
		res.recordFor(of, measurement{name: name + ": p99 of an add", unit: " ms"}, msAt(latencies, 99))
		res.recordFor(of, measurement{name: name + ": p99 of a further add with `database`", unit: " ms"}, msAt(urgent, 99))
	}
}

// measureDistantWindow puts a round trip of 20 ms between the nodes and their database.
func measureDistantWindow(b *testing.B, res *results, program string) {
	const rate, roundTrip = 1500, 20 * time.Millisecond
	server := pgtest.Start(b, trackCommits)
	proxy := &delayProxy{b, "127.0.0.1", roundTrip / 2, new(delayErrors)}
	s := startRegionOn(b, program, server, proxy.openDatabase(server))
	defer s.kill(b)

	acknowledged, _ := newWindowLoad(b, s.nodes, rate).addOnce(rate)
	awaitSaved(s.nodes)
	recordWindow(res, build{}, fmt.Sprintf("%d adds/s, database %v away", rate, roundTrip), untilCommit(b, server, acknowledged))
}

// measureRemoteWindow measures until the commit in a second region. That includes the way there, over the loopback.
func measureRemoteWindow(b *testing.B, res *results) {
	const rate = 300
	near, far := pgtest.Start(b), pgtest.Start(b, trackCommits)
	regions := harness.StartRegions(b, 3, []harness.RegionOn{{Name: "near", Database: near.URL}, {Name: "far", Database: far.URL}})
	harness.AwaitRegions(b, regions)
	writing, receiving := systemOf(regions[0], near), systemOf(regions[1], far)
	defer writing.kill(b)
	defer receiving.kill(b)

	acknowledged, _ := newWindowLoad(b, writing.nodes, rate).addOnce(rate)
	awaitSaved(writing.nodes)
	awaitSaved(receiving.nodes)
	recordWindow(res, build{}, fmt.Sprintf("%d adds/s, in another region", rate), untilCommit(b, far, acknowledged))
}

func recordWindow(res *results, of build, name string, waits *hdrhistogram.Histogram) {
	res.recordFor(of, measurement{name: name + ": acknowledgement to commit, p50", unit: " ms"}, msAt(waits, 50))
	res.recordFor(of, measurement{name: name + ": the same, p99", unit: " ms", limit: maxWindow}, msAt(waits, 99))
}

// windowLoad has two sets of carts. The timed ones get one add each, so that a row's last commit is that of its add.
type windowLoad struct{ background, timed *load }

func newWindowLoad(b *testing.B, nodes []*harness.Process, maxRate int) windowLoad {
	w := windowLoad{&load{tb: b, targets: targetsOf(nodes...)}, &load{tb: b, targets: targetsOf(nodes...)}}
	w.timed.prepare(maxRate*int(windowPhase/time.Second) + 1)
	w.background.prepare(benchCarts)
	return w
}

// addOnce warms up, and then adds to one timed cart after another. It returns when each add was acknowledged.
func (w windowLoad) addOnce(rate int) (acknowledged map[string]time.Time, latencies *hdrhistogram.Histogram) {
	w.background.openLoop(addToCart, float64(rate), windowPhase)

	acknowledged = make(map[string]time.Time)
	var mu sync.Mutex
	unused := w.timed.carts
	addToNext := func(c *driver.Client, _ string, line int) (driver.Response, error) {
		mu.Lock()
		cart := unused[0]
		unused = unused[1:]
		mu.Unlock()

		response, err := addToCart(c, cart, line)

		mu.Lock()
		defer mu.Unlock()
		acknowledged[cart] = time.Now()
		return response, err
	}
	latencies = w.timed.openLoop(addToNext, float64(rate), windowPhase).latencies
	return acknowledged, latencies
}

// addUrgently returns the latencies of adds with the database's durability, amid ordinary ones at the given rate.
func (w windowLoad) addUrgently(rate int) *hdrhistogram.Histogram {
	var ordinary sync.WaitGroup
	defer ordinary.Wait()
	ordinary.Go(func() { w.background.openLoop(addToCart, float64(rate), windowPhase) })

	header := append([]driver.Field{{Name: "Cart-Durability", Value: "database"}}, jsonHeader...)
	addToDatabase := func(c *driver.Client, cart string, line int) (driver.Response, error) {
		return asShopper(c, driver.Request{Method: "POST", Path: cartPath + cart + addPath, Header: header, Body: adds[line]})
	}
	return w.background.openLoop(addToDatabase, urgentRate, windowPhase).latencies
}

// untilCommit returns the microseconds from each cart's acknowledgement to the last commit of its row.
func untilCommit(b *testing.B, server *pgtest.Server, acknowledged map[string]time.Time) *hdrhistogram.Histogram {
	conn := harness.ConnectTo(b, server.URL)
	defer func() { _ = conn.Close(b.Context()) }()
	rows, err := conn.Query(b.Context(), "SELECT id, pg_xact_commit_timestamp(xmin) FROM carts")
	harness.NoError(b, err)

	waits := hdrhistogram.New(1, time.Minute.Microseconds(), 3)
	var id []byte
	var committed time.Time
	_, err = pgx.ForEachRow(rows, []any{&id, &committed}, func() error {
		at, timed := acknowledged[rules.ID(id).String()]
		if !timed {
			return nil
		}
		return waits.RecordValue(max(0, committed.Sub(at).Microseconds())) // a hedge commits before the acknowledgement
	})
	harness.NoError(b, err)

	if got := int(waits.TotalCount()); got != len(acknowledged) {
		b.Fatalf("the database has %d of %d carts", got, len(acknowledged))
	}
	return waits
}

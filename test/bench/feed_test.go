//go:build release && linux

package bench

import (
	"encoding/json"
	"fmt"
	"net/http"
	"testing"
	"time"

	"cartd/test/internal/harness"
)

const (
	minPassRate     = 5000 // carts per second
	maxConsumerCost = 1.05 // CPU time of a write with a consumer, as a multiple of that without
	feedPhase       = 8 * time.Second
)

// measureFeed reports the speed of a pass, and what a consumer adds to a write.
func measureFeed(b *testing.B, res *results) {
	cart := newStoredCart(b)
	for _, carts := range []int{100_000, 1_000_000} {
		server := cart.startDatabase(b, carts)
		p := harness.StartOn(b, "--database-url", server.URL, "--memory", "51MiB") // the default for a container of 256 MiB
		measurePasses(b, res, fmt.Sprintf("%d carts on PostgreSQL", carts), p, carts)
		p.Kill()
		server.Kill(b)
	}

	const onSQLite = 100_000
	dir := b.TempDir()
	p := harness.Start(b, dir)
	(&load{tb: b, targets: targetsOf(p)}).prepare(onSQLite)
	p.Terminate()
	p = harness.Start(b, dir, "--memory", "51MiB")
	measurePasses(b, res, fmt.Sprintf("%d carts on SQLite", onSQLite), p, onSQLite)
	p.Kill()

	for _, of := range []setup{cartdRegion, cartdOnPostgres, cartdAlone} {
		measureConsumer(b, res, of)
	}
}

func measurePasses(b *testing.B, res *results, name string, p *harness.Process, carts int) {
	harness.Await(b, "the node is ready", func() bool { return p.ReadyStatus() == http.StatusOK })
	for range *benchRounds {
		began := time.Now()
		if got := (&feedReader{b: b, node: p}).catchUp(); got != carts {
			b.Fatalf("the pass has %d carts, want %d", got, carts)
		}
		res.record(measurement{name: "a pass over " + name, unit: "/s", floor: minPassRate}, float64(carts)/time.Since(began).Seconds())
	}
	res.record(measurement{name: "the node's peak memory, " + name, unit: " MiB", limit: 256}, float64(p.Memory("VmHWM"))/(1<<20))
}

// measureConsumer lets adds with and without a consumer take turns.
func measureConsumer(b *testing.B, res *results, of setup) {
	s := of.start(b)
	defer s.kill(b)
	l := &load{tb: b, targets: targetsOf(s.nodes...)}
	l.prepare(benchCarts)
	l.openLoop(addToCart, benchRate, feedPhase)

	perAdd := func() float64 {
		nodesBefore, storesBefore := s.cpu(b)
		completed := l.openLoop(addToCart, benchRate, feedPhase).completed
		nodes, stores := s.cpu(b)
		return (nodes + stores - nodesBefore - storesBefore) * 1e6 / float64(completed)
	}
	reader := &feedReader{b: b, node: s.nodes[0]}
	for range *benchRounds {
		without := perAdd()

		reader.catchUp()
		everySecond := time.Tick(time.Second)
		stop := harness.Repeat(func() bool {
			<-everySecond
			return reader.catchUp() > 0
		})
		with := perAdd()
		stop()

		without = (without + perAdd()) / 2
		res.record(measurement{name: of.name + ": CPU time of an add", unit: " µs"}, without)
		res.record(measurement{name: of.name + ": with a consumer", unit: "×", limit: maxConsumerCost}, with/without)
	}
}

// feedReader reads the feed, and only counts its carts.
type feedReader struct {
	b      *testing.B
	node   *harness.Process
	cursor string
}

// catchUp returns the number of carts that it has read.
func (r *feedReader) catchUp() (carts int) {
	for more := true; more; {
		var page struct {
			Carts      []struct{}
			More       bool
			NextCursor string `json:"next_cursor"`
		}
		response, err := http.Get(r.node.API + "/v1/changes?limit=200&cursor=" + r.cursor)
		if err != nil {
			r.b.Error(err)
			return carts
		}
		err = json.NewDecoder(response.Body).Decode(&page)
		response.Body.Close()
		if err != nil || response.StatusCode != http.StatusOK {
			r.b.Errorf("got %s and the error %v", response.Status, err)
			return carts
		}

		carts += len(page.Carts)
		r.cursor, more = page.NextCursor, page.More
	}
	return carts
}

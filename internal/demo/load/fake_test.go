package load

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"cartd/internal/cartload/checker"
	"cartd/internal/testutil/fakecart"
)

// lag is the replication delay between the fake regions.
const lag = 20 * time.Millisecond

// world is a set of fake regions that a load runs against.
type world struct {
	*fakecart.Regions
	t *testing.T
}

func newWorld(t *testing.T, regions ...string) *world {
	return &world{fakecart.NewRegions(t, lag, regions...), t}
}

func (w *world) start(rate float64) *Load {
	w.t.Helper()
	o := Options{Rate: rate, Reads: 0.5, Seed: 1, Dial: w.Dial, Severed: func(from, to string) bool {
		w.Lock()
		defer w.Unlock()
		return from == w.Severed || to == w.Severed
	}}
	for _, name := range slices.Sorted(maps.Keys(w.Nodes)) {
		region, _, _ := strings.Cut(name, "-")
		o.Nodes = append(o.Nodes, checker.Node{Name: name, Region: region, API: func() string { return "http://" + name }})
	}
	l, err := Start(w.t.Context(), o)
	if err != nil {
		w.t.Fatal(err)
	}
	return l
}

// change runs f while holding the fake server's lock.
func (w *world) change(f func()) {
	w.Lock()
	defer w.Unlock()
	f()
}

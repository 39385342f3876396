package status

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"cartd/gossip"
)

// way is how a region reaches another one, as the nodes say that were asked.
type way struct {
	nodes, reach int
	lasts        time.Duration // that is so at all of them; by the clock of each
	roundTrip    float64
	lag          float64
	links, up    int
	crossings    gossip.Crossings
	needSync     int
}

// add adds what a node says.
func (y *way) add(z *Document, r *Region) {
	if lasts := z.since(r.Since); y.nodes == 0 || lasts < y.lasts {
		y.lasts = lasts
	}
	y.nodes++
	if r.Reachable {
		y.reach++
	}
	if r.RoundTrip > 0 && (y.roundTrip == 0 || r.RoundTrip < y.roundTrip) {
		y.roundTrip = r.RoundTrip
	}
	y.lag = max(y.lag, r.Lag)
	if z.Node.Bridge {
		y.links += len(r.Bridges)
		y.up += r.Linked()
	}
	y.crossings.Sent += r.Crossings.Sent
	y.crossings.Received += r.Crossings.Received
	y.crossings.Dropped += r.Crossings.Dropped
	y.needSync += r.NeedSync
}

// columns shows all but the names.
func (y *way) columns() []string {
	is, roundTrip, lag, links := "reached", "", "", ""
	switch y.reach {
	case 0:
		is = "cut off"
	case y.nodes:
	default:
		is = fmt.Sprintf("%d of %d", y.reach, y.nodes)
	}
	if y.roundTrip > 0 {
		roundTrip = InWords(seconds(y.roundTrip))
	}
	if y.lag > 0 {
		lag = InWords(seconds(y.lag))
	}
	if y.links > 0 {
		links = fmt.Sprintf("%d of %d", y.up, y.links)
	}
	number := func(n uint64) string { return strconv.FormatUint(n, 10) }
	return []string{
		is, InWords(y.lasts.Truncate(time.Second)), roundTrip, lag, links,
		number(y.crossings.Sent), number(y.crossings.Received), number(y.crossings.Dropped), strconv.Itoa(y.needSync),
	}
}

// writeRegions shows how regions reach each other: a line for each way.
func writeRegions(w io.Writer, up []Reading) {
	ways := make(map[string]way) // by the names of both
	for _, r := range up {
		z := r.Status
		for i := range z.Regions {
			name := z.Node.Region + " " + z.Regions[i].Region
			y := ways[name]
			y.add(z, &z.Regions[i])
			ways[name] = y
		}
	}
	if len(ways) == 0 {
		return
	}
	fmt.Fprintln(w)
	t := newTable(w, "REGION", "OTHER", "IS", "FOR", "ROUND TRIP", "LAG", "LINKS", "SENT", "RECEIVED", "DROPPED", "TO SYNC")
	for _, name := range slices.Sorted(maps.Keys(ways)) {
		y := ways[name]
		t.row(append(strings.Fields(name), y.columns()...)...)
	}
	t.show()
}

package status

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"cartd/gossip/replication"
)

// route aggregates the queried nodes' reports on the connection from one region to another.
type route struct {
	nodes, reachable int
	duration         time.Duration // shortest time since reachability changed, each by the node's own clock
	roundTrip        float64
	lag              float64
	links, up        int
	crossings        replication.Crossings
	needSync         int
}

// add includes one node's report on the remote region r.
func (rt *route) add(doc *Document, r *Region) {
	if duration := doc.since(r.Since); rt.nodes == 0 || duration < rt.duration {
		rt.duration = duration
	}
	rt.nodes++
	if r.Reachable {
		rt.reachable++
	}
	fastest := rt.roundTrip == 0 || r.RoundTrip < rt.roundTrip
	if r.RoundTrip > 0 && fastest {
		rt.roundTrip = r.RoundTrip
	}
	rt.lag = max(rt.lag, r.Lag)
	if doc.Node.Bridge {
		rt.links += len(r.Bridges)
		rt.up += r.Linked()
	}
	rt.crossings.Sent += r.Crossings.Sent
	rt.crossings.Received += r.Crossings.Received
	rt.crossings.Dropped += r.Crossings.Dropped
	rt.needSync += r.NeedSync
}

// columns returns the cells that follow the two region names.
func (rt *route) columns() []string {
	is, roundTrip, lag, links := "reached", "", "", ""
	switch rt.reachable {
	case 0:
		is = "cut off"
	case rt.nodes:
	default:
		is = fmt.Sprintf("%d of %d", rt.reachable, rt.nodes)
	}
	if rt.roundTrip > 0 {
		roundTrip = InWords(seconds(rt.roundTrip))
	}
	if rt.lag > 0 {
		lag = InWords(seconds(rt.lag))
	}
	if rt.links > 0 {
		links = fmt.Sprintf("%d of %d", rt.up, rt.links)
	}
	number := func(n uint64) string { return strconv.FormatUint(n, 10) }
	return []string{
		is, InWords(rt.duration.Truncate(time.Second)), roundTrip, lag, links,
		number(rt.crossings.Sent), number(rt.crossings.Received), number(rt.crossings.Dropped), strconv.Itoa(rt.needSync),
	}
}

// writeRegions prints the table of regions, with one line per direction.
func writeRegions(w io.Writer, up []Reading) {
	routes := make(map[string]route) // keyed by both region names
	for _, r := range up {
		doc := r.Status
		for i := range doc.Regions {
			name := doc.Node.Region + " " + doc.Regions[i].Region
			rt := routes[name]
			rt.add(doc, &doc.Regions[i])
			routes[name] = rt
		}
	}
	if len(routes) == 0 {
		return
	}
	fmt.Fprintln(w)
	t := newTable(w, "REGION", "OTHER", "IS", "FOR", "ROUND TRIP", "LAG", "LINKS", "SENT", "RECEIVED", "DROPPED", "TO SYNC")
	for _, name := range slices.Sorted(maps.Keys(routes)) {
		rt := routes[name]
		t.row(append(strings.Fields(name), rt.columns()...)...)
	}
	t.flush()
}

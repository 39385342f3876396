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
type route struct {
	nodes, reachable int
	duration         time.Duration // that is so at all of them; by the clock of each
	roundTrip        float64
	lag              float64
	links, up        int
	crossings        gossip.Crossings
	needSync         int
}

// add adds what a node says.
func (rt *route) add(doc *Document, r *Region) {
	if duration := doc.since(r.Since); rt.nodes == 0 || duration < rt.duration {
		rt.duration = duration
	}
	rt.nodes++
	if r.Reachable {
		rt.reachable++
	}
	if r.RoundTrip > 0 && (rt.roundTrip == 0 || r.RoundTrip < rt.roundTrip) {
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

// columns shows all but the names.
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

// writeRegions shows how regions reach each other: a line for each way.
func writeRegions(w io.Writer, up []Reading) {
	routes := make(map[string]route) // by the names of both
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

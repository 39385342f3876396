package status

import (
	"fmt"
	"io"
	"slices"
	"strconv"

	"cartd/gossip/replication"
)

// WriteMembers prints a table of the region's nodes and their links, as seen by the node that doc describes. Their releases
// come from the readings in up.
func WriteMembers(w io.Writer, doc *Document, up []Reading) {
	if doc.Node == nil {
		fmt.Fprintln(w, "This node is standalone: it has no cluster key.")
		return
	}
	t := newTable(w, "NAME", "REGION", "ZONE", "STATE", "API", "LINK", "ROUND TRIP", "BACKLOG", "CLOCK", "RELEASE")
	links := make(map[string]Link)
	for _, l := range doc.Links {
		links[l.StartID] = l
	}
	row := func(m Member, link ...string) {
		var cells [4]string
		copy(cells[:], link)
		t.row(m.Name, m.Region, m.Zone, m.stateColumn(), m.APIAddress, cells[0], cells[1], cells[2], cells[3], releaseAt(up, m.StartID))
	}
	row(*doc.Node, "this node")
	for _, m := range doc.Members {
		m.Bridge = slices.ContainsFunc(doc.WANMembers, func(known Member) bool { return known.StartID == m.StartID && known.Bridge })
		l, found := links[m.StartID]
		delete(links, m.StartID)
		if !found {
			row(m, "none")
			continue
		}
		row(m, linkColumns(l)...)
	}
	for _, l := range doc.Links { // remaining links are to peers that left recently
		if _, left := links[l.StartID]; left {
			row(Member{Name: l.Peer, State: "gone"}, linkColumns(l)...)
		}
	}
	t.flush()

	for _, f := range compareReleases(up) {
		fmt.Fprintln(w, f.Says)
	}
}

// linkColumns returns the LINK, ROUND TRIP, BACKLOG and CLOCK cells for a link.
func linkColumns(l Link) []string {
	backlog := strconv.Itoa(l.BacklogItems)
	if l.BacklogItems > 0 {
		backlog += ", " + InWords(seconds(l.Lag))
	}
	if !l.Up {
		return []string{"down", "", backlog}
	}
	return []string{"up", InWords(seconds(l.RoundTrip)), backlog, offset(l.ClockOffset)}
}

// stateColumn returns the STATE cell, which is "bridge" for an active bridge. A bridge is active unless all nodes of
// its region are still joining.
func (m *Member) stateColumn() string {
	if m.Bridge && m.State == StateName(replication.Active) {
		return "bridge"
	}
	return m.State
}

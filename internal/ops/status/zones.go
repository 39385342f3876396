package status

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"cartd/gossip/replication"
)

// Zones holds the settings that decide how a node's writes are spread over zones.
type Zones struct {
	Required bool `json:"required"` // --durability includes zones=2
	Replicas int  `json:"replicas"`
}

// allRequireZones reports whether every node waits for a second zone by default.
func allRequireZones(up []Reading) bool {
	return !slices.ContainsFunc(up, func(r Reading) bool { return r.Status.Zones == nil || !r.Status.Zones.Required })
}

// lostZones reports each other zone of several nodes that are all unreachable. The findings about their links have the
// same level, but would fill the screen without naming the cause.
func (all *findings) lostZones(doc *Document) {
	if doc.Node == nil {
		return
	}
	byZone := make(map[string][]Link)
	for _, l := range doc.Links {
		inOtherZone := l.Zone != "" && l.Zone != doc.Node.Zone
		if inOtherZone && !l.Draining && !doc.replaced(l) {
			byZone[l.Zone] = append(byZone[l.Zone], l)
		}
	}
	for _, zone := range slices.Sorted(maps.Keys(byZone)) {
		links := byZone[zone]
		reachable := slices.ContainsFunc(links, func(l Link) bool { return l.Up })
		if reachable || len(links) < 2 {
			continue
		}
		level := OK
		if slices.ContainsFunc(links, doc.leadsToMember) {
			level = AtRisk
		}
		all.add(level, "zone", "zone %q is unreachable (%d nodes)", zone, len(links))
	}
}

// zones reports settings that weaken or unbalance a region. These findings are OK, so that they do not block the rolling
// restart that fixes them.
func (all *findings) zones(doc *Document) {
	if doc.Node == nil || doc.Zones == nil {
		return
	}
	nodes := append([]Member{*doc.Node}, doc.Members...)
	var without []string
	for _, m := range nodes {
		if m.Zone == "" {
			without = append(without, ShortName(m.Name))
		}
	}
	if len(without) > 0 && len(without) < len(nodes) {
		slices.Sort(without)
		all.add(OK, "zones", "only some nodes have a zone, so one zone may hold all copies of a cart; set --zone on %s",
			strings.Join(slices.Compact(without), ", "))
	}
	if s := doc.Slots; s != nil && s.Own == replication.Slots && s.Sites > doc.Zones.Replicas {
		all.add(OK, "zones", "%s owns every cart, because it is alone in zone %s; give all zones the same number of nodes",
			ShortName(doc.Node.Name), cmp.Or(doc.Node.Zone, "(none)"))
	}
	if doc.Zones.Required && doc.shared() {
		all.waitsForDatabase(doc)
	}
}

// waitsForDatabase says why only the database can give this node's writes the level zones=2, if that is so.
func (all *findings) waitsForDatabase(doc *Document) {
	zone := doc.Node.Zone
	cause := "this node has no --zone"
	if zone != "" {
		if doc.hasMember(func(m Member) bool { return m.Zone != "" && m.Zone != zone }) {
			return
		}
		cause = "no node runs in another zone"
	}
	if doc.storeWritable() {
		all.add(OK, "zones", "--durability zones=2 makes every write wait for the database, because %s", cause)
	} else {
		all.add(Failing, "zones", "--durability zones=2 rejects writes until the database is back, because %s", cause)
	}
}

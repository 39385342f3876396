package status

import (
	"fmt"
	"strings"
	"testing"
)

func TestZoneFindings(t *testing.T) {
	for _, test := range []struct {
		zones    [3]string
		settings Zones
		want     string
	}{
		{[3]string{"a", "b", "c"}, Zones{Required: true, Replicas: 3}, ""},
		{[3]string{}, Zones{Replicas: 3}, ""},
		{[3]string{"a", "b", ""}, Zones{Replicas: 3}, "set --zone on 10.0.0.3:7946"},
		{[3]string{"a", "b", "b"}, Zones{Replicas: 2}, "owns every cart, because it is alone in zone a"},
		{[3]string{}, Zones{Required: true, Replicas: 3}, "wait for the database, because this node has no --zone"},
		{[3]string{"a", "a", "a"}, Zones{Required: true, Replicas: 3}, "because no node runs in another zone"},
	} {
		doc := healthy()
		doc.Node.Zone, doc.Members[0].Zone, doc.Members[1].Zone = test.zones[0], test.zones[1], test.zones[2]
		doc.Zones, doc.Slots = &test.settings, &Slots{Sites: 3, Own: 4096}
		got := Judge(doc)
		if test.want == "" && len(got) == 0 {
			continue
		}
		if test.want == "" || len(got) != 1 || got[0].Level != OK || !strings.Contains(got[0].Says, test.want) {
			t.Errorf("%q, %+v: got %v, want the note %q", test.zones, test.settings, got, test.want)
		}
	}
}

// twelveNodes returns the status of a node in zone a, in a region with four nodes in each of three zones.
func twelveNodes() *Document {
	doc := healthy()
	doc.Node.Zone, doc.Members, doc.Links = "a", nil, nil
	for i, zone := range "ccccbbbbaaa" {
		id := fmt.Sprint("n", i)
		peer := fmt.Sprintf("10.0.1.%d:7946/%s", i, id)
		doc.Members = append(doc.Members, Member{Name: peer, StartID: id, Zone: string(zone)})
		doc.Links = append(doc.Links, Link{Peer: peer, StartID: id, Zone: string(zone), Up: true})
	}
	doc.Linked = len(doc.Links)
	return doc
}

func TestSummaryLeadsWithLostZone(t *testing.T) {
	const lostZone = `zone "c" is unreachable (4 nodes)`
	disconnect := func(doc *Document) {
		members := doc.Members
		lose(doc, 4)
		doc.Members = members
	}
	for _, test := range []struct {
		name   string
		change func(*Document)
		level  Level
		lost   bool
	}{
		{"links are down", disconnect, AtRisk, true},
		{"members are gone", func(doc *Document) { lose(doc, 4) }, OK, true},
		{"one node is left", func(doc *Document) { lose(doc, 3) }, OK, false},
		{"zone was drained", func(doc *Document) {
			lose(doc, 4)
			for i := range 4 {
				doc.Links[i].Draining = true
			}
		}, OK, false},
		{"own zone", func(doc *Document) {
			lose(doc, 4)
			doc.Node.Zone = "c"
		}, OK, false},
	} {
		doc := twelveNodes()
		test.change(doc)
		readings := []Reading{{Address: "10.0.0.1:8081", Status: doc}}
		var b strings.Builder
		level := WriteSummary(&b, readings, readings)
		firstFinding := strings.Split(b.String(), "\n")[1]
		if level != test.level || strings.Contains(firstFinding, lostZone) != test.lost {
			t.Errorf("%s: want %v, and a lost zone first: %t; got\n%s", test.name, test.level, test.lost, &b)
		}
	}
}

func TestVerdictNamesZonesIfAllNodesRequireThem(t *testing.T) {
	for second, want := range map[bool]string{
		true:  "ok: every acknowledged write is held by 2 nodes in 2 zones or the database\n",
		false: "ok: every acknowledged write is held by 2 nodes or the database\n",
	} {
		var readings []Reading
		for i, required := range []bool{true, second} {
			doc := twelveNodes()
			doc.Zones = &Zones{Required: required, Replicas: 3}
			readings = append(readings, Reading{Address: fmt.Sprint(i), Status: doc})
		}
		var b strings.Builder
		WriteSummary(&b, readings, readings)
		if !strings.HasPrefix(b.String(), want) {
			t.Errorf("got\n%s\nwant %q", &b, want)
		}
	}
}

package status

import (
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

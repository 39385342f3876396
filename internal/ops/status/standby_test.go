package status

import (
	"slices"
	"testing"
)

func TestStandbyFindings(t *testing.T) {
	usable := &Standby{Listed: true, Address: "db2:5432"}
	lagging := &Standby{Listed: true, WhyNot: "db2:5432: it is behind"}
	unlisted := &Standby{WhyNot: "--database-url lists no standby"}
	for _, test := range []struct {
		name    string
		standby *Standby
		outage  bool
		want    []Finding
	}{
		{"standalone", nil, true, nil},
		{"usable", usable, false, nil},
		{"unlisted", unlisted, false, nil},
		{"lagging", lagging, false, []Finding{{OK, "standby", "no standby could be read if the primary failed now", lagging.WhyNot}}},
		{"in use", usable, true, []Finding{{OK, "standby", "reading carts from the standby db2:5432 until there is a primary", ""}}},
		{"lagging in an outage", lagging, true, []Finding{{OK, "standby", "no standby is read", lagging.WhyNot}}},
		{"unlisted in an outage", unlisted, true, []Finding{{OK, "standby", "no standby is read", unlisted.WhyNot}}},
	} {
		doc := healthy()
		doc.Store.Standby = test.standby
		if test.outage {
			databaseDown(doc)
		}
		got := slices.DeleteFunc(Judge(doc), func(f Finding) bool { return f.About != "standby" })
		if !slices.Equal(got, test.want) {
			t.Errorf("%s: got %v, want %v", test.name, got, test.want)
		}
	}
}

package status

import (
	"slices"
	"testing"
)

func TestTooOldNodesAreReportedOnce(t *testing.T) {
	doc := &Document{
		Node: &Member{Region: "eu", WireMin: 7, WireMax: 8},
		Members: []Member{
			{Name: "10.0.0.2:7946/b2", Region: "eu", WireMin: 1, WireMax: 6},
			{Name: "10.0.0.3:7946/c3", Region: "eu", WireMin: 1, WireMax: 7},
		},
		WANMembers: []Member{
			{Name: "10.0.0.2:7946/b2", Region: "eu", WireMin: 1, WireMax: 6},
			{Name: "10.1.0.1:7946/d4", Region: "us", WireMin: 1, WireMax: 1},
			{Name: "10.1.0.2:7946/e5", Region: "us", WireMin: 7, WireMax: 9},
		},
	}
	const says = " runs a release that is too old to replicate with; " + TooOldRemedy
	want := []Finding{
		{Level: AtRisk, About: "release", Says: "10.0.0.2:7946" + says},
		{Level: AtRisk, About: "release", Says: "10.1.0.1:7946 in us" + says},
	}

	if got := Judge(doc); !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

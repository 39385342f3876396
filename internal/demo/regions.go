package demo

import (
	"slices"
	"time"
)

// Region is a geographic location of nodes.
type Region struct {
	Name   string
	Title  string
	Place  string // the title as used within a sentence
	Letter string // abbreviation for tight spaces
}

// Regions lists the available regions. A demo with n regions uses the first n.
var Regions = []Region{
	{"eu", "Europe", "Europe", "E"},
	{"us", "United States", "the United States", "U"},
	{"ap", "Asia Pacific", "Asia Pacific", "A"},
	{"sa", "South America", "South America", "S"},
	{"jp", "Japan", "Japan", "J"},
	{"oc", "Oceania", "Oceania", "O"},
}

// roundTrips holds the round-trip times between regions in milliseconds, indexed like Regions. They approximate the
// times between data centers in Frankfurt, Virginia, Singapore, São Paulo, Tokyo and Sydney.
var roundTrips = [][]int{
	{},
	{90},
	{160, 220},
	{205, 115, 330},
	{225, 155, 70, 260},
	{290, 200, 95, 310, 105},
}

// localRoundTrip is the round-trip time between two nodes of one region.
const localRoundTrip = 500 * time.Microsecond

// roundTrip returns the round-trip time between two regions, which may be the same.
func roundTrip(from, to string) time.Duration {
	index := func(name string) int {
		return slices.IndexFunc(Regions, func(r Region) bool { return r.Name == name })
	}
	a, b := index(from), index(to)
	if a == b {
		return localRoundTrip
	}
	return time.Duration(roundTrips[max(a, b)][min(a, b)]) * time.Millisecond
}

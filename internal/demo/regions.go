package demo

import (
	"slices"
	"time"
)

// Region is a place where nodes are.
type Region struct {
	Name   string
	Title  string
	Place  string // the title within a sentence
	Letter string // stands for it where there is little room
}

// Regions are those that there are, in the order in which a number of them is taken.
var Regions = []Region{
	{"eu", "Europe", "Europe", "E"},
	{"us", "United States", "the United States", "U"},
	{"ap", "Asia Pacific", "Asia Pacific", "A"},
	{"sa", "South America", "South America", "S"},
	{"jp", "Japan", "Japan", "J"},
	{"oc", "Oceania", "Oceania", "O"},
}

// roundTrips are milliseconds between regions, in the order of Regions: about what data centres in Frankfurt, Virginia,
// Singapore, São Paulo, Tokyo and Sydney see of each other.
var roundTrips = [][]int{
	{},
	{90},
	{160, 220},
	{205, 115, 330},
	{225, 155, 70, 260},
	{290, 200, 95, 310, 105},
}

// localRoundTrip is that between two nodes of a region.
const localRoundTrip = 500 * time.Microsecond

// roundTrip returns that between two regions, which may be one.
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

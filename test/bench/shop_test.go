//go:build release && linux

package bench

import (
	"flag"
	"os"
	"slices"
	"strings"
	"testing"

	"cartd/internal/testutil/released"
	"cartd/test/internal/harness"
)

var (
	benchOnly    = flag.String("bench.only", "", "scenarios of BenchmarkShop, separated by commas (default: all)")
	benchAlso    = flag.String("bench.also", "", "an older release that the crowds of BenchmarkShop also visit, such as 0.6.0")
	benchPicture = flag.String("bench.picture", "", "SVG file to which BenchmarkShop draws orders against the crowd")
)

// build is one of the programs that a scenario compares.
type build struct {
	name, program string
	isBaseline    bool
	isExtra       bool // its figures get rows of their own, without targets
}

// comparedBuilds returns this checkout and the latest release, in that order.
func comparedBuilds(b *testing.B) []build {
	current, _ := harness.Build(b)
	latest := released.Latest()
	return []build{{name: "this build", program: current}, {name: latest.Version, program: latest.Program(b), isBaseline: true}}
}

// extraBuilds returns the release that -bench.also names, if any.
func extraBuilds(b *testing.B) []build {
	if *benchAlso == "" {
		return nil
	}

	i := slices.IndexFunc(released.All, func(r released.Release) bool { return r.Version == *benchAlso })
	if i < 0 {
		b.Fatalf("there is no release %q", *benchAlso)
	}
	return []build{{name: *benchAlso, program: released.All[i].Program(b), isExtra: true}}
}

// busyScenarios use all of the machine, so they run one after another.
var busyScenarios = []struct {
	name    string
	measure func(*results, *testing.B)
}{
	{"proxy", (*results).measureProxy},
	{"closed", (*results).measureClosedCrowd},
	{"open", (*results).measureOpenLoop},
	{"calm", (*results).measureFalseAlarms},
	{"jobs", (*results).measureLargeJobs},
	{"verify", (*results).measureRegionOverload},
	{"cost", (*results).measureSheddingCost},
}

// BenchmarkShop measures what a shop gets from a crowd. Run it with make bench-shop.
func BenchmarkShop(b *testing.B) {
	if *benchRounds == 0 {
		b.Skip("takes minutes; use make bench-shop")
	}
	selected := selectedScenarios(b)
	builds := append(comparedBuilds(b), extraBuilds(b)...)
	res := results{baselineName: released.Latest().Version}
	defer res.print()

	for range *benchRounds {
		res.measureCrowds(b, builds, selected)
	}
	if *benchPicture != "" && !b.Failed() {
		harness.NoError(b, os.WriteFile(*benchPicture, res.drawOrders(), 0o644))
	}
	reduceGC()
	for _, s := range busyScenarios {
		if !slices.Contains(selected, s.name) {
			continue
		}
		for range *benchRounds {
			b.Run(s.name, func(b *testing.B) { s.measure(&res, b) })
		}
	}
}

func selectedScenarios(b *testing.B) []string {
	var all []string
	for _, c := range shopCrowds {
		all = append(all, c.scenario)
	}
	for _, s := range busyScenarios {
		all = append(all, s.name)
	}
	if *benchOnly == "" {
		return all
	}
	selected := strings.Split(*benchOnly, ",")
	for _, name := range selected {
		if !slices.Contains(all, name) {
			b.Fatalf("there is no scenario %q; choose from %v", name, slices.Compact(all))
		}
	}
	if *benchPicture != "" && !slices.Contains(selected, sizesScenario) {
		b.Fatalf("the picture needs the scenario %q", sizesScenario)
	}
	return selected
}

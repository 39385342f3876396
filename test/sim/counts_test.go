package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// counts holds how often each kind of occurrence happened, in one run or in total.
type counts map[string]int

// requiredCounts lists the occurrences that any few hundred runs must include.
var requiredCounts = []string{
	"operations", "acknowledged", "refused", "retries", "streams", "events", "contexts by checkpoints",
	"crashes", "survivors", "drains", "handovers", "evictions", "forgotten",
	"joins", "leaves", "machines lost", "moved", "held", "released", "forwards", "unanswered", "take-overs",
	"halves", "one way", "ring", "isolated", "flickers", "resets", "stalls",
	"outages", "restarts of all", "newcomers in an outage", "hangs", "unsure", "loads", "stale", "gaps", "commits", "gone back",
	"regions cut off", "regions cut one way", "stranded", "regions lost", "databases wiped", "elections", "remote links",
	"partial partitions", "carts found across a cut", "denials", "standby reads", "lagging standby reads",
	"crossings", "relayed", "crossings dropped", "repairs between regions", "held remotely",
	"writes confirmed by regions", "failovers", "carts lost in failovers", "carts only retained", "rolling restarts",
	"zones cut off", "writes in two zones", "default writes in two zones", "drains with local stores", "replacements of all",
	"commits out of order", "log gaps", "logs rewound", "deploys", "deploys finished", "silent writes",
	"leaps", "wrong starts", "clocks set back", "clocks set ahead", "drifts", "purges",
	"links", "frames", "lost", "duplicated", "reordered",
}

// exceptionCounts lists the cases that the checkers excuse. They are too rare to require, so exceptions_test.go scripts them.
var exceptionCounts = []string{"stale carts excused", "recoveries left to leaders"}

func (c counts) add(o counts) {
	for kind, n := range o {
		c[kind] += n
	}
}

func (c counts) String() string {
	var parts []string
	for _, kind := range slices.Concat(requiredCounts, exceptionCounts) {
		parts = append(parts, fmt.Sprintf("%d %s", c[kind], kind))
	}
	return strings.Join(parts, ", ")
}

// wantAll checks that each of the requiredCounts occurred at least once.
func (c counts) wantAll(t *testing.T) {
	for _, kind := range requiredCounts {
		if c[kind] == 0 {
			t.Errorf("no run had %s: the simulation does not exercise this case", kind)
		}
	}
}

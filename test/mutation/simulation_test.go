package mutation

import (
	"encoding/json"
	"flag"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"cartd/internal/testutil"
)

// seedsFile records the seed that last caught each bug, and the search starts there. A change to cart or gossip can alter
// a seed's run, which makes the search slower until the seeds are pinned again.
const seedsFile = "testdata/seeds.json"

var pin = flag.Bool("pin", false, "write the seeds that catch the bugs to "+seedsFile)

// TestPlantedBugs tests the simulation's checkers. Each bug must make some seed fail, in one of the intended checkers.
func TestPlantedBugs(t *testing.T) {
	testutil.SkipUnlessRelease(t)
	binary, seeds := plantAll(t).BuildTest("test/sim"), readSeeds(t)
	var mu sync.Mutex // guards seeds
	if *pin {
		t.Cleanup(func() { writeSeeds(t, seeds) })
	}
	for _, s := range simulations {
		for _, b := range s.bugs {
			first := max(1, seeds[b.name])
			t.Run(strings.ReplaceAll(b.name, " ", "-"), func(t *testing.T) {
				t.Parallel()
				seed := s.catch(t, binary, &b, first)
				mu.Lock()
				defer mu.Unlock()
				seeds[b.name] = seed
			})
		}
	}
}

func readSeeds(t *testing.T) (seeds map[string]int) {
	text, err := os.ReadFile(seedsFile)
	if err == nil {
		err = json.Unmarshal(text, &seeds)
	}
	if err != nil {
		t.Fatal(err)
	}
	return seeds
}

func writeSeeds(t *testing.T, seeds map[string]int) {
	text, err := json.MarshalIndent(seeds, "", "\t")
	if err == nil {
		err = os.WriteFile(seedsFile, append(text, '\n'), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// simulation is a test of package sim, the variables that select its runs, and the bugs that it must catch.
type simulation struct {
	test      string
	variables string
	bugs      []bug
}

// tierSeeds limits the search to the runs of a scripted test in the release tier, whichever seed is pinned. The search then
// fails if the script no longer reaches the bug, instead of finding a rare seed that no tier runs.
const tierSeeds = "FIRST=1 SEEDS=20"

var simulations = []simulation{
	{"TestSimulation", "LOG=all REGIONS=1", slices.Concat(bugs, logBugs, zoneBugs)},
	{"TestSimulation", "LOG=all REGIONS=2", slices.Concat(bugsBetweenRegions, pullBugs)},
	{"TestCustomers", "LOG=all REGIONS=2", slices.Concat(customerBugs, queueBugs)},
	{"TestFeed", "REGIONS=1", feedBugs},
	{"TestSimulation", "LOG=none REGIONS=1", indexBugs},
	{"TestSimulation", "LOG=none REGIONS=2", indexBugsBetweenRegions},
	{"TestSimulation", "LOG=all FILES=1", slices.Concat(localStoreBugs, drainBugs)},
	{"TestSimulation", "LOG=all REGIONS=3", threeRegionBugs},
	{"TestPartialPartition", "LOG=all", partialPartitionBugs},
	{"TestOutageOfOneRegion", "LOG=all", outageBugs},
	{"TestOutageWithLaggingStandby", "LOG=all", standbyBugs},
	{"TestFailoverAfterSourceIsDestroyed", "LOG=all", destroyedSourceBugs},
	{"TestZoneReturnsDuringOutage", tierSeeds, returningZoneBugs},
	{"TestZoneIsCutOff", tierSeeds, cutOffZoneBugs},
}

var verdict = regexp.MustCompile(`seed (\d+): ([a-z-]+): .*`)

// catch returns the first seed that fails with a bug. The rarest bugs show in less than 1% of seeds.
func (s simulation) catch(t *testing.T, binary string, b *bug, first int) (seed int) {
	run := exec.Command(binary, "-test.run=^"+s.test+"$")
	run.Dir = t.TempDir()
	run.Env = append(os.Environ(), "PLANTED="+b.name, "FAULT="+b.fault, "FIRST="+strconv.Itoa(first), "SEEDS=1000", "FAILURES=1")
	run.Env = append(run.Env, strings.Fields(s.variables)...)
	out, err := run.CombinedOutput()
	if err == nil {
		t.Fatal("no seed fails")
	}
	found := verdict.FindStringSubmatch(string(out))
	switch {
	case found == nil:
		t.Fatalf("%v: %s", err, out)
	case !slices.Contains(b.checkers, found[2]):
		t.Fatalf("caught by a checker other than %v: %s", b.checkers, found[0])
	}
	t.Log(found[0])
	seed, _ = strconv.Atoi(found[1]) // the pattern matches only digits
	if seed != first {
		t.Logf("the search began at seed %d; run with -pin to shorten it", first)
	}
	return seed
}

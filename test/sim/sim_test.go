package sim

import (
	"io"
	"os"
	"runtime/debug"
	"strconv"
	"testing"
	"time"

	"go.uber.org/goleak"

	"cartd/internal/testutil"
)

func TestMain(m *testing.M) {
	debug.SetGCPercent(1000) // the live heap is small, so collect less often
	goleak.VerifyTestMain(m)
}

// number returns the numeric value of the environment variable name, or otherwise if it is not set.
func number(t *testing.T, name string, otherwise uint64) uint64 {
	text, found := os.LookupEnv(name)
	if !found {
		return otherwise
	}
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return n
}

func TestSimulation(t *testing.T) {
	if sum, complete := simulate(t, 200, func(*world) {}); complete {
		sum.wantAll(t)
	}
}

func TestLargeRegion(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Setenv("NODES", "30")
	simulate(t, testutil.Size[uint64](2, 20), func(*world) {})
}

// Some run must replace a crashed process while a survivor is still the only holder of a write. That is too rare to
// expect in any 200 seeds, so this test searches for it.
func TestSomeRunHasAReplacement(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Setenv("FAULT", "restart all")
	t.Setenv("REGIONS", "1")
	const first = 61 // earlier seeds have no such replacement
	for seed := uint64(first); seed < first+1000; seed++ {
		w := newWorld(t, seed, nil)
		if failure := w.run(); failure != "" {
			t.Fatalf("seed %d: %s", seed, failure)
		}
		if w.count["replaced"] > 0 {
			return
		}
	}
	t.Error("no run replaced a crashed process before its writes were fully replicated again")
}

// simulate runs SEEDS seeds starting at FIRST, or only SEED, and stops after FAILURES failures. usual is the number of
// seeds in a full-size run. It returns the summed counts, and whether the runs were numerous and varied enough that
// every kind of occurrence is expected.
func simulate(t *testing.T, usual uint64, prepare func(*world)) (sum counts, complete bool) {
	// TEST_SIZE does not apply, because only a full-size run can check that every kind of occurrence happens.
	fallback := usual
	if !testutil.Long() || testutil.Race {
		fallback = max(usual/50, 1)
	}
	first, seeds, maxFailures := number(t, "FIRST", testutil.Seed(t)), number(t, "SEEDS", fallback), number(t, "FAILURES", 3)
	var out io.Writer
	if replay := !testutil.DefaultSeeds() && !testutil.RandomSeeds(); replay {
		seeds = 1
		if testing.Verbose() {
			out = os.Stdout
		}
	}
	sum = counts{}
	var slowest time.Duration
	began := time.Now()
	failed := uint64(0)
	for seed := first; seed < first+seeds && failed < maxFailures; seed++ {
		w := newWorld(t, seed, out)
		prepare(w)
		failure := w.run()
		sum.add(w.count)
		slowest = max(slowest, w.slowest)
		if failure == "" {
			continue
		}
		failed++
		if out == nil {
			t.Log("the end of the trace:\n" + w.log.String())
		}
		t.Errorf("seed %d: %s\nreplay: SEED=%d go test ./test/sim -run %s -count=1 -v", seed, failure, seed, t.Name())
	}
	t.Logf("%d seeds in %v, slowest convergence %v: %v", seeds, time.Since(began).Round(time.Millisecond), slowest, sum)
	unrestricted := number(t, "REGIONS", 0) == 0 && number(t, "FILES", 0) == 0 && os.Getenv("LOG") == "" && number(t, "NODES", 0) == 0
	return sum, seeds >= usual && failed == 0 && unrestricted && testutil.DefaultSeeds()
}

// TestOneSeedOneTrace checks determinism: running a seed twice must produce the same trace.
func TestOneSeedOneTrace(t *testing.T) {
	for _, seed := range testutil.InDefaultTier([]uint64{2}, []uint64{1, 2, 3, 4, 5}) {
		var traces [2]uint64
		for i := range traces {
			w := newWorld(t, seed, nil)
			w.run()
			w.trace("%d steps, %d", w.steps, w.rand.Uint64())
			traces[i] = w.log.hash.Sum64()
		}
		if traces[0] != traces[1] {
			t.Errorf("seed %d produced two different traces", seed)
		}
	}
}

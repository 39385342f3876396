package compare

import (
	"flag"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/HdrHistogram/hdrhistogram-go"

	"cartd/internal/cartload/result"
	"cartd/internal/testutil"
)

var pairs = flag.Int("pairs", 10, "number of pairs of equal runs to compare for each shape")

// simulate returns runs of 400 requests per second, of which 1 % fail. As on a real machine, latency drifts from second
// to second, and each run has its own baseline.
func simulate(random *rand.Rand, runs, seconds int, ms float64) (all []*result.Result) {
	for range runs {
		r := &result.Result{DueSeconds: float64(seconds), Requests: int64(400 * seconds), Setup: result.Setup{"mix": "add=100"}}
		whole := hdrhistogram.New(1, 100_000, 3)
		level, drift := 0.03*random.NormFloat64(), 0.05*random.NormFloat64()
		for i := range seconds {
			s, h := result.Second{Until: float64(i + 1), Took: 1}, hdrhistogram.New(1, 100_000, 3)
			drift = 0.6*drift + 0.04*random.NormFloat64()
			for range 400 {
				_ = h.RecordValue(int64(1000 * ms * math.Exp(level+drift+0.3*random.NormFloat64())))
				if random.IntN(100) == 0 {
					s.Failed++
				}
			}
			s.Answered, s.Histogram = 400-s.Failed, result.NewDistribution(h).Histogram
			r.Answered += s.Answered
			r.Timeline = append(r.Timeline, s)
			whole.Merge(h)
		}
		r.All = result.NewDistribution(whole)
		all = append(all, r)
	}
	return all
}

func TestEqualRunsSeldomDiffer(t *testing.T) {
	testutil.SkipUnlessLong(t)
	random := rand.New(rand.NewPCG(1, 2))
	for _, shape := range []struct{ runs, seconds int }{{1, 1}, {1, 3}, {1, 6}, {1, 30}, {2, 2}, {3, 1}, {5, 1}} {
		differ := 0
		for range *pairs {
			c, err := Runs(simulate(random, shape.runs, shape.seconds, 1), simulate(random, shape.runs, shape.seconds, 1), nil)
			if err != nil || c.Warnings != nil {
				t.Fatal(c, err)
			}
			if slices.ContainsFunc(c.Changes, Change.Differs) {
				differ++
			}
		}
		t.Logf("%+v: %d of %d differ", shape, differ, *pairs)
		if differ*100 > 12**pairs {
			t.Fail()
		}
	}
}

func TestThresholds(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	before, after := simulate(random, 5, 1, 1), simulate(random, 5, 1, 1.5)
	for text, want := range map[string]Ruling{
		"p99>+10%": Exceeded, "p95 > 10%": Exceeded, "p50>+0.2ms": Exceeded, "p50>+2ms": Passed, "p99>+90%": Passed, "p99<-10%": Passed,
		"rate<-5%": Passed, "err>+0%": Passed, "p99.9>+10%": Undecided, "cpu>+10%": Undecided,
	} {
		thresholds, err := ParseThresholds([]string{text})
		if err != nil {
			t.Fatal(err)
		}
		for runs, want := range map[int]Ruling{5: want, 1: Undecided} {
			c, err := Runs(before[:runs], after[:runs], thresholds)
			if err != nil {
				t.Fatal(err)
			}
			if got, why := c.Judge(thresholds[0]); got != want {
				t.Errorf("%d runs: %s", runs, why)
			}
		}
	}
	for _, text := range []string{"", "p99", "p99<20ms", "p99>20ms", "p99>+10", "p100>+1%", "rate>+1ms", "rate<5%"} {
		if _, err := ParseThresholds([]string{text}); err == nil {
			t.Errorf("%q was accepted, want an error", text)
		}
	}
}

func TestStudent(t *testing.T) {
	for _, z := range [][3]float64{{0.95, 2, 4.303}, {0.95, 8, 2.306}, {0.99, 4, 4.604}, {0.99, 120, 2.617}} {
		if got := student(z[0], z[1]); math.Abs(got-z[2]) > 0.01 {
			t.Errorf("%v: %v", z, got)
		}
	}
}

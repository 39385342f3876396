package testutil

import (
	"math/bits"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestSeeds(t *testing.T) {
	for setting, want := range map[string][]uint64{"": {1, 2, 3}, "17": {17}} {
		t.Setenv(seedVariable, setting)
		if got := Seeds(t, 3); !slices.Equal(got, want) {
			t.Errorf("SEED=%s: got %v, want %v", setting, got, want)
		}
	}

	t.Setenv(seedVariable, "random")
	var first, second []uint64
	synctest.Test(t, func(t *testing.T) { first = Seeds(t, 3) })
	synctest.Test(t, func(t *testing.T) { second = Seeds(t, 3) })
	if len(first) != 3 || slices.Equal(first, second) {
		t.Errorf("SEED=random: got %v and %v, want three new seeds in each run", first, second)
	}
}

func TestOneSeedReplaysTheWholeTest(t *testing.T) {
	t.Setenv(seedVariable, "random")
	want := Seed(t)
	check := func(t *testing.T) {
		if got := Seed(t); got != want {
			t.Errorf("got seed %d after %d", got, want)
		}
	}

	check(t)
	synctest.Test(t, check)
	t.Run("a/subtest", check)
}

// errorRecorder notes an error instead of failing the test.
type errorRecorder struct {
	testing.TB
	failed bool
}

func (r *errorRecorder) Errorf(string, ...any) { r.failed = true }

func TestMedianToleratesOneBadRunOfThree(t *testing.T) {
	for badRuns := range uint(8) { // one bit for each run
		recorder := &errorRecorder{TB: t}
		remaining := badRuns
		WantMedianWithin(recorder, 0, "wait", func(*rand.Rand) time.Duration {
			wait := time.Duration(remaining & 1)
			remaining >>= 1
			return wait
		})

		if want := bits.OnesCount(badRuns) > 1; recorder.failed != want {
			t.Errorf("bad runs %03b: failed is %t, want %t", badRuns, recorder.failed, want)
		}
	}
}

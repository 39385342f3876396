package testutil

import (
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

const (
	seedVariable = "SEED"
	defaultSeed  = 1
)

// DefaultSeeds reports whether SEED is unset. Only the default seeds are known to reach every case that a test counts.
func DefaultSeeds() bool { return os.Getenv(seedVariable) == "" }

// RandomSeeds reports whether SEED is "random", as in make stress.
func RandomSeeds() bool { return os.Getenv(seedVariable) == "random" }

// Seed returns the seed of a random test. By default it is fixed, so that an old fault does not fail an unrelated change.
// SEED=random draws and logs a new one for each test, and SEED=17 replays that one. The result is never 0.
func Seed(tb testing.TB) uint64 {
	tb.Helper()
	if DefaultSeeds() {
		return defaultSeed
	}
	if RandomSeeds() {
		return randomSeed(tb)
	}
	text := os.Getenv(seedVariable)
	seed, err := strconv.ParseUint(text, 10, 64)
	if err != nil || seed == 0 {
		tb.Fatalf(`SEED is %q, want a positive number or "random"`, text)
	}
	return seed
}

var (
	drawnMu sync.Mutex
	drawn   = make(map[string]uint64) // the random seeds of running tests, by name
)

// randomSeed draws a seed, unless the test or one of its parents has one already: SEED can replay only a single number.
func randomSeed(tb testing.TB) uint64 {
	tb.Helper()
	drawnMu.Lock()
	defer drawnMu.Unlock()

	name := tb.Name()
	for owner, seed := range drawn {
		if strings.HasPrefix(name+"/", owner+"/") {
			return seed
		}
	}

	seed := 1 + rand.Uint64N(1e12)
	tb.Logf("SEED=%d", seed)

	drawn[name] = seed
	tb.Cleanup(func() {
		drawnMu.Lock()
		defer drawnMu.Unlock()
		delete(drawn, name)
	})
	return seed
}

// Seeds returns n consecutive seeds that start at [Seed], or only that seed if it is being replayed.
func Seeds(tb testing.TB, n int) []uint64 {
	tb.Helper()
	first := Seed(tb)
	if !DefaultSeeds() && !RandomSeeds() {
		return []uint64{first}
	}
	seeds := make([]uint64, n)
	for i := range seeds {
		seeds[i] = first + uint64(i)
	}
	return seeds
}

// Rand returns a generator that starts from [Seed]. It is safe for concurrent use.
func Rand(tb testing.TB) *rand.Rand {
	tb.Helper()
	return rand.New(&lockedSource{source: rand.NewPCG(Seed(tb), 0)})
}

// WantMedianWithin fails the test if the median of three runs of a random process exceeds limit, so that one unlucky run
// fails no test. The runs share a generator, and therefore differ.
func WantMedianWithin(tb testing.TB, limit time.Duration, name string, run func(*rand.Rand) time.Duration) {
	tb.Helper()
	random := Rand(tb)

	results := []time.Duration{run(random), run(random)}
	if slices.Max(results) <= limit {
		return // no third result could move the median above the limit
	}

	results = append(results, run(random))
	slices.Sort(results)
	if results[1] > limit {
		tb.Errorf("%s: got %v, want a median of at most %v", name, results, limit)
	}
}

type lockedSource struct {
	mu     sync.Mutex
	source rand.Source
}

func (s *lockedSource) Uint64() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.source.Uint64()
}

// Duration returns a random duration in [0, limit).
func Duration(random *rand.Rand, limit time.Duration) time.Duration {
	return time.Duration(random.Int64N(int64(limit)))
}

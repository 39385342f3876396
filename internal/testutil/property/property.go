// Package property runs rapid's property tests with the seed of [testutil.Seed].
package property

import (
	"flag"
	"strconv"
	"sync"
	"testing"

	"pgregory.net/rapid"

	"cartd/internal/testutil"
)

// Check is like [rapid.Check], but repeatable.
func Check(t *testing.T, property func(*rapid.T)) {
	t.Helper()
	SetSeed(t)
	rapid.Check(t, property)
}

// seeded guards rapid's seed, which is a global flag that parallel tests read.
var seeded sync.Once

// SetSeed sets the seed of all later checks, unless -rapid.seed has set it. Call it before a suite that uses rapid directly.
func SetSeed(t *testing.T) {
	t.Helper()
	if testutil.RandomSeeds() {
		return // rapid draws a seed for each check, and prints it on failure
	}
	seed := strconv.FormatUint(testutil.Seed(t), 10)
	seeded.Do(func() {
		value := flag.Lookup("rapid.seed").Value
		if value.String() != "0" {
			return
		}
		if err := value.Set(seed); err != nil {
			t.Fatal(err)
		}
	})
}

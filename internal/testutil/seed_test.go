package testutil

import (
	"slices"
	"testing"
	"testing/synctest"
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

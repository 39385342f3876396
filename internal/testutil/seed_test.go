package testutil

import (
	"slices"
	"testing"
)

func TestSeeds(t *testing.T) {
	for setting, want := range map[string][]uint64{"": {1, 2, 3}, "17": {17}} {
		t.Setenv(seedVariable, setting)
		if got := Seeds(t, 3); !slices.Equal(got, want) {
			t.Errorf("SEED=%s: got %v, want %v", setting, got, want)
		}
	}

	t.Setenv(seedVariable, "random")
	first, second := Seeds(t, 3), Seeds(t, 3)
	if len(first) != 3 || slices.Equal(first, second) {
		t.Errorf("SEED=random: got %v and %v, want three new seeds each time", first, second)
	}
}

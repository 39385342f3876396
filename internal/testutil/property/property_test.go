package property

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"cartd/internal/testutil"
)

func TestChecksRepeatUnlessSeedsAreRandom(t *testing.T) {
	draw := func() (values []int) {
		Check(t, func(t *rapid.T) { values = append(values, rapid.Int().Draw(t, "value")) })
		return values
	}
	first, second := draw(), draw()
	if got, want := slices.Equal(first, second), !testutil.RandomSeeds(); got != want {
		t.Errorf("two checks drew the same values: %v, want %v", got, want)
	}
}

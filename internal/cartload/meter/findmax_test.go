package meter

import (
	"errors"
	"testing"

	"cartd/internal/cartload/driver"
)

func TestFindMax(t *testing.T) {
	for _, test := range []struct {
		name        string
		from, limit float64 // the initial rate, and the lowest rate that fails
		hiccup      int     // number of a probe that fails at any rate
		least, most float64
	}{
		{"above", 100, 7300, 0, 6900, 7300},
		{"below", 5000, 130, 0, 120, 130},
		{"noisy neighbor", 100, 7300, 3, 6900, 7300},
		{"limit just above the start", 100, 101, 0, 95, 101},
		{"none", 100, 0, 0, 0, 0},
		{"no limit", 100, 1e12, 0, driver.MaxRate, driver.MaxRate},
	} {
		probes := 0
		got, err := FindMax(test.from, 0.05, 2, func(rate float64) (bool, error) {
			probes++
			return rate < test.limit && probes != test.hiccup, nil
		})
		if err != nil || got < test.least || got > test.most || probes > 50 {
			t.Errorf("%s: %v after %d probes, %v", test.name, got, probes, err)
		}
	}
	// A rate that passes once but fails its confirmation is not the result.
	held := make(map[float64]int)
	got, err := FindMax(1000, 0.05, 2, func(rate float64) (bool, error) {
		held[rate]++
		return rate < 500 || rate < 4000 && held[rate] == 1, nil
	})
	if err != nil || got >= 500 || got < 450 {
		t.Errorf("%v, %v", got, err)
	}
	stop := errors.New("stop")
	if _, err := FindMax(1, 0.05, 2, func(float64) (bool, error) { return false, stop }); !errors.Is(err, stop) {
		t.Error(err)
	}
}

package meter

import (
	"math"

	"cartd/internal/cartload/driver"
)

// FindMax returns the highest rate for which hold returns true, to within the relative precision. It returns 0 if even
// one request per second fails. A rate fails only if it fails twice in a row, and the final rate must pass
// confirmations more times.
func FindMax(from, precision float64, confirmations int, hold func(rate float64) (bool, error)) (float64, error) {
	holds := func(rate float64) (bool, error) {
		held, err := hold(rate)
		if held || err != nil {
			return held, err
		}
		return hold(rate)
	}
	good, bad := 0.0, math.Inf(1)
	for rate := from; ; {
		held, err := holds(rate)
		if err != nil {
			return 0, err
		}
		if held {
			good = rate
		} else {
			bad = rate
		}
		switch {
		case good == 0 && bad <= 1, good == driver.MaxRate:
			return good, nil
		case good == 0:
			rate = max(1, bad/2)
		case math.IsInf(bad, 1):
			rate = min(driver.MaxRate, good*2)
		case bad > good*(1+precision):
			rate = math.Sqrt(good * bad)
		default:
			confirmed, err := confirm(good, confirmations, holds)
			if confirmed || err != nil {
				return good, err
			}
			bad, good = good, 0
			rate = max(1, bad/(1+precision))
		}
	}
}

// confirm reports whether a rate passes the given number of further probes.
func confirm(rate float64, times int, holds func(float64) (bool, error)) (bool, error) {
	for range times {
		if held, err := holds(rate); !held || err != nil {
			return false, err
		}
	}
	return true, nil
}

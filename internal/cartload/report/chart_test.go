package report

import (
	"math"
	"strings"
	"testing"
)

func TestScales(t *testing.T) {
	labels := func(ticks []tick) (s string) {
		for _, z := range ticks {
			s += z.Label + " "
		}
		return strings.TrimSpace(s)
	}
	for to, want := range map[float64]string{1: "0 0.2 0.4 0.6 0.8 1", 25: "0 5 10 15 20 25", 1600: "0 200 400 600 800 1000 1200 1400 1600", 0.07: "0 0.01 0.02 0.03 0.04 0.05 0.06 0.07"} {
		s, ticks := linear(to, 100, plain)
		if got := labels(ticks); got != want || s.at(to) != 100 || s.at(0) != 0 {
			t.Errorf("to %v: %s", to, got)
		}
	}
	s, ticks := logarithmic(0.3, 45, 90, milliseconds)
	if got := labels(ticks); got != "0.1 ms 1 ms 10 ms 100 ms" || s.at(0) != 0 || math.Abs(s.at(100)-90) > 1e-9 {
		t.Errorf("%s", got)
	}
}

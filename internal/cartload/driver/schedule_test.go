package driver

import (
	"math"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestParseStages(t *testing.T) {
	got, err := ParseStages("0:1k:30s,1k:1.5k:1m,0.5:0:100ms")
	want := []Stage{{0, 1000, 30 * time.Second}, {1000, 1500, time.Minute}, {0.5, 0, 100 * time.Millisecond}}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("%v, %v", got, err)
	}
	for text, why := range map[string]string{
		"": "FROM:TO:DURATION", "1:2": "FROM:TO:DURATION", "1:2:3s:4": "FROM:TO:DURATION", "1:2:3s,": "FROM:TO:DURATION",
		"x:2:3s": `"x" is not a rate`, "1:-2:3s": `"-2" is not a rate`, "NaN:1:1s": "not a rate", "Inf:1:1s": "not a rate", "1:99999k:1s": "not a rate",
		"1:2:3": `"3" is not a duration`, "1:2:0s": "not a duration", "1:2:-1s": "not a duration",
	} {
		if _, err := ParseStages(text); err == nil || !strings.Contains(err.Error(), why) {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestArrivals(t *testing.T) {
	ramp := Schedule{Stages: []Stage{{0, 100, 10 * time.Second}, {100, 100, 5 * time.Second}, {0, 0, time.Second}, {100, 0, 2 * time.Second}}}
	var perSecond [18]int
	last := time.Duration(-1)
	for at := range ramp.Arrivals() {
		if at <= last {
			t.Fatalf("%v after %v", at, last)
		}
		last = at
		perSecond[at/time.Second]++
	}
	want := []int{5, 15, 25, 35, 45, 55, 65, 75, 85, 95, 100, 100, 100, 100, 100, 0, 75, 25}
	for i, n := range perSecond {
		if n < want[i]-1 || n > want[i]+1 {
			t.Errorf("second %d: %d requests, want %d", i, n, want[i])
		}
	}
	if ramp.Duration() != 18*time.Second {
		t.Error(ramp.Duration())
	}
}

// Poisson arrivals have the same mean rate as constant ones. Their gaps are exponential, so the standard deviation
// equals the mean.
func TestPoisson(t *testing.T) {
	s := Schedule{Stages: []Stage{{1000, 1000, 100 * time.Second}}, Poisson: true, Seed: 7}
	all := slices.Collect(s.Arrivals())
	if n := float64(len(all)); math.Abs(n-100_000) > 5*math.Sqrt(100_000) {
		t.Errorf("%v requests", n)
	}
	var squares float64
	for i, at := range all[1:] {
		gap := (at - all[i]).Seconds() * 1000
		squares += (gap - 1) * (gap - 1)
	}
	if deviation := math.Sqrt(squares / float64(len(all))); math.Abs(deviation-1) > 0.05 {
		t.Errorf("gaps of 1 ms deviate by %v ms", deviation)
	}
	if !slices.Equal(all, slices.Collect(s.Arrivals())) {
		t.Error("the same seed gave a different sequence")
	}
	s.Seed++
	if slices.Equal(all, slices.Collect(s.Arrivals())) {
		t.Error("a different seed gave the same sequence")
	}
}

func TestParseRate(t *testing.T) {
	for text, want := range map[string]float64{"1.001k": 1001, "2K": 2000, "1m": 1e6, "1k/s": 1000, "600/m": 10, "36k/h": 10} {
		if got, err := ParseRate(text); err != nil || got != want {
			t.Errorf("%s: %v, %v", text, got, err)
		}
	}
	for _, text := range []string{"k", "1/", "1/day", "0/day", "1kk", "1,5k"} {
		if got, err := ParseRate(text); err == nil {
			t.Errorf("%s: %v", text, got)
		}
	}
}

func TestFirst(t *testing.T) {
	for _, poisson := range []bool{false, true} {
		whole := Schedule{Stages: []Stage{{0, 70, time.Second}, {70, 70, time.Hour}}, Poisson: poisson}
		for n := range 100 {
			first := whole.First(int64(n + 1))
			if got := slices.Collect(first.Arrivals()); len(got) != n+1 || first.Duration() <= got[n] || first.Duration() > got[n]+time.Second {
				t.Fatalf("the first %d: %d in %v", n+1, len(got), first.Duration())
			}
		}
	}
}

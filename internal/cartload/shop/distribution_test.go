package shop

import (
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

func TestDistribution(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for _, test := range []struct {
		odds distribution
		want []float64 // probabilities
	}{
		{newDistribution([]float64{0, 3, 0, 1, 0}), []float64{0, 0.75, 0, 0.25, 0}},
		{zipf(4, 0), []float64{0.25, 0.25, 0.25, 0.25}},
		{zipf(3, 1), []float64{6.0 / 11, 3.0 / 11, 2.0 / 11}},
	} {
		const n = 100_000
		got := make([]float64, len(test.want))
		for range n {
			got[test.odds.draw(random)] += 1.0 / n
		}
		for i, want := range test.want {
			if math.Abs(got[i]-want) > 0.01 || want == 0 && got[i] > 0 {
				t.Errorf("shares %.3f, want %.3f", got, test.want)
				break
			}
		}
	}
}

func TestParseWeights(t *testing.T) {
	names := []string{"browse", "add", "clear"}
	if got, err := ParseWeights("add=1,browse=2.5", names); err != nil || !slices.Equal(got, []float64{2.5, 1, 0}) {
		t.Errorf("%v, %v", got, err)
	}
	for text, why := range map[string]string{
		"": `"" is not one of browse, add, clear`, "buy=1": `"buy" is not one of`, "add": "is not NAME=WEIGHT", "add=x": "is not NAME=WEIGHT",
		"add=-1": "is not NAME=WEIGHT", "add=NaN": "is not NAME=WEIGHT", "add=1,add=2": "twice", "add=0": "no weight above 0",
	} {
		if _, err := ParseWeights(text, names); err == nil || !strings.Contains(err.Error(), why) {
			t.Errorf("%q: %v", text, err)
		}
	}
}

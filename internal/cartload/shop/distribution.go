package shop

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"sort"
	"strings"

	"cartd/internal/cartload/driver"
)

// distribution is a discrete probability distribution over 0 to len-1, stored as cumulative weights.
type distribution []float64

func newDistribution(weights []float64) distribution {
	o := slices.Clone(weights)
	for i := range o[1:] {
		o[i+1] += o[i]
	}
	return o
}

// zipf returns a distribution over n items in which the k-th has a weight of 1/k^skew. A skew of 0 is uniform. With a
// skew of 1, the first item is twice as likely as the second.
func zipf(n int, skew float64) distribution {
	weights := make([]float64, n)
	for i := range weights {
		weights[i] = math.Pow(float64(i+1), -skew)
	}
	return newDistribution(weights)
}

func (o distribution) draw(random *rand.Rand) int {
	x := random.Float64() * o[len(o)-1]
	return sort.Search(len(o), func(i int) bool { return o[i] > x })
}

// ParseWeights parses a list such as browse=3,add=1 and returns one weight per name. Omitted names get 0.
func ParseWeights(text string, names []string) ([]float64, error) {
	weights := make([]float64, len(names))
	named := make([]bool, len(names))
	var all float64
	for part := range strings.SplitSeq(text, ",") {
		name, number, _ := strings.Cut(part, "=")
		i := slices.Index(names, strings.TrimSpace(name))
		weight, err := driver.ParseNumber(number)
		inRange := weight >= 0 && weight <= 1e9 // false for NaN
		switch {
		case i < 0:
			return nil, fmt.Errorf("%q is not one of %s", name, strings.Join(names, ", "))
		case named[i]:
			return nil, fmt.Errorf("%q is given twice", name)
		case err != nil || !inRange:
			return nil, fmt.Errorf("%q is not NAME=WEIGHT, such as %s=3", part, name)
		}
		weights[i], named[i] = weight, true
		all += weight
	}
	if all == 0 {
		return nil, fmt.Errorf("%q has no weight above 0", text)
	}
	return weights, nil
}

// shares formats weights as percentages, so that equivalent lists compare equal.
func shares(weights []float64, names []string) string {
	all := newDistribution(weights)[len(weights)-1]
	var parts []string
	for i, weight := range weights {
		if weight > 0 {
			parts = append(parts, fmt.Sprintf("%s=%.4g", names[i], 100*weight/all))
		}
	}
	return strings.Join(parts, ",")
}

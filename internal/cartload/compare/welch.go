package compare

import (
	"math"
	"slices"
)

// estimate is a mean, with the variance of that mean as so many samples show it.
type estimate struct{ mean, variance, samples float64 }

// welch returns the interval in which the difference of two means lies, with some confidence, whatever the variance of each.
func welch(a, b estimate, confidence float64) (low, high float64) {
	difference, variance := b.mean-a.mean, a.variance+b.variance
	if variance == 0 {
		return difference, difference
	}
	freedom := variance * variance / (a.variance*a.variance/(a.samples-1) + b.variance*b.variance/(b.samples-1))
	margin := student(confidence, freedom) * math.Sqrt(variance)
	return difference - margin, difference + margin
}

// student returns the t between whose negative and itself a share of Student's distribution lies. With t = √ν·tan θ the density is
// in proportion to cos θ to the power of ν−1, which is smooth and has an end, and so is easily summed.
func student(share, freedom float64) float64 {
	const steps = 4000
	const step = math.Pi / 2 / steps
	var area [steps + 1]float64 // up to each step
	for i := range steps {
		area[i+1] = area[i] + math.Pow(math.Cos((float64(i)+0.5)*step), freedom-1)
	}
	i, _ := slices.BinarySearch(area[:], share*area[steps])
	return math.Sqrt(freedom) * math.Tan(float64(i)*step)
}

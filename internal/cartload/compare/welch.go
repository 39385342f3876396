package compare

import (
	"math"
	"slices"
)

// estimate is a sample mean, the variance of that mean, and the number of samples.
type estimate struct{ mean, variance, samples float64 }

// welch returns Welch's confidence interval for b.mean − a.mean. It does not assume equal variances.
func welch(a, b estimate, confidence float64) (low, high float64) {
	difference, variance := b.mean-a.mean, a.variance+b.variance
	if variance == 0 {
		return difference, difference
	}
	freedom := variance * variance / (a.variance*a.variance/(a.samples-1) + b.variance*b.variance/(b.samples-1))
	margin := student(confidence, freedom) * math.Sqrt(variance)
	return difference - margin, difference + margin
}

// student returns the t for which [−t, t] contains the given share of Student's t-distribution. It substitutes t =
// √ν·tan θ, which makes the density proportional to cos(θ)^(ν−1). That function is smooth on a finite interval, so it
// is easy to integrate numerically.
func student(share, freedom float64) float64 {
	const steps = 4000
	const step = math.Pi / 2 / steps
	var area [steps + 1]float64 // cumulative integral at each step
	for i := range steps {
		area[i+1] = area[i] + math.Pow(math.Cos((float64(i)+0.5)*step), freedom-1)
	}
	i, _ := slices.BinarySearch(area[:], share*area[steps])
	return math.Sqrt(freedom) * math.Tan(float64(i)*step)
}

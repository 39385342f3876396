package shop

import (
	"math"
	"testing"
	"time"

	"cartd/internal/cartload/endpoint"
	"cartd/internal/cartload/result"
)

// Consecutive request numbers must give statistically independent choices.
func TestPlan(t *testing.T) {
	o := Options{Carts: 10, MinLines: 1, MaxLines: 1, CartWrites: 1, Products: 10, Mix: []float64{2, 1, 1, 0, 0}, Weights: []float64{1}, Seed: 3}
	s := newShop(o, endpoint.Servers{Regions: []endpoint.Region{{Targets: []string{"http://a"}}}}).senders(1, time.Second)[0]
	const n = 200_000
	var both [3][10]float64 // counts by kind and shopper
	for i := range uint64(n) {
		v := s.plan(i)
		both[v.kind][v.shopper]++
	}
	for kind, shoppers := range both {
		for shopper, got := range shoppers {
			if want := n / 10 * []float64{0.5, 0.25, 0.25}[kind]; math.Abs(got-want) > 5*math.Sqrt(want) {
				t.Errorf("shopper %d does %s %v times, want %v", shopper, result.KindNames[kind], got, want)
			}
		}
	}
}

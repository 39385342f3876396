package stored

import (
	"bytes"
	"slices"
	"testing"

	"cartd/cart/rules"
)

// TestEstimate checks that the estimate is close to the true counts, even if some id prefixes are more frequent than
// others.
func TestEstimate(t *testing.T) {
	for name, test := range map[string]struct {
		carts  int
		uneven bool
		exact  bool
	}{
		"none":     {0, false, true},
		"a few":    {countedCarts - 1, true, true},
		"many":     {50_000, false, false},
		"unevenly": {50_000, true, false},
	} {
		t.Run(name, func(t *testing.T) {
			ids := make([]rules.ID, test.carts)
			expired := make(map[rules.ID]bool)
			for i := range ids {
				ids[i] = rules.NewID()
				if test.uneven && i%2 == 0 {
					ids[i][0] &^= 0x10 // half of the slots get three quarters of the carts
				}
				expired[ids[i]] = i%10 < 3
			}
			slices.SortFunc(ids, func(a, b rules.ID) int { return bytes.Compare(a[:], b[:]) })
			n, all, err := Estimate(func(after rules.ID, limit int) (s Sample, _ error) {
				i, _ := slices.BinarySearchFunc(ids, after, func(a, b rules.ID) int { return bytes.Compare(a[:], b[:]) })
				for _, id := range ids[i:min(i+limit, len(ids))] {
					s.Add(id[:], expired[id])
				}
				return s, nil
			})
			want := test.carts * 3 / 10
			if test.exact {
				want = 0
				for _, is := range expired {
					if is {
						want++
					}
				}
			}
			tolerance := 0.25
			if test.exact {
				tolerance = 0
			}
			t.Logf("estimated %d of %d, actual %d of %d", n, all, want, test.carts)
			if relativeError(n, want) > tolerance || relativeError(all, test.carts) > tolerance || err != nil {
				t.Errorf("got %d of %d, %v; want an estimate within the tolerance", n, all, err)
			}
		})
	}
}

// relativeError returns the difference between got and want as a fraction of want.
func relativeError(got, want int) float64 {
	return float64(max(got, want)-min(got, want)) / float64(max(1, want))
}

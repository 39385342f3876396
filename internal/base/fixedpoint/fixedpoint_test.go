package fixedpoint

import (
	"math"
	"testing"
)

func TestFormat(t *testing.T) {
	for _, c := range []struct {
		n      int64
		places int
		want   string
	}{
		{1250, 2, "12.50"},
		{5, 2, "0.05"},
		{-5, 3, "-0.005"},
		{0, 2, "0.00"},
		{0, 0, "0"},
		{1400, 0, "1400"},
		{math.MinInt64, 2, "-92233720368547758.08"},
	} {
		if got := Format(c.n, c.places); got != c.want {
			t.Errorf("Format(%d, %d) = %q, want %q", c.n, c.places, got, c.want)
		}
	}
}

package rules

import (
	"slices"
	"testing"
)

func TestLimitedSKUs(t *testing.T) {
	var c *Catalogue
	want := func(after string, n int, skus ...string) {
		t.Helper()
		got := c.LimitedSKUs(after, n)
		if !slices.Equal(got, skus) {
			t.Errorf("got %q for %d SKUs after %q, want %q", got, n, after, skus)
		}
		clear(got) // the caller owns the result
	}
	want("", 5)
	c = new(Catalogue)
	want("", 5)

	for _, sku := range []string{"F", "B", "D", "B"} {
		c.LimitSales(sku, 1)
	}
	want("", 5, "B", "D", "F")
	want("", 2, "B", "D")
	want("B", 1, "D")
	want("C", 5, "D", "F") // a reload has removed the cursor's product
	want("F", 5)
	want("", 0)

	c.LimitSales("A", 1)
	want("", 2, "A", "B")
}

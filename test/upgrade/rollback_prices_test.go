//go:build release

package upgrade

import (
	"slices"
	"testing"

	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/released"
	"cartd/test/internal/harness"
)

// TestUpgradeRollbackHeldPrice checks that this build and a release keep each other's held prices, and reprice
// other lines. It is not a story, because it changes the products file together with the release.
func TestUpgradeRollbackHeldPrice(t *testing.T) { forReleasesSince(t, released.Fourth, testHeldPrice) }

func testHeldPrice(t *testing.T, release released.Release) {
	m := harness.NewMerchant(t)
	args := m.Args("--data-dir", t.TempDir())
	d := &standalone{t: t}
	sellAt := func(price, program string) *harness.Process {
		d.args = slices.Concat(args, []string{"--products", filetest.New(t, "sku,price,currency\nMUG,"+price+",EUR\n")})
		return d.run(program)[0]
	}
	for _, step := range changesOf(t, release) {
		n := sellAt("10.00", step.from)
		held, following := n.Guest("EUR"), n.Guest("EUR")
		n.Insist("POST", held.Path()+"/line-items", `{"hold_price":true,`+mugs[1:], m.BackEnd...)
		n.Insist("POST", following.Path()+"/line-items", mugs, m.BackEnd...)

		n = sellAt("15.00", step.to)
		for want, c := range map[int64]harness.HeldCart{2000: held, 3000: following} {
			if quote, _ := n.Quote(c); quote.Total == nil || quote.Total.Amount != want {
				t.Errorf("after the %s, got the total %+v, want %d", step.name, quote.Total, want)
			}
		}
	}
}

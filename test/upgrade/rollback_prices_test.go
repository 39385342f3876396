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

// TestUpgradeRollbackWithdrawnProduct checks that this build and a release know which lines of each other's checkouts have the
// catalog's price. Only those lines prevent a payment once their product is withdrawn.
func TestUpgradeRollbackWithdrawnProduct(t *testing.T) {
	forReleasesSince(t, released.Twelfth, func(t *testing.T, release released.Release) {
		s := &shop{t: t, Merchant: harness.NewMerchant(t)}
		args := s.Args("--data-dir", t.TempDir())
		d := &standalone{t: t}
		runWithMug := func(status, program string) {
			products := filetest.New(t, "sku,price,currency,status\nTEE,25.00,EUR,active\nMUG,12.00,EUR,"+status+"\n")
			d.args = slices.Concat(args, []string{"--products", products})
			s.nodes = d.run(program)
		}

		for _, step := range changesOf(t, release) {
			runWithMug("active", step.from)
			byBackEnd := s.open(s.node().Guest("EUR"), s.BackEnd) // its price differs from the file's

			c := s.node().Guest("EUR")
			added := s.node().Operate(c, "add", "MUG", 2)
			opened := s.succeed("POST", c.Path()+"/checkout", opening, slices.Concat(contextOf(added), s.BackEnd)...)
			byCatalog := purchase{id: opened.Cart.ID}

			runWithMug("draft", step.to)
			s.wantNoPayment(byCatalog)
			s.startAttempt(byBackEnd, 1)
		}
	})
}

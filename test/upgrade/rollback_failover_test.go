//go:build release

package upgrade

import (
	"net/http"
	"testing"

	"cartd/internal/testutil/pgtest"
	"cartd/internal/testutil/released"
	"cartd/test/internal/harness"
)

// TestUpgradeRollbackPromotedServer checks that this build and a release stay on the server that the other has used since a
// failover, although the old primary is running and comes first in the URL.
func TestUpgradeRollbackPromotedServer(t *testing.T) {
	forReleasesSince(t, released.Seventh, func(t *testing.T, release released.Release) {
		for _, step := range changesOf(t, release) {
			t.Run(step.name, func(t *testing.T) {
				primary := pgtest.Start(t)
				standby := primary.Standby(t)
				s := &shop{t: t, Merchant: harness.NewMerchant(t)}
				d := &standalone{t: t, args: s.Args("--database-url", primary.Either(standby))}
				d.run(step.from)

				primary.Stop(t)
				standby.Promote(t)
				s.nodes = d.run(step.from)
				p := s.open(s.node().Guest("EUR"), s.BackEnd)
				s.payOnSecondAttempt(p)

				primary.Restart(t)
				s.nodes = d.run(step.to)
				harness.Expect(t, http.StatusOK, s.node(), "GET", p.cart.Path(), "", p.cart.As...)
				s.complete(p, 2)
			})
		}
	})
}

//go:build release

package upgrade

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"cartd/internal/testutil/pgtest"
	"cartd/internal/testutil/released"
	"cartd/test/internal/harness"
)

var withoutDev = []string{"--dev=false", "--rate-limit", "0"}

// oddRegion starts a region of three nodes. The first two run program with args, and the third runs oddProgram with
// oddArgs.
func oddRegion(t *testing.T, program string, args []string, oddProgram string, oddArgs []string) mixedRegion {
	t.Helper()
	common := []string{"--replicas", "2", "--drain-time", "0s"}
	r := mixedRegion{&harness.Cluster{T: t, URL: pgtest.New(t), Key: harness.NewKey(t)}}
	for i := range 3 {
		if i == 2 {
			program, args = oddProgram, oddArgs
		}
		r.Args = slices.Concat(common, args)
		r.Nodes = append(r.Nodes, r.LaunchProgram(program, harness.FreeAddress(t)))
	}
	r.AwaitLinked()
	r.Placed()
	return r
}

func (r mixedRegion) processes() (all []*harness.Process) {
	for _, n := range r.Nodes {
		all = append(all, n.Process)
	}
	return all
}

// TestUpgradeTickets checks that this build and the latest release accept each other's tickets, and reject one derived from
// a backup.
func TestUpgradeTickets(t *testing.T) {
	t.Parallel()
	all := oddRegion(t, currentProgram(t), withoutDev, released.Latest().Program(t), withoutDev).processes()
	for _, owner := range all {
		c := harness.NewGuestCart(t, owner)
		for _, maker := range all {
			c.ExpectTicket(t, http.StatusOK, c.Ticket(t, maker), all...)
		}
		c.ExpectTicket(t, http.StatusNotFound, c.TicketFromBackup(t, time.Minute), all...)
	}

	c := harness.NewGuestCart(t, all[0])
	c.ExpectTicket(t, http.StatusNotFound, c.TicketFromBackup(t, time.Hour), all[0])
}

// TestUpgradeDev checks that an owner with --dev trusts requests forwarded by another release only if the forwarding
// node also has --dev.
func TestUpgradeDev(t *testing.T) {
	t.Parallel()
	old, current := released.Latest().Program(t), currentProgram(t)
	for _, test := range []struct {
		name, others, owner string
		args                []string
		expect              func(harness.GuestCart, testing.TB, ...*harness.Process)
	}{
		{"released owner", current, old, withoutDev, harness.GuestCart.ExpectClosed},
		{"current owner", old, current, withoutDev, harness.GuestCart.ExpectClosed},
		{"dev on all nodes", old, current, nil, harness.GuestCart.ExpectOpen},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			all := oddRegion(t, test.others, test.args, test.owner, nil).processes()
			test.expect(harness.NewGuestCart(t, all[2]), t, all[:2]...)
		})
	}
}

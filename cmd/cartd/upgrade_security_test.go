package main

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"cartd/internal/testutil/pgtest"
	"cartd/internal/testutil/released"
)

var withoutDev = []string{"--dev=false", "--rate-limit", "0"}

// oddRegion starts two nodes of one program, and a last one of another with other arguments.
func oddRegion(t *testing.T, program string, args []string, oddProgram string, oddArgs []string) mixedRegion {
	t.Helper()
	common := []string{"--replicas", "2", "--drain-time", "0s"}
	r := mixedRegion{&cluster{t: t, url: pgtest.New(t), key: newKey(t)}}
	for i := range 3 {
		if i == 2 {
			program, args = oddProgram, oddArgs
		}
		r.args = slices.Concat(common, args)
		r.nodes = append(r.nodes, r.launchProgram(program, freeAddress(t)))
	}
	r.awaitLinked()
	r.placed()
	return r
}

func (r mixedRegion) processes() (all []*process) {
	for _, n := range r.nodes {
		all = append(all, n.process)
	}
	return all
}

// TestUpgradeTickets: both releases take each other's tickets, and a backup opens nothing once the released node is gone.
func TestUpgradeTickets(t *testing.T) {
	needUpgrades(t)
	t.Parallel()
	r := oddRegion(t, todaysProgram(t), withoutDev, released.First.Program(t), withoutDev)
	r.expectTickets(t, http.StatusOK)
	r.install(2, todaysProgram(t))
	r.placed()
	r.waitsFor()
	r.expectTickets(t, http.StatusNotFound)
}

// TestUpgradeTicketsOfSecondRelease checks that both releases accept each other's tickets and reject one derived from a backup.
func TestUpgradeTicketsOfSecondRelease(t *testing.T) {
	needUpgrades(t)
	t.Parallel()
	oddRegion(t, todaysProgram(t), withoutDev, released.Second.Program(t), withoutDev).expectTickets(t, http.StatusNotFound)
}

// expectTickets checks that every node accepts every node's tickets, and responds with fromBackup to one derived from a backup.
func (r mixedRegion) expectTickets(t *testing.T, fromBackup int) {
	t.Helper()
	all := r.processes()
	for _, owner := range all {
		c := newGuestCart(t, owner)
		for _, maker := range all {
			c.expectTicket(t, http.StatusOK, c.ticket(t, maker), all...)
		}
		c.expectTicket(t, fromBackup, c.ticketFromBackup(t, time.Minute), all...)
	}
	c := newGuestCart(t, all[0])
	c.expectTicket(t, http.StatusNotFound, c.ticketFromBackup(t, time.Hour), all[0])
}

// TestUpgradeDev: an owner with --dev trusts the clients of another release only where that has it too.
func TestUpgradeDev(t *testing.T) {
	needUpgrades(t)
	t.Parallel()
	old, second, today := released.First.Program(t), released.Second.Program(t), todaysProgram(t)
	for _, test := range []struct {
		name, others, owner string
		args                []string
		expect              func(guestCart, testing.TB, ...*process)
	}{
		{"released owner", today, old, withoutDev, guestCart.expectClosed},
		{"today's owner", old, today, withoutDev, guestCart.expectClosed},
		{"all have it", old, today, nil, guestCart.expectOpen},
		{"owner of the second release", today, second, withoutDev, guestCart.expectClosed},
		{"today's owner beside the second release", second, today, withoutDev, guestCart.expectClosed},
		{"all have it with the second release", second, today, nil, guestCart.expectOpen},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			all := oddRegion(t, test.others, test.args, test.owner, nil).processes()
			test.expect(newGuestCart(t, all[2]), t, all[:2]...)
		})
	}
}

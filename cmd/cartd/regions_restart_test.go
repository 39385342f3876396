package main

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"cartd/internal/testutil/pgtest"
)

// awaitStatus returns when cartd status says something.
func (p *process) awaitStatus(t *testing.T, says string) {
	t.Helper()
	await(t, "cartd status says "+says, func() bool {
		_, stdout, _ := cartd(t, "status", "--admin", strings.TrimPrefix(p.admin, "http://"))
		return strings.Contains(strings.Join(strings.Fields(stdout), " "), says)
	})
}

func TestRegionRestartsWithoutTheOther(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("each start waits for the other region")
	}
	key, customerKey, ledger, url := strings.TrimSpace(keygen(t)), newKey(t), pgtest.New(t), pgtest.New(t)
	region := func(name string, args ...string) *member {
		return startMember(t, key, nil, slices.Concat([]string{
			"--region", name, "--wan-listen", "127.0.0.1:0", "--drain-time", "0s", "--customer-key-file", customerKey, "--ledger-url", ledger,
		}, args)...)
	}
	us := region("us", "--database-url", pgtest.New(t))
	joins := []string{"--database-url", url, "--join-wan", us.debug().WANAddress}
	eu := region("eu", joins...)
	onFiles := []string{"--data-dir", t.TempDir(), "--join-wan", us.debug().WANAddress}
	sa := region("sa", onFiles...)
	for _, m := range []*member{eu, sa} {
		await(t, "both others have told their ledgers", func() bool {
			told, complete := m.Region().Announcements("ledger")
			return complete && len(told) == 2
		})
	}
	sa.halt()
	us.halt()
	eu.halt()

	// These do not meet each other.
	eu = region("eu", joins...)
	otherLedger := region("eu", slices.Concat(joins, []string{"--ledger-url", pgtest.New(t)})...)
	sa = region("sa", onFiles...)
	copied := region("ap", joins...)

	eu.awaitOwn(http.StatusOK, "Cart-Customer", "anna")
	eu.sellAll(eu.addToOwn("anna", 1))
	eu.awaitStatus(t, "not heard of since the start: sa, us")
	if eu.Region().Core().CaughtUp() {
		t.Error("it has caught up with a region that it only remembers")
	}

	sa.awaitOwn(http.StatusOK, "Cart-Customer", "anna")

	otherLedger.awaitOwn(http.StatusOK, "Cart-Customer", "anna")
	otherLedger.awaitStatus(t, "the ledgers differ")
	otherLedger.wantNoSale()

	copied.wantReady()
	copied.awaitStatus(t, "customers and checkout wait until another region is heard of")
	if a := copied.offerAll(copied.create(1)); a.problem.Type != "/problems/upgrade-pending" {
		t.Errorf("a region that never heard of another answers %d %s", a.status, a.body)
	}
}

//go:build e2e

package region

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/gossip"
	"cartd/internal/demo/network"
	"cartd/internal/node"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// loopbackHost is a simulated host whose API and admin listeners use the real loopback interface.
type loopbackHost struct{ *network.Host }

func (h loopbackHost) Listen(ctx context.Context, addr string) (net.Listener, error) {
	if addr == "127.0.0.1:0" {
		return gossip.Internet{}.Listen(ctx, addr)
	}
	return h.Host.Listen(ctx, addr)
}

// loneNode is a region of one in-process node, on a simulated network and a real database.
type loneNode struct {
	*harness.Member
	t     *testing.T
	host  *network.Host
	store store.Shared
}

// startLoneNode starts a region without the audit, which would make up for faults of the pull.
func startLoneNode(t *testing.T, wan *network.Network, name, address string, more ...string) *loneNode {
	t.Helper()
	n := &loneNode{t: t, host: wan.Host(name, netip.MustParseAddr(address))}
	t.Cleanup(n.host.Kill)
	c := harness.ServeConfig(t, slices.Concat(harness.ServeArgs()[1:], more, []string{
		"--region", name, "--database-url", pgtest.New(t), "--data-dir", t.TempDir(), "--audit-rate", "0", "--drain-time", "0s",
		"--gossip-listen", address + ":7946", "--link-listen", address + ":7947", "--wan-listen", address + ":7948",
	})...)
	c.Hooks.Network = loopbackHost{n.host}
	c.Hooks.Store = func(s store.Store) store.Store {
		n.store = s.(store.Shared)
		return s
	}
	logs := new(harness.LogBuffer)
	started, err := node.Start(t.Context(), c, slog.New(slog.NewJSONHandler(logs, nil)))
	harness.NoError(t, err)
	t.Cleanup(func() { harness.NoError(t, started.Stop()) })
	n.Member = &harness.Member{Node: started, Logs: logs, Process: harness.Process{T: t, API: "http://" + started.Addr().String()}}
	return n
}

func (n *loneNode) reachesOther() bool {
	regions := n.Node.Status().Regions
	return len(regions) == 1 && regions[0].Reachable
}

func (n *loneNode) hasPulled() bool {
	regions := n.Node.Status().Regions
	return len(regions) == 1 && regions[0].Pull != nil && regions[0].Pull.Current && !regions[0].Pull.FullPass
}

func (n *loneNode) commit(changes []store.Change) {
	n.t.Helper()
	harness.NoError(n.t, n.store.Commit(n.t.Context(), changes))
}

// trimLog trims the change log as the node would after two days.
func (n *loneNode) trimLog() {
	n.t.Helper()
	harness.NoError(n.t, n.store.TrimLog(n.t.Context(), 0))
}

func (n *loneNode) purge(want int) {
	n.t.Helper()
	got, err := n.store.Purge(n.t.Context(), crdt.TimestampAt(time.Now().Add(-rules.TimeToPurge)))
	harness.NoError(n.t, err)
	if got != want {
		n.t.Fatalf("purged %d carts, want %d", got, want)
	}
}

// versions returns the version of each stored cart, by path.
func (n *loneNode) versions() map[string]uint64 {
	n.t.Helper()
	all, err := n.store.Versions(n.t.Context(), rules.ID{}, rules.LastID, 10_000)
	harness.NoError(n.t, err)
	byPath := make(map[string]uint64)
	for _, v := range all {
		byPath[cartPath(v.ID)] = v.Version
	}
	return byPath
}

// storesErased reports whether the database has a tombstone for a cart.
func (n *loneNode) storesErased(c harness.HeldCart) bool {
	n.t.Helper()
	id, err := rules.ParseID(c.ID)
	harness.NoError(n.t, err)
	state, err := n.store.Load(n.t.Context(), id)
	return err == nil && state.Erased
}

func cartPath(id rules.ID) string { return "/v1/carts/" + id.String() }

// Two regions are cut off from each other, keep serving, and trim their logs. The databases must then converge by themselves,
// so the test requests no cart until they have: a request would fetch a missing cart from the other region.
func TestAwayForLongerThanTheLog(t *testing.T) {
	t.Parallel()
	wan := network.New(1)
	t.Cleanup(wan.Close)
	common := []string{"--cluster-key-file", harness.NewKey(t), "--customer-key-file", harness.NewKey(t), "--ledger-url", pgtest.New(t)}
	eu := startLoneNode(t, wan, "eu", "127.1.1.1", common...)
	us := startLoneNode(t, wan, "us", "127.1.2.1", append(common, "--join-wan", "127.1.1.1:7948")...)
	both := []*loneNode{eu, us}
	harness.Await(t, "the regions have pulled from each other", func() bool { return eu.hasPulled() && us.hasPulled() })

	// Before the cut, both regions have the same carts.
	aged := harness.AgedCart(t, harness.DueForPurge, 9*24*time.Hour)
	old := harness.Copies(aged[0], 10)
	renewed, purged := old[0].ID, old[1:]
	eu.commit(old)
	us.commit(old)
	shared, erasedInEU, erasedInUS, merged := eu.Guest("EUR"), eu.Guest("EUR"), eu.Guest("EUR"), eu.Guest("EUR")
	ada := eu.CartOf([]string{"Cart-Customer", "ada"}, "EUR")
	bob := eu.CartOf([]string{"Cart-Customer", "bob"}, "EUR")
	for _, c := range []harness.HeldCart{shared, erasedInEU, erasedInUS, merged, ada, bob} {
		eu.Operate(c, "add", "BEFORE", 1)
	}
	harness.Await(t, "the databases are equal", func() bool { return maps.Equal(eu.versions(), us.versions()) })

	us.host.Pause()
	harness.Await(t, "the regions are cut off", func() bool { return !eu.reachesOther() && !us.reachesOther() })
	want := make(map[string]harness.Quantities) // by path

	eu.Operate(shared, "add", "EU", 1)
	us.Operate(shared, "add", "US", 1)
	us.Operate(shared, "remove", "BEFORE", 0)
	want[shared.Path()] = harness.Quantities{"EU": 1, "US": 1}

	eu.Merge(merged, ada)
	us.Operate(merged, "add", "LATE", 1)
	want[ada.Path()] = harness.Quantities{"BEFORE": 2, "LATE": 1}

	harness.Expect(t, http.StatusNoContent, &eu.Process, "DELETE", erasedInEU.Path(), "")
	us.Operate(erasedInEU, "add", "LATE", 1)
	harness.Expect(t, http.StatusNoContent, &us.Process, "DELETE", erasedInUS.Path(), "")
	eu.Operate(erasedInUS, "add", "LATE", 1)
	harness.Expect(t, http.StatusNoContent, &eu.Process, "DELETE", harness.CustomerPath("bob"), "")
	bobInUS := us.CartOf(bob.As, "USD") // eu has never heard of this cart
	us.Operate(bob, "add", "LATE", 1)
	us.Operate(bobInUS, "add", "LATE", 1)
	erased := []harness.HeldCart{erasedInEU, erasedInUS, bob, bobInUS}

	// Only eu purges. One of its carts is alive in us, which renewed it just before it expired.
	us.commit([]store.Change{{ID: renewed, State: aged[1]}})
	want[cartPath(renewed)] = harness.Quantities{"TEE-RED": 2}
	eu.purge(len(old))

	for _, n := range both {
		for range 10 {
			want[n.Create(1)] = harness.Quantities{"TEE-RED": 1}
		}
		n.trimLog()
	}

	us.host.Resume()
	for _, n := range both {
		harness.Await(t, "a region has found the gap and compared all carts", func() bool {
			return strings.Contains(n.Logs.String(), "change log no longer reaches back") && n.hasPulled()
		})
	}
	harness.Eventually(t, func() error {
		for _, c := range erased {
			if !eu.storesErased(c) || !us.storesErased(c) {
				return fmt.Errorf("cart %s is not erased in both databases", c.ID)
			}
		}
		inEU, inUS := eu.versions(), us.versions()
		for _, c := range purged {
			delete(inUS, cartPath(c.ID))
		}
		if !maps.Equal(inEU, inUS) {
			return fmt.Errorf("the databases differ by more than the purged carts:\neu: %v\nus: %v", inEU, inUS)
		}
		return nil
	})

	for _, n := range both {
		for path, quantities := range want {
			harness.Eventually(t, func() error {
				if a := n.Must("GET", path, ""); !maps.Equal(a.Quantities(), quantities) {
					return fmt.Errorf("%s: got %d %s, want %v", path, a.Status, a.Body, quantities)
				}
				return nil
			})
		}
		for _, c := range erased {
			harness.Await(t, "an erased cart is not shown", func() bool {
				status := n.Must("GET", c.Path(), "", c.As...).Status
				return status == http.StatusNotFound || status == http.StatusGone
			})
		}
	}
	for _, c := range purged {
		harness.Expect(t, http.StatusNotFound, &eu.Process, "GET", cartPath(c.ID), "")
	}
	eu.purge(0)
	us.purge(len(purged))
	harness.Await(t, "the databases are equal again", func() bool { return maps.Equal(eu.versions(), us.versions()) })
}

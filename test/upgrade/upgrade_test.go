//go:build release

package upgrade

import (
	"bytes"
	"fmt"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"cartd/crdt"
	"cartd/gossip/replication"
	"cartd/internal/cli"
	"cartd/internal/testutil/pgtest"
	"cartd/internal/testutil/released"
	"cartd/test/internal/harness"
	"cartd/test/internal/variant"
)

func currentProgram(t testing.TB) string {
	t.Helper()
	cartd, _ := harness.Build(t)
	return cartd
}

// mixedRegion is a region of three nodes, of any releases, on one database. Two nodes own each cart, and the third
// forwards its requests.
type mixedRegion struct{ *harness.Cluster }

var regionArgs = []string{"--replicas", "2", "--drain-time", "200ms"}

func newMixedRegion(t testing.TB, url, program string, args ...string) mixedRegion {
	t.Helper()
	r := mixedRegion{&harness.Cluster{T: t, URL: url, Key: harness.NewKey(t), Args: slices.Concat(regionArgs, args)}}
	for range 3 {
		r.Nodes = append(r.Nodes, r.LaunchProgram(program, harness.FreeAddress(t)))
	}
	t.Cleanup(func() {
		for i, n := range r.Nodes {
			if t.Failed() {
				t.Logf("node %d, %s:\n%s", i, n.Cmd.Path, n.Output())
			}
		}
	})
	r.AwaitLinked()
	return r
}

// stop stops node i gracefully, and checks that it logged no damaged cart.
func (r mixedRegion) stop(i int) {
	r.T.Helper()
	n := r.Node(i)
	if code := n.Terminate(); code != 0 || strings.Contains(n.Output(), "damaged") {
		r.T.Errorf("exit code %d:\n%s", code, n.Output())
	}
}

// install restarts node i with the given binary.
func (r mixedRegion) install(i int, program string) {
	r.T.Helper()
	r.stop(i)
	r.Set(i, r.LaunchProgram(program, r.Node(i).Gossip))
	r.AwaitLinked()
}

// awaitOutdated waits until every other node's status lists exactly the given nodes as outdated.
func (r mixedRegion) awaitOutdated(outdated ...int) {
	r.T.Helper()
	var names []string
	for _, i := range outdated {
		names = append(names, r.Node(i).Gossip)
	}
	slices.Sort(names)
	for i, n := range r.Nodes {
		if slices.Contains(outdated, i) {
			continue
		}
		harness.Await(r.T, fmt.Sprintf("the status of node %d lists %v as outdated", i, names), func() bool {
			var out bytes.Buffer
			cli.Run(r.T.Context(), []string{"status", "--admin", strings.TrimPrefix(n.Admin, "http://")}, nil, &out, &out)
			reported := n.Status().Outdated
			return slices.Equal(slices.Sorted(slices.Values(reported)), names) &&
				strings.Contains(out.String(), "new features are disabled until these are upgraded: "+strings.Join(reported, ", ")) == (len(names) > 0)
		})
	}
}

// customerSupport says when login and checkout must work during an upgrade.
type customerSupport int

const (
	afterUpgrade customerSupport = iota + 1 // once no old node is left
	throughout                              // on old and new nodes, at every step
)

type rollingUpgrade struct {
	name            string
	from, to        func(testing.TB) string
	sameWire        bool // both speak the same protocol version, so no node is outdated
	customers       customerSupport
	route, encoding bool // try the future release's new route and new encoding
}

// rollingUpgrades returns the upgrades from each release to this build, and from all of them to a future release.
func rollingUpgrades() []rollingUpgrade {
	first := released.First
	all := []rollingUpgrade{
		{name: first.Name() + " to current", from: first.Program, to: currentProgram, customers: afterUpgrade},
		// Version 0.1.0 overwrites a row that it cannot decode, so this case omits the new encoding.
		{name: first.Name() + " to future", from: first.Program, to: futureProgram, route: true},
		{name: "current to future", from: currentProgram, to: futureProgram, route: true, encoding: true},
	}
	for _, r := range released.Since(released.Second) {
		sameWire := r.MaxWire == replication.MaxWire
		all = append(all,
			rollingUpgrade{name: r.Name() + " to current", from: r.Program, to: currentProgram, sameWire: sameWire, customers: throughout},
			rollingUpgrade{name: r.Name() + " to future", from: r.Program, to: futureProgram, route: true, encoding: true},
		)
	}
	return all
}

// TestUpgradeRolling upgrades three nodes one by one, then rolls one back and upgrades it again, while shoppers keep
// writing.
func TestUpgradeRolling(t *testing.T) {
	t.Parallel()
	for _, test := range rollingUpgrades() {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			from, to := test.from(t), test.to(t)
			customerKey := []string{"--customer-key-file", harness.NewKey(t)}
			var common []string
			if test.customers == throughout {
				common = customerKey
			}
			r := newMixedRegion(t, pgtest.New(t), from, common...)
			s := harness.SendShoppers(t, r.Cluster)
			var futureCarts, encoded, rejected []string
			if test.route {
				futureCarts = r.createCarts()
			}
			newcomer := r.newcomer()
			args := map[string][]string{from: r.Args, to: r.Args}
			switch test.customers {
			case afterUpgrade:
				args[to] = slices.Concat(customerKey, r.Args)
			case throughout:
				newcomer.try(nil) // the old release creates the customer's cart and the first sales
			}
			step := func(i int, program string, outdated ...int) {
				t.Helper()
				if test.sameWire {
					outdated = nil
				}
				r.Args = args[program]
				r.install(i, program)
				r.awaitOutdated(outdated...)
				r.callFutureRoute(futureCarts, outdated)
				switch test.customers {
				case afterUpgrade:
					newcomer.try(outdated)
				case throughout:
					newcomer.try(nil)
				}
				s.Served()
				if !test.encoding {
					r.wantNoRejectedPayloads()
				}
			}
			step(0, to, 1, 2)
			step(1, to, 2)
			r.wantRegister(futureCarts, "")
			step(2, to)
			step(0, from, 0)
			r.wantRegister(futureCarts, variant.FutureValue)
			if test.encoding {
				encoded, rejected = r.writeToNewerRows()
			}
			step(0, to)
			s.StopAndAudit()
			r.wantEncodingKept(encoded, rejected)
			r.wantSaved(to, slices.Concat(s.Carts(), futureCarts, encoded))
		})
	}
}

// wantNoRejectedPayloads fails the test if any node has rejected a payload from a peer.
func (r mixedRegion) wantNoRejectedPayloads() {
	r.T.Helper()
	for i, n := range r.Nodes {
		for reason, count := range n.Status().Refused.Payloads {
			if count > 0 {
				r.T.Errorf("node %d rejected %d payloads: %s", i, count, reason)
			}
		}
	}
}

// createCarts creates six carts with one unit each. It spreads them over the nodes, so that every node owns some.
func (r mixedRegion) createCarts() (paths []string) {
	r.T.Helper()
	for i := range 6 {
		paths = append(paths, r.Node(i%3).Create(1))
	}
	return paths
}

// callFutureRoute calls the future release's new route at each upgraded node. The route must return upgrade-pending
// while any node is outdated, and succeed otherwise.
func (r mixedRegion) callFutureRoute(paths []string, outdated []int) {
	r.T.Helper()
	for i, n := range r.Nodes {
		for _, path := range paths {
			if len(outdated) == 0 {
				n.Insist("PUT", path+variant.FutureRoute, "")
			} else if !slices.Contains(outdated, i) {
				a := n.Must("PUT", path+variant.FutureRoute, "")
				if a.Status != http.StatusServiceUnavailable || a.Problem.Type != "/problems/upgrade-pending" || a.Header.Get("Retry-After") == "" {
					r.T.Fatalf("node %d, while %v are outdated: got %d %v %s, want 503 upgrade-pending with Retry-After", i, outdated, a.Status, a.Header, a.Body)
				}
			}
		}
	}
}

// wantRegister writes to each cart at every node. No response may show the future release's register, and the
// register's value in the database must remain want.
func (r mixedRegion) wantRegister(paths []string, want string) {
	r.T.Helper()
	for _, path := range paths {
		for i, n := range r.Nodes {
			a := n.Insist("POST", path+"/line-items", harness.OneTee)
			state, err := crdt.DecodeState(r.Row(path))
			if err != nil {
				r.T.Fatal(err)
			}
			if got, _ := state.Registers.Get(variant.FutureRegister); got != want || bytes.Contains(a.Body, []byte(variant.FutureValue)) {
				r.T.Errorf("node %d saved register %q, want %q, and must not show it: %s", i, got, want, a.Body)
			}
		}
	}
}

// writeToNewerRows makes the outdated node 0 add to resident carts whose rows it can no longer decode. The node may
// reject an add, but must not overwrite the row. It returns all the carts, and those whose add was rejected.
func (r mixedRegion) writeToNewerRows() (paths, rejected []string) {
	r.T.Helper()
	newer := func(path string) bool {
		_, err := crdt.DecodeState(r.Row(path))
		return err != nil
	}
	for range 3 {
		path := r.Node(0).Create(1)
		r.Node(0).Insist("PATCH", path, `{"note":"of today"}`)
		for _, n := range r.Nodes[1:] { // one of them is the cart's other owner
			if !newer(path) {
				n.Must("PATCH", path, `{"note":"`+variant.FutureNote+`"}`, "Cart-Durability", "database")
			}
		}
		harness.Await(r.T, "the row has the future encoding", func() bool { return newer(path) })
		a := r.Node(0).Must("POST", path+"/line-items", harness.OneTee, "Idempotency-Key", "outdated", "Cart-Durability", "database")
		r.T.Logf("add to a newer cart: %d %s", a.Status, a.Problem.Type)
		if a.Status != http.StatusOK && a.Status != http.StatusServiceUnavailable || !newer(path) {
			r.T.Errorf("got %d %s and row %q, want 200 or 503 and an unchanged encoding", a.Status, a.Body, r.Row(path))
		}
		paths = append(paths, path)
		if a.Status != http.StatusOK {
			rejected = append(rejected, path)
		}
	}
	return paths, rejected
}

// wantEncodingKept retries the adds that were rejected in writeToNewerRows. Each cart must then have its add exactly
// once, and the future release's note.
func (r mixedRegion) wantEncodingKept(paths, rejected []string) {
	r.T.Helper()
	for _, path := range rejected {
		r.Node(0).Insist("POST", path+"/line-items", harness.OneTee, "Idempotency-Key", "outdated")
	}
	for _, path := range paths {
		if a := r.Everywhere(path, time.Now().Add(time.Minute)); a.Cart.TotalQuantity != 2 || !bytes.Contains(a.Body, []byte(variant.FutureNote)) {
			r.T.Errorf("want two units and the note, got %s", a.Body)
		}
	}
}

// wantSaved stops the region and starts program alone on its database. That node must show the carts exactly as the
// region did.
func (r mixedRegion) wantSaved(program string, paths []string) {
	r.T.Helper()
	shown := make(map[string]harness.Response)
	for _, path := range paths {
		shown[path] = r.Everywhere(path, time.Now().Add(time.Minute))
	}
	for i := range r.Nodes {
		r.stop(i)
	}
	alone := harness.LaunchCommand(r.T, exec.Command(program, append(harness.ServeArgs(), "--database-url", r.URL)...))
	for path, want := range shown {
		if got := alone.Insist("GET", path, ""); !harness.SameCart(got, want) {
			r.T.Errorf("from the database: got %s, want %s", got.Body, want.Body)
		}
	}
}

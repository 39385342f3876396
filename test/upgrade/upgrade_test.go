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

// mixedRegion is a region of three nodes, of any releases that can run together, on one database. Two nodes own each cart, and the third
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

// stopAndStart stops all nodes, and then starts them with the given binary.
func (r mixedRegion) stopAndStart(program string) {
	r.T.Helper()
	for i := range r.Nodes {
		r.stop(i)
	}

	for i := range r.Nodes {
		r.Set(i, r.LaunchProgram(program, r.Node(i).Gossip))
	}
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

type rollingUpgrade struct {
	name     string
	from, to func(testing.TB) string
	sameWire bool // both speak the same protocol version, so no node is outdated
	future   bool // try the future release's new route and new encoding, instead of logins and purchases
}

func rollingUpgrades() []rollingUpgrade {
	latest := released.Latest()
	return []rollingUpgrade{
		{name: latest.Name() + " to current", from: latest.Program, to: currentProgram, sameWire: latest.MaxWire == replication.MaxWire},
		{name: latest.Name() + " to future", from: latest.Program, to: futureProgram, future: true},
		{name: "current to future", from: currentProgram, to: futureProgram, future: true},
	}
}

// TestUpgradeRolling upgrades three nodes one by one, then rolls one back and upgrades it again, while shoppers keep
// writing.
func TestUpgradeRolling(t *testing.T) {
	t.Parallel()
	for _, test := range rollingUpgrades() {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			from, to := test.from(t), test.to(t)
			r := newMixedRegion(t, pgtest.New(t), from, "--customer-key-file", harness.NewKey(t))
			s := harness.SendShoppers(t, r.Cluster)
			newcomer := r.newcomer()
			var futureCarts, encoded, rejected []string
			if test.future {
				futureCarts = r.createCarts()
			} else {
				newcomer.buyEverywhere() // the old release creates the customer's cart and the first sales
			}

			step := func(i int, program string, outdated ...int) {
				t.Helper()
				if test.sameWire {
					outdated = nil
				}
				r.install(i, program)
				r.awaitOutdated(outdated...)
				if test.future {
					r.callFutureRoute(futureCarts, outdated)
				} else {
					newcomer.buyEverywhere()
				}
				s.Served()
				if !test.future {
					r.wantNoRejectedPayloads()
				}
			}
			step(0, to, 1, 2)
			step(1, to, 2)
			r.wantRegister(futureCarts, "")
			step(2, to)
			step(0, from, 0)
			r.wantRegister(futureCarts, variant.FutureValue)
			if test.future {
				encoded, rejected = r.writeToNewerRows()
			}
			step(0, to)
			s.StopAndAudit()
			r.wantEncodingKept(encoded, rejected)
			r.wantSaved(to, slices.Concat(s.Carts(), futureCarts, encoded))
		})
	}
}

// TestUpgradeAfterStop upgrades a region from each release with a stop of all nodes, while shoppers keep writing.
func TestUpgradeAfterStop(t *testing.T) {
	forReleasesSince(t, released.First, func(t *testing.T, release released.Release) {
		customerKey := []string{"--customer-key-file", harness.NewKey(t)}
		hasCustomers := release != released.First
		var args []string
		if hasCustomers {
			args = customerKey
		}

		r := newMixedRegion(t, pgtest.New(t), release.Program(t), args...)
		s := harness.SendShoppers(t, r.Cluster)
		newcomer := r.newcomer()
		if hasCustomers {
			newcomer.buyEverywhere()
		}

		r.Args = slices.Concat(regionArgs, customerKey)
		r.stopAndStart(currentProgram(t))
		r.awaitOutdated()
		newcomer.buyEverywhere()
		s.Served()

		s.StopAndAudit()
		r.wantNoRejectedPayloads()
		r.wantSaved(currentProgram(t), s.Carts())
	})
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

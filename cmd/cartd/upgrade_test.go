package main

import (
	"bytes"
	"crypto/rand"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"cartd/cart"
	"cartd/crdt"
	"cartd/gossip"
	"cartd/internal/testutil/pgtest"
	"cartd/internal/testutil/released"
)

var tryUpgrades = flag.Bool("upgrade", false, "run other releases beside this one, and old carts: make upgrade")

func needUpgrades(t testing.TB) {
	t.Helper()
	if !*tryUpgrades {
		t.Skip("make upgrade and make bench-old run these")
	}
}

func todaysProgram(t testing.TB) string {
	t.Helper()
	cartd, _ := build(t)
	return cartd
}

// mixedRegion is three nodes of any releases on a database. Two own each cart, and the third passes its requests on.
type mixedRegion struct{ *cluster }

func newMixedRegion(t testing.TB, url, program string, args ...string) mixedRegion {
	t.Helper()
	r := mixedRegion{&cluster{t: t, url: url, key: newKey(t), args: append([]string{"--replicas", "2", "--drain-time", "200ms"}, args...)}}
	for range 3 {
		r.nodes = append(r.nodes, r.launchProgram(program, freeAddress(t)))
	}
	t.Cleanup(func() {
		for i, n := range r.nodes {
			if t.Failed() {
				t.Logf("node %d, %s:\n%s", i, n.cmd.Path, n.output())
			}
		}
	})
	r.awaitLinked()
	return r
}

// stop ends a node in good order. It has taken nothing for damaged.
func (r mixedRegion) stop(i int) {
	r.t.Helper()
	n := r.node(i)
	if code := n.terminate(); code != 0 || strings.Contains(n.output(), "damaged") {
		r.t.Errorf("exit code %d:\n%s", code, n.output())
	}
}

// install restarts a node as a program.
func (r mixedRegion) install(i int, program string) {
	r.t.Helper()
	r.stop(i)
	r.set(i, r.launchProgram(program, r.node(i).gossip))
	r.awaitLinked()
}

// waitsFor returns when the status of all other nodes names these as outdated, and no more.
func (r mixedRegion) waitsFor(outdated ...int) {
	r.t.Helper()
	var names []string
	for _, i := range outdated {
		names = append(names, r.node(i).gossip)
	}
	slices.Sort(names)
	for i, n := range r.nodes {
		if slices.Contains(outdated, i) {
			continue
		}
		await(r.t, fmt.Sprintf("the status of node %d waits for %v", i, names), func() bool {
			var out bytes.Buffer
			run(r.t.Context(), []string{"status", "--admin", strings.TrimPrefix(n.admin, "http://")}, nil, &out, &out)
			told := n.status().Outdated
			return slices.Equal(slices.Sorted(slices.Values(told)), names) &&
				strings.Contains(out.String(), "what is new waits for "+strings.Join(told, ", ")) == (len(names) > 0)
		})
	}
}

// row returns the encoded state that the database has of a cart.
func (r mixedRegion) row(path string) (state []byte) {
	r.t.Helper()
	id, err := cart.ParseID(strings.TrimPrefix(path, "/v1/carts/"))
	if err != nil {
		r.t.Fatal(err)
	}
	ctx := r.t.Context()
	conn, err := pgx.Connect(ctx, r.url)
	if err != nil {
		r.t.Fatal(err)
	}
	err = conn.QueryRow(ctx, "SELECT state FROM carts WHERE id = $1", id[:]).Scan(&state)
	if err := errors.Join(err, conn.Close(ctx)); err != nil {
		r.t.Fatal(err)
	}
	return state
}

// insist repeats a request under one key while it is answered with 503, until the database has what it writes.
func (p *process) insist(method, path, body string, headers ...string) (a answer) {
	p.t.Helper()
	headers = append([]string{"Idempotency-Key", rand.Text(), "Cart-Durability", "database"}, headers...)
	await(p.t, method+" "+path+" is served", func() bool {
		a = p.must(method, path, body, headers...)
		return a.status != http.StatusServiceUnavailable
	})
	if a.status != http.StatusOK {
		p.t.Fatalf("%s %s: %d %s", method, path, a.status, a.body)
	}
	return a
}

const oneTee = `{"sku":"TEE-RED"}`

// customerSupport says when login and checkout must work during an upgrade.
type customerSupport int

const (
	afterUpgrade customerSupport = iota + 1 // once no old node is left
	throughout                              // on old and new nodes, at every step
)

// TestUpgradeRolling: three nodes are upgraded one by one, one is put back and upgraded again, and shoppers write all along.
func TestUpgradeRolling(t *testing.T) {
	needUpgrades(t)
	t.Parallel()
	first, second := released.First, released.Second
	for _, test := range []struct {
		name            string
		from, to        func(testing.TB) string
		sameWire        bool // both speak the same protocol version, so no node is outdated
		customers       customerSupport
		route, encoding bool // try the future release's new route and new encoding
	}{
		{name: "released to today", from: first.Program, to: todaysProgram, customers: afterUpgrade},
		// The first release overwrites a row that it cannot decode, so it never meets the new encoding.
		{name: "released to future", from: first.Program, to: futureProgram, route: true},
		{name: "second release to today", from: second.Program, to: todaysProgram, sameWire: second.MaxWire == gossip.MaxWire, customers: throughout},
		{name: "second release to future", from: second.Program, to: futureProgram, route: true, encoding: true},
		{name: "today to future", from: todaysProgram, to: futureProgram, route: true, encoding: true},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			from, to := test.from(t), test.to(t)
			customerKey := []string{"--customer-key-file", newKey(t)}
			var common []string
			if test.customers == throughout {
				common = customerKey
			}
			r := newMixedRegion(t, pgtest.New(t), from, common...)
			s := sendShoppers(t, r.cluster)
			var wrapped, encoded, refused []string
			if test.route {
				wrapped = r.createCarts()
			}
			newcomer := r.newcomer()
			args := map[string][]string{from: r.args, to: r.args}
			switch test.customers {
			case afterUpgrade:
				args[to] = slices.Concat(customerKey, r.args)
			case throughout:
				newcomer.try(nil) // the old release creates the customer's cart and the first sales
			}
			step := func(i int, program string, outdated ...int) {
				t.Helper()
				if test.sameWire {
					outdated = nil
				}
				r.args = args[program]
				r.install(i, program)
				r.waitsFor(outdated...)
				r.wrap(wrapped, outdated)
				switch test.customers {
				case afterUpgrade:
					newcomer.try(outdated)
				case throughout:
					newcomer.try(nil)
				}
				s.served()
				if !test.encoding {
					r.wantNothingRefused()
				}
			}
			step(0, to, 1, 2)
			step(1, to, 2)
			r.wantRegister(wrapped, "")
			step(2, to)
			step(0, from, 0)
			r.wantRegister(wrapped, futureValue)
			if test.encoding {
				encoded, refused = r.meetEncoding()
			}
			step(0, to)
			s.audit()
			r.wantEncodingKept(encoded, refused)
			r.wantSaved(to, slices.Concat(s.Carts(), wrapped, encoded))
		})
	}
}

// wantNothingRefused fails where a node has not taken a change from another one.
func (r mixedRegion) wantNothingRefused() {
	r.t.Helper()
	for i, n := range r.nodes {
		for reason, count := range n.status().Refused.Payloads {
			if count > 0 {
				r.t.Errorf("node %d has refused %d payloads: %s", i, count, reason)
			}
		}
	}
}

// createCarts returns carts of one unit, of which each node has made some, and so owns them.
func (r mixedRegion) createCarts() (paths []string) {
	r.t.Helper()
	for i := range 6 {
		paths = append(paths, r.node(i%3).create(1))
	}
	return paths
}

// wrap asks the nodes that know the future route for it, which is open only where none is outdated.
func (r mixedRegion) wrap(paths []string, outdated []int) {
	r.t.Helper()
	for i, n := range r.nodes {
		for _, path := range paths {
			if len(outdated) == 0 {
				n.insist("PUT", path+futureRoute, "")
			} else if !slices.Contains(outdated, i) {
				a := n.must("PUT", path+futureRoute, "")
				if a.status != http.StatusServiceUnavailable || a.problem.Type != "/problems/upgrade-pending" || a.header.Get("Retry-After") == "" {
					r.t.Fatalf("node %d, while %v are outdated: %d %v %s", i, outdated, a.status, a.header, a.body)
				}
			}
		}
	}
}

// wantRegister has each node write carts: none shows the future register, and the database keeps its value.
func (r mixedRegion) wantRegister(paths []string, want string) {
	r.t.Helper()
	for _, path := range paths {
		for i, n := range r.nodes {
			a := n.insist("POST", path+"/line-items", oneTee)
			state, err := crdt.DecodeState(r.row(path))
			if err != nil {
				r.t.Fatal(err)
			}
			if got, _ := state.Registers.Get(futureRegister); got != want || bytes.Contains(a.body, []byte(futureValue)) {
				r.t.Errorf("node %d saved %q for %q, and shows %s", i, got, want, a.body)
			}
		}
	}
}

// meetEncoding has node 0, which is outdated, add to carts that it has in memory and whose rows it can no longer decode.
// It may refuse that, but not replace them.
func (r mixedRegion) meetEncoding() (paths, refused []string) {
	r.t.Helper()
	newer := func(path string) bool {
		_, err := crdt.DecodeState(r.row(path))
		return err != nil
	}
	for range 3 {
		path := r.node(0).create(1)
		r.node(0).insist("PATCH", path, `{"note":"of today"}`)
		for _, n := range r.nodes[1:] { // one is its other owner
			if !newer(path) {
				n.must("PATCH", path, `{"note":"`+futureNote+`"}`, "Cart-Durability", "database")
			}
		}
		await(r.t, "the row has the future encoding", func() bool { return newer(path) })
		a := r.node(0).must("POST", path+"/line-items", oneTee, "Idempotency-Key", "outdated", "Cart-Durability", "database")
		r.t.Logf("an add to a newer cart: %d %s", a.status, a.problem.Type)
		if a.status != http.StatusOK && a.status != http.StatusServiceUnavailable || !newer(path) {
			r.t.Errorf("%d %s, and the row is %q", a.status, a.body, r.row(path))
		}
		paths = append(paths, path)
		if a.status != http.StatusOK {
			refused = append(refused, path)
		}
	}
	return paths, refused
}

// wantEncodingKept repeats the adds that meetEncoding was refused. Then each cart has its add, once, and its note.
func (r mixedRegion) wantEncodingKept(paths, refused []string) {
	r.t.Helper()
	for _, path := range refused {
		r.node(0).insist("POST", path+"/line-items", oneTee, "Idempotency-Key", "outdated")
	}
	for _, path := range paths {
		if a := r.everywhere(path, time.Now().Add(time.Minute)); a.cart.TotalQuantity != 2 || !bytes.Contains(a.body, []byte(futureNote)) {
			r.t.Errorf("not two units and the note: %s", a.body)
		}
	}
}

// wantSaved stops the region. A program that has only its database shows carts as all nodes did.
func (r mixedRegion) wantSaved(program string, paths []string) {
	r.t.Helper()
	shown := make(map[string]answer)
	for _, path := range paths {
		shown[path] = r.everywhere(path, time.Now().Add(time.Minute))
	}
	for i := range r.nodes {
		r.stop(i)
	}
	alone := launchCommand(r.t, exec.Command(program, append(listening(), "--database-url", r.url)...))
	for path, want := range shown {
		if got := alone.insist("GET", path, ""); !same(got, want) {
			r.t.Errorf("the database has %s, not %s", got.body, want.body)
		}
	}
}

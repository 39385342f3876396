//go:build release

package upgrade

import (
	"fmt"
	"maps"
	"net/http"
	"testing"

	"cartd/api/client"
	"cartd/internal/testutil/pgtest"
	"cartd/internal/testutil/released"
	"cartd/test/internal/harness"
)

// TestUpgradeReminder checks that one new node opens the links of 0.12.0, and that the receipts survive a rollback.
func TestUpgradeReminder(t *testing.T) {
	t.Parallel()
	old, current := released.Twelfth.Program(t), currentProgram(t)
	r := newMixedRegion(t, pgtest.New(t), old)

	// Several pairs, so that the new node is an owner of some carts and not of others.
	type pair struct {
		own  harness.HeldCart
		body string
	}
	var pairs []pair
	for range 12 {
		n := r.Node(1).Process
		linked := n.Guest("EUR")
		n.Operate(linked, "add", "MUG", 2)
		issued := harness.Decode[client.IssuedToken](t, harness.Expect(t, http.StatusCreated, n, "POST", linked.Path()+"/tokens", ""))
		pairs = append(pairs, pair{n.Guest("EUR"), fmt.Sprintf(`{"code":"%s.%s"}`, linked.ID, issued.Token)})
	}
	wantLines := func(node int, want harness.Quantities) {
		t.Helper()
		for _, p := range pairs {
			harness.Eventually(t, func() error {
				got := make(harness.Quantities)
				for _, line := range harness.Decode[client.Cart](t, r.Node(node).Insist("GET", p.own.Path(), "", p.own.As...)).LineItems {
					got[line.SKU] = line.Quantity
				}
				if !maps.Equal(got, want) {
					return fmt.Errorf("node %d has %v, want %v", node, got, want)
				}
				return nil
			})
		}
	}
	openAll := func(status int) {
		r.install(0, current)
		for _, p := range pairs {
			harness.Expect(t, status, r.Node(0).Process, "POST", p.own.Path()+"/restore", p.body, p.own.As...)
		}
	}

	openAll(http.StatusCreated)
	wantLines(1, harness.Quantities{"MUG": 2})

	r.install(0, old)
	wantLines(0, harness.Quantities{"MUG": 2})
	for _, p := range pairs {
		r.Node(0).Insist("DELETE", p.own.Path()+"/line-items", "", append(p.own.As, "Cart-Durability", "database")...)
	}

	openAll(http.StatusOK)
	wantLines(0, harness.Quantities{})
}

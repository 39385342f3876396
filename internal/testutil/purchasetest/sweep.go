package purchasetest

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"cartd/cart/checkout"
	"cartd/cart/checkout/sqlledger"
	"cartd/internal/testutil"
)

// Commit is the statement that ends a transaction, even if the database commits implicitly.
const Commit = "COMMIT"

// Fault is a way in which a statement can fail.
type Fault struct {
	Name string
	// OnlyCommits is set if the fault cannot affect other statements.
	OnlyCommits bool
	// During calls run, and asks fails about each statement of the calls that run makes with its context. Calls of fails
	// do not overlap.
	During func(ctx context.Context, run func(context.Context), fails func(sql string) bool)
}

// Sweep fails each statement of a purchase in turn.
type Sweep struct {
	// Ledger is empty, has webhooks enabled, and suffers the faults.
	Ledger *sqlledger.Ledger
	// Observer has its own connections to the same database, so it sees only what was committed.
	Observer *sqlledger.Ledger
	Faults   []Fault
}

// Run sweeps each kind of purchase. The default tier gives each commit of a managed purchase the first fault, and samples the
// other pairs of a statement and a fault.
func (s Sweep) Run(t *testing.T) {
	stride := testutil.InDefaultTier(37, testutil.Size[uint64](5, 1)) // primes, so that each fault is sampled
	pair := testutil.Seed(t)

	for _, kind := range []struct {
		name       string
		purchase   func() *Purchase
		allCommits bool
	}{
		{"managed", Managed, true},
		{"unmanaged", unmanaged, false},
		{"direct", direct, false},
	} {
		passed := t.Run(kind.name, func(t *testing.T) {
			statements := s.try(t, kind.purchase(), s.Faults[0], 0)

			for i, sql := range statements {
				for j, fault := range s.Faults {
					if fault.OnlyCommits && sql != Commit {
						continue
					}

					pair++
					isRequired := kind.allCommits && sql == Commit && j == 0
					if isRequired || pair%stride == 0 {
						s.try(t, kind.purchase(), fault, i+1)
					}
				}
			}
			t.Logf("the purchase has %d statements", len(statements))
		})
		if !passed {
			return // the ledger may have leftovers of the failed purchase
		}
	}
}

// try makes a purchase whose nth statement fails, or none if n is 0, and then retries the failed call. It returns the
// statements that preceded the retry.
func (s Sweep) try(t *testing.T, p *Purchase, fault Fault, n int) (statements []string) {
	var err error
	run := func(ctx context.Context) { err = p.run(ctx, s.Ledger) }
	fault.During(t.Context(), run, func(sql string) bool {
		statements = append(statements, strings.Join(strings.Fields(sql), " "))
		return len(statements) == n
	})

	if reached := len(statements) >= max(n, 1); !reached {
		t.Fatalf("the purchase ended after %d statements, before its fault (error: %v)", len(statements), err)
	}
	if n == 0 && err != nil {
		t.Fatalf("a purchase without a fault failed: %v", err)
	}
	p.check(t, s.Observer)

	if err != nil {
		if err := p.run(t.Context(), s.Ledger); err != nil {
			t.Errorf("the retry failed: %v", err)
		}
		p.check(t, s.Observer)
	}
	if p.reported.State != checkout.Completed {
		t.Errorf("the purchase ended as %q, want a sale", p.reported.State)
	}

	if t.Failed() {
		t.Fatalf("after the fault %q in statement %d, with the error %v:\n%s", fault.Name, n, err, abridge(statements))
	}
	s.cleanUp(t, p)
	return statements
}

// cleanUp removes the background work of a sale, which the next purchase's check would find.
func (s Sweep) cleanUp(t *testing.T, p *Purchase) {
	if _, err := s.Observer.DiscardAll(t.Context(), sqlledger.EventFilter{}); err != nil {
		t.Fatal(err)
	}
	if err := s.Observer.MarkCleared(t.Context(), []checkout.ID{p.offer.Row.ID}); err != nil {
		t.Fatal(err)
	}
}

func abridge(statements []string) string {
	var list strings.Builder
	for i, sql := range statements {
		fmt.Fprintf(&list, "%3d %.70s\n", i+1, sql)
	}
	return list.String()
}

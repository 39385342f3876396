//go:build release

package upgrade

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"cartd/api/client"
	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/pgtest"
	"cartd/internal/testutil/released"
	"cartd/test/internal/harness"
)

// TestUpgradeRollbackLedgerFiles checks that this build and a release take up the files that the other has left in its data
// directory while the ledger was down: a recent sale, and an erasure that waits for the ledger.
func TestUpgradeRollbackLedgerFiles(t *testing.T) {
	forReleasesSince(t, released.Fifth, func(t *testing.T, release released.Release) {
		// Later releases queue a deletion, which waits for a payment. TestUpgradeRollbackQueuedDeletion covers that file.
		queuesErasures := !slices.Contains(released.Since(released.Twelfth), release)

		ledger, dir := pgtest.Start(t), t.TempDir()
		s := &shop{t: t, Merchant: harness.NewMerchant(t)}
		d := &standalone{t: t, args: s.Args("--data-dir", dir, "--ledger-url", ledger.URL, "--database-lag", "5m")}
		s.nodes = d.run(release.Program(t))
		for _, step := range changesOf(t, release) {
			deleted := s.open(s.node().Guest("EUR"), s.BackEnd)
			if queuesErasures {
				s.startAttempt(deleted, 1) // only a queued erasure, and not the tombstone, reaches a checkout that is being paid
			}
			standby := ledger.Standby(t)
			standby.Promote(t)
			sold := s.open(s.node().Guest("EUR"), s.BackEnd)
			s.payOnSecondAttempt(sold)

			ledger.Stop(t)
			harness.Expect(t, http.StatusNoContent, s.node(), "DELETE", deleted.cart.Path(), "", s.BackEnd...)
			d.stop()
			for _, pattern := range []string{"cartd-queued-*", "cartd-sales-*"} {
				if files, _ := filepath.Glob(filepath.Join(dir, pattern)); len(files) == 0 {
					t.Fatalf("the node has left no file %s", pattern)
				}
			}

			ledger = standby // it lacks the sale
			d = &standalone{t: t, args: s.Args("--data-dir", dir, "--ledger-url", ledger.URL, "--database-lag", "5m")}
			s.nodes = d.run(step.to)
			harness.Await(t, "the sale is in the ledger again", func() bool {
				a := s.node().Must("GET", sold.path(), "", s.BackEnd...)
				return a.Status == http.StatusOK && harness.Decode[client.Checkout](t, a).State == client.CheckoutStateCompleted
			})
			if queuesErasures {
				s.awaitErased(deleted, client.CheckoutStateOpen)
				continue
			}

			s.cancel(deleted)
			s.awaitErased(deleted, client.CheckoutStateCancelled)
		}
	})
}

// TestUpgradeRollbackQueuedDeletion checks that this build and a release finish a back end's deletion that the other has queued.
// The node crashes while its database is down, so only the queue's file has the deletion.
func TestUpgradeRollbackQueuedDeletion(t *testing.T) {
	forReleasesSince(t, released.Twelfth, func(t *testing.T, release released.Release) {
		for _, step := range changesOf(t, release) {
			t.Run(step.name, func(t *testing.T) {
				database := pgtest.Start(t)
				s := &shop{t: t, Merchant: harness.NewMerchant(t)}
				d := &standalone{t: t, args: s.Args("--data-dir", t.TempDir(), "--database-url", database.URL), crashes: true}
				s.nodes = d.run(step.from)
				p := s.open(s.node().Guest("EUR"), s.BackEnd)

				database.Stop(t)
				deleted := s.node().Must("DELETE", p.cart.Path(), "", s.Office...)
				if got := deleted.Header.Get("Cart-Erasure"); got != "queued" {
					t.Fatalf("the deletion got %d with Cart-Erasure %q, want queued: %s", deleted.Status, got, deleted.Body)
				}
				d.stop()

				database.Restart(t)
				s.nodes = d.run(step.to)
				s.cancel(p)
				harness.Await(t, "the checkout has lost its email", func() bool { return s.checkout(p).Email == nil })
			})
		}
	})
}

// TestUpgradeRollbackQueuedMerges checks that this build and a release record the merges of customers that the other has queued,
// except that of a customer whom another node has erased since.
func TestUpgradeRollbackQueuedMerges(t *testing.T) {
	forReleasesSince(t, released.Twelfth, func(t *testing.T, release released.Release) {
		for _, step := range changesOf(t, release) {
			t.Run(step.name, func(t *testing.T) {
				ledger := pgtest.Start(t)
				s := &shop{t: t, Merchant: harness.NewMerchant(t)}
				args := s.Args("--database-url", pgtest.New(t), "--ledger-url", ledger.URL)
				d := &standalone{t: t, args: slices.Concat(args, []string{"--data-dir", t.TempDir()}), crashes: true}
				s.nodes = d.run(step.from)

				// The customers have no carts, so only the queue's file links them.
				ledger.Stop(t)
				s.succeed("POST", harness.CustomerPath("cyrus")+"/merge", `{"from_customer_id":"cy"}`, s.BackEnd...)
				s.succeed("POST", harness.CustomerPath("diana")+"/merge", `{"from_customer_id":"di"}`, s.BackEnd...)
				d.stop()

				ledger.Restart(t)
				other := &standalone{t: t, args: args}
				s.nodes = other.run(step.from)
				s.succeed("DELETE", harness.CustomerPath("cy"), "", s.Office...)
				other.stop()

				s.nodes = d.run(step.to)
				mergedInto := func(customer string) string {
					return s.succeed("GET", harness.CustomerPath(customer), "", s.Office...).Header.Get("Cart-Merged-Into")
				}
				harness.Await(t, "the last queued merge is recorded", func() bool { return mergedInto("di") == "diana" })
				if got := mergedInto("cy"); got != "" {
					t.Errorf("the erased customer is recorded as merged into %q", got)
				}
			})
		}
	})
}

// TestUpgradeRollbackProductsFallback checks that this build and a release start with the products that the other accepted last.
func TestUpgradeRollbackProductsFallback(t *testing.T) {
	forReleasesSince(t, released.Seventh, func(t *testing.T, release released.Release) {
		products := filetest.New(t, "")
		d := &standalone{t: t, args: harness.NewMerchant(t).Args("--data-dir", t.TempDir(), "--products", products, "--products-fallback")}
		for i, step := range changesOf(t, release) {
			euros := 12 + i
			harness.NoError(t, os.WriteFile(products, fmt.Appendf(nil, "sku,price,currency\nMUG,%d.00,EUR\n", euros), 0o600))
			d.run(step.from)
			harness.NoError(t, os.WriteFile(products, []byte("<html>Service unavailable</html>\n"), 0o600))
			n := d.run(step.to)[0]

			added := n.Operate(n.Guest("EUR"), "add", "MUG", 1)
			if want := fmt.Sprintf(`"amount":%d00`, euros); !strings.Contains(string(added.Body), want) {
				t.Errorf("got the cart %s, want %s", added.Body, want)
			}
		}
	})
}

//go:build e2e

package customer

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"cartd/api/client"
	"cartd/cart/privacy"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// TestGuestErasureInTwoRegions erases a guest who has a cart in each region, an order, and webhooks that the shop has not
// accepted. Reminders are sent from the outbox, so none can follow once the tables are clean.
func TestGuestErasureInTwoRegions(t *testing.T) {
	t.Parallel()
	ledger := pgtest.New(t)
	databases := []harness.RegionOn{{Name: "eu", Database: ledger}, {Name: "us", Database: pgtest.New(t)}}
	webhooks := harness.ReceiveWebhooks(t, func(*http.Request, []byte) int { return http.StatusServiceUnavailable })
	regions := harness.StartRegions(t, 1, databases, append(webhooks, "--dev", "--ledger-url", ledger, "--ledger-timeout", "10s",
		"--abandoned-after", "1s", "--log-requests", "all")...)
	harness.AwaitRegions(t, regions)
	eu, us := regions[0].Node(0).Process, regions[1].Node(0).Process

	shop := func(n *harness.Process, name string) harness.HeldCart {
		c := n.Guest("EUR")
		n.Insist("PATCH", c.Path(), fmt.Sprintf(`{"email":"%s@shop.example","shipping_address":{"line1":"%[1]s Road","country":"DE"}}`, name))
		n.Operate(c, "add", "MUG", 1)
		return c
	}
	awaitReminders := func(name string, carts ...harness.HeldCart) {
		harness.Await(t, name+"'s carts and reminders are found", func() bool {
			export := harness.Decode[client.GuestExport](t, us.Insist("GET", "/v1/guests?email="+name+"@shop.example", ""))
			unreported := func(c harness.HeldCart) bool {
				return !slices.ContainsFunc(export.Events, func(e client.QueuedEvent) bool { return e.CartID == c.ID })
			}
			return len(export.Carts) == len(carts) && !slices.ContainsFunc(carts, unreported)
		})
	}
	bought := shop(eu, "Adelheid")
	eu.Insist("POST", eu.Offer(bought)+"/complete", "")
	eu.Operate(bought, "add", "TEAPOT", 1)
	awaitReminders("Adelheid", bought, shop(us, "Adelheid"))
	if len(tablesWith(t, databases, "Adelheid")) == 0 {
		t.Fatal("the search of the tables finds nothing before the erasure")
	}

	shop(us, "Adelheid") // its reminder is still to come
	harness.Eventually(t, func() error {
		if code, _, stderr := harness.CartdWithInput(t, "y\n", "guests", "erase", "ADELHEID@shop.example", "--url", us.API); code != 0 {
			return fmt.Errorf("exit code %d: %s", code, stderr)
		}
		return nil
	})
	awaitReminders("Control", shop(eu, "Control"), shop(us, "Control"))
	harness.Eventually(t, func() error {
		if tables := tablesWith(t, databases, "Adelheid"); len(tables) > 0 {
			return fmt.Errorf("the guest's data remains in %v", tables)
		}
		return nil
	})
	if logs := eu.Output() + us.Output(); strings.Contains(strings.ToLower(logs), "adelheid") {
		t.Errorf("the logs name the guest:\n%s", logs)
	}
}

// tablesWith returns the tables that contain a guest's name, or the hash of her email address.
func tablesWith(t *testing.T, databases []harness.RegionOn, name string) (found []string) {
	hash := privacy.HashEmail(name + "@shop.example")
	pattern := fmt.Sprintf("%s|%s|%x|%d", name, hex.EncodeToString([]byte(name)), hash, int64(binary.BigEndian.Uint64(hash[:])))
	for _, d := range databases {
		conn := harness.ConnectTo(t, d.Database)
		for _, table := range harness.TablesOf(t, conn) {
			var has bool
			harness.NoError(t, conn.QueryRow(t.Context(), "SELECT EXISTS (SELECT 1 FROM "+table+" AS r WHERE r::TEXT ~ $1)", pattern).Scan(&has))
			if has {
				found = append(found, d.Name+"."+table)
			}
		}
		harness.NoError(t, conn.Close(t.Context()))
	}
	return found
}

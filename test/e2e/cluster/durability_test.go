//go:build e2e

package cluster

import (
	"strings"
	"testing"

	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

func TestDefaultDurability(t *testing.T) {
	t.Parallel()
	key, url := strings.TrimSpace(harness.Keygen(t)), pgtest.New(t)
	m := harness.StartMember(t, key, nil, "--database-url", url, "--drain-time", "0s", "--region", "eu", "--wan-listen", "127.0.0.1:0", "--durability", "regions=2")
	m.WantReady()
	create := func(headers ...string) harness.Response {
		return m.Must("POST", "/v1/carts", `{"currency":"EUR"}`, headers...)
	}
	harness.Await(t, "a write with database durability succeeds", func() bool { return create("Cart-Durability", "database").Status == 201 })
	if a := create(); a.Problem.Type != "/problems/not-durable" {
		t.Errorf("without another region: got %d %s, want not-durable", a.Status, a.Body)
	}
	if checkout := m.Debug().Checkout; checkout != nil {
		t.Errorf("a node of a multi-region deployment uses a regional ledger: %+v", checkout)
	}
}

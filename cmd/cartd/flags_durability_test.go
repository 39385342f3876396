package main

import (
	"strings"
	"testing"

	"cartd/internal/testutil/pgtest"
)

func TestDefaultDurability(t *testing.T) {
	t.Parallel()
	key, url := strings.TrimSpace(keygen(t)), pgtest.New(t)
	m := startMember(t, key, nil, "--database-url", url, "--drain-time", "0s", "--region", "eu", "--wan-listen", "127.0.0.1:0", "--durability", "regions=2")
	m.wantReady()
	create := func(headers ...string) answer { return m.must("POST", "/v1/carts", `{"currency":"EUR"}`, headers...) }
	await(t, "the region alone holds a write", func() bool { return create("Cart-Durability", "database").status == 201 })
	if a := create(); a.problem.Type != "/problems/not-durable" {
		t.Errorf("without another region: %d %s", a.status, a.body)
	}
	if z := m.debug().Checkout; z != nil {
		t.Errorf("one of several regions has a ledger of its own: %+v", z)
	}
}
